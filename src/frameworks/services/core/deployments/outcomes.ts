// Says what has become of a version that a user has sent. Every client reports this, and infers nothing from counts of instances.
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Deployment, DeploymentOutcome, RunSpec, TaskFailure } from "../../model.ts";
import { type FailureState, streakFailureOf } from "../instances/failures.ts";
import { FAILING_AFTER_EXITS, FAILING_AFTER_MS } from "../limits.ts";
import { configVersionOf, instanceCountOf, versionOf } from "../run-spec.ts";
import { runsSame } from "./rollback-targets.ts";

export interface Outcome {
  readonly service: PathId;
  readonly version: string;
  /** `running`, `paused` and `failing` are not final. `failing`: new instances of the deployment keep exiting. */
  readonly status: DeploymentOutcome | "running" | "paused" | "failing";
  /** Another deployment may have taken the version over. Absent if it needed none. */
  readonly deploymentId?: string | undefined;
  readonly reason?: string | undefined;
  /** The scheduler will roll the deployment back if it does not finish in time. */
  readonly hasTimeout?: true;
  readonly releaseTaskId?: string | undefined;
  /** The latest task of this version that has crashed, if the version is failing or was rolled back. */
  readonly crashedTaskId?: string;
}

/**
 * A later version that runs the same carries the rollout on, as when a colleague scales the service meanwhile.
 * @param runningOf returns the id of the deployment that is rolling a version out now
 */
export function outcomeOf(
  sent: RunSpec,
  specAt: (version: string) => RunSpec | undefined,
  runningOf: (spec: RunSpec) => string | undefined,
): Outcome {
  let spec = sent;
  for (let next = successorOf(spec); next !== undefined; next = successorOf(spec)) spec = next;
  const about = { service: sent.definition.id, version: versionOf(sent), releaseTaskId: sent.releaseTaskId };
  const running = runningOf(spec);
  if (running !== undefined) return { ...about, status: "running", deploymentId: running };
  const { id: deploymentId, reason } = spec.lastDeployment ?? {};
  return { ...about, status: recordedStatusOf(spec), deploymentId, reason };

  function successorOf(each: RunSpec): RunSpec | undefined {
    const { nextVersion = "" } = each.lastDeployment ?? {};
    const next =
      nextVersion > versionOf(each) && runningOf(each) === undefined ? specAt(nextVersion) : undefined;
    return next !== undefined && carriesOn(next, sent) ? next : undefined;
  }
}

/**
 * A version without a record needed no deployment, so it counts as finished. A later rollback overrides that.
 */
export function recordedStatusOf(spec: Pick<RunSpec, "lastDeployment" | "isRolledBack">): DeploymentOutcome {
  const { outcome = "finished" } = spec.lastDeployment ?? {};
  return spec.isRolledBack === true && outcome !== "failed" ? "rolled-back" : outcome;
}

/** Whether `next` fulfills the request for `sent`. If that was a scaling, the count must match too. */
function carriesOn(next: RunSpec, sent: RunSpec): boolean {
  const isScaling = versionOf(sent) !== configVersionOf(sent);
  const count = instanceCountOf(next);
  return runsSame(next, sent) && (count === instanceCountOf(sent) || (!isScaling && count > 0));
}

/** The run specs of the current step whose new instances keep exiting, or have been given up by their restart policy. */
export function failuresOf(state: FailureState, deployment: Deployment): ReadonlyMap<PathId, TaskFailure> {
  const failures = new Map<PathId, TaskFailure>();
  for (const { specId } of deployment.steps[deployment.step] ?? []) {
    const failure = failureOf(state, deployment, specId);
    if (failure !== undefined) failures.set(specId, failure);
  }
  return failures;
}

export function failureOf(state: FailureState, deployment: Deployment, id: PathId): TaskFailure | undefined {
  const spec = deployment.after.get(id);
  const failure = spec && streakFailureOf(state, spec);
  if (spec === undefined || failure === undefined) return undefined;
  const own = [...(state.instancesOf.get(id) ?? [])]
    .flatMap((each) => state.instances.get(each) ?? [])
    .filter(({ specVersion, incarnation }) => specVersion >= configVersionOf(spec) && incarnation > 0);
  const isLooping =
    (failure.streak?.count ?? 0) >= FAILING_AFTER_EXITS * Math.max(1, own.length) &&
    failure.at - deployment.startedAt >= FAILING_AFTER_MS;
  return isLooping || own.some(({ outcome }) => outcome === "failed") ? failure : undefined;
}

const ENDINGS = {
  "rolled-back": "was rolled back",
  superseded: "was superseded by another change",
  canceled: "was canceled, so old instances may still run",
  failed: "failed, and replaced nothing",
} as const;

/** Undefined unless the version is known not to serve, now or later. */
export function failureText({ service, status, reason }: Outcome): string | undefined {
  if (!Object.hasOwn(ENDINGS, status)) return undefined;
  const ending = ENDINGS[status as keyof typeof ENDINGS];
  return `the deployment of ${service} ${ending}${reason === undefined ? "" : `: ${reason}`}`;
}
