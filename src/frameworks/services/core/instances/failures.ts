// Records the last failure of a run spec and counts consecutive failures. Recovery is persisted too, so that a crash
// loop can be diagnosed from the store alone, without a clock.

import { shownName } from "../../../../kernel/agents/name.ts";
import { toSteady, withSkew } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import type { Instance, RunSpec, ServicesState, TaskFailure } from "../../model.ts";
import { type Core, instancesOf, persist, specOf, steadySince } from "../core.ts";
import {
  CRASHES_OF_BAD_VERSION,
  FAILURE_HOSTS_MAX,
  STABLE_MS_MAX,
  STABLE_MS_MIN,
  STABLE_UPTIME_FACTOR,
} from "../limits.ts";
import { configVersionOf, instanceCountOf } from "../run-spec.ts";
import { markCrashing, markRecovered } from "../state/healthy-versions.ts";
import { instanceIdOf } from "../tasks/find-task.ts";
import { isReady } from "./instances.ts";

export interface RecordedFailure extends TaskFailure {
  /** The task failed before its agent had started it. */
  readonly neverStarted?: boolean;
  /** Absent after recovery, for lost tasks, and in records of older releases. */
  readonly streak?: {
    readonly count: number;
    readonly stableAfterMs: number;
    /** The names of the earlier failures' agents, unless all were on this one. Latest first. */
    readonly hosts?: readonly string[];
  };
}

export type FailureState = {
  readonly [Key in "lastFailures" | "versions" | "instances" | "instancesOf"]: Pick<
    ServicesState[Key],
    "get"
  >;
};

/** Terminal states caused by the task itself. TASK_KILLED is recorded only for failed health checks. */
const TASK_CAUSED_STATES: ReadonlySet<string> = new Set([
  "TASK_FAILED",
  "TASK_ERROR",
  "TASK_FINISHED",
  "TASK_KILLED",
]);

export function recordFailure(
  core: Core,
  instance: Instance,
  termination: Pick<
    TaskFailure,
    "taskId" | "state" | "message" | "launchFailure" | "cause" | "killCause" | "exitCode"
  >,
): void {
  const { specId, specVersion, place, condition } = instance;
  const before: RecordedFailure | undefined = core.state.lastFailures.get(specId);
  const uptimeMs = condition === "Running" ? core.nowMs - steadySince(instance) : 0;
  const continues = before?.specVersion === specVersion && uptimeMs < STABLE_MS_MAX;
  const location = agentOfPlace(place);
  const earlier = continues && before.streak ? [shownName(before), ...(before.streak.hosts ?? [])] : [];
  const hosts = [...new Set(earlier)].slice(0, FAILURE_HOSTS_MAX);
  const streak = {
    ...(hosts.some((host) => host !== shownName(location)) && { hosts }),
    count: (continues ? (before.streak?.count ?? 0) : 0) + 1,
    stableAfterMs: Math.min(Math.max(uptimeMs * STABLE_UPTIME_FACTOR, STABLE_MS_MIN), STABLE_MS_MAX),
  };
  const neverStarted =
    termination.state === "TASK_FAILED" && (condition === "Provisioned" || condition === "Staging");
  const failure = withSkew(
    {
      ...termination,
      ...location,
      specVersion,
      at: core.wallMs,
      crashes: (before?.crashes ?? 0) + Number(TASK_CAUSED_STATES.has(termination.state)),
      oomKills: (before?.oomKills ?? 0) + Number(termination.killCause === "out-of-memory"),
      ...(neverStarted ? { neverStarted } : {}),
    },
    core,
  );
  saveFailure(core, specId, TASK_CAUSED_STATES.has(termination.state) ? { ...failure, streak } : failure);
  const spec = specOf(core, instance);
  if (spec && isCrash(failure) && streak.count >= CRASHES_OF_BAD_VERSION * Math.max(1, instanceCountOf(spec)))
    markCrashing(core, spec);
}

/** A task that could not start says little about its version: its registry may be down, or its namespace full. */
function isCrash({ state, neverStarted }: RecordedFailure): boolean {
  return (state === "TASK_FAILED" || state === "TASK_KILLED") && neverStarted !== true;
}

/** The task of the failure, if it has run this version and then crashed. */
export function crashedTaskOf(
  failure: RecordedFailure | undefined,
  version: string | undefined,
): string | undefined {
  return failure !== undefined && failure.specVersion === version && isCrash(failure)
    ? failure.taskId
    : undefined;
}

/** The latest failure, if it is one of this configuration's tasks, and no instance has recovered from it. */
export function streakFailureOf(state: FailureState, spec: RunSpec): RecordedFailure | undefined {
  const { id } = spec.definition;
  const failure: RecordedFailure | undefined = state.lastFailures.get(id);
  // A namespace's limit is no failure of the definition: the task starts once there is room again.
  if (failure?.streak === undefined || failure.cause === "namespace-limit") return undefined;
  const failed = state.versions.get(id)?.get(failure.specVersion);
  return failed !== undefined && configVersionOf(failed) === configVersionOf(spec) ? failure : undefined;
}

export function hasFailureStreak(state: FailureState, spec: RunSpec): boolean {
  return streakFailureOf(state, spec) !== undefined;
}

/** Ends the streak once the restarted instance has been ready for long enough. */
export function recordRecovery(core: Core, specId: PathId): void {
  const recorded: RecordedFailure | undefined = core.state.lastFailures.get(specId);
  if (recorded?.streak === undefined) return;
  const { streak, ...failure } = recorded;
  const instance = instancesOf(core, specId).find(({ id }) => id === instanceIdOf(failure.taskId));
  if (instance?.outcome === "failed") return;
  const upSince =
    instance === undefined || instance.outcome === "complete"
      ? toSteady(failure, failure.at)
      : isReady(core, instance)
        ? steadySince(instance)
        : core.nowMs;
  const stableAt = upSince + streak.stableAfterMs;
  if (core.nowMs < stableAt) return void core.timers.add(stableAt, specId);
  saveFailure(core, specId, failure);
  // The instance that crashed may be gone, so only a ready one proves its version.
  const ready = instancesOf(core, specId).filter((each) => isReady(core, each));
  for (const spec of new Set(ready.flatMap((each) => specOf(core, each) ?? []))) markRecovered(core, spec);
}

function saveFailure(core: Core, specId: PathId, failure: RecordedFailure): void {
  // Only the deletion of a run spec removes its failure.
  if (!core.state.specs.has(specId)) return;
  core.state.lastFailures.set(specId, failure);
  persist(core, { kind: "failure", id: specId, value: failure });
}
