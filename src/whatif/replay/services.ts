// Sends the recorded deployments to the real services core. The nth task of a version behaves like the nth recorded one.
import type { RunningServices } from "../../frameworks/services/core/ports.ts";
import { releaseSpecOf, serviceOfRelease } from "../../frameworks/services/core/releases/release-spec.ts";
import { configVersionOf, isSameConfig, versionOf } from "../../frameworks/services/core/run-spec.ts";
import type { StateEntry } from "../../frameworks/services/core/state/entries.ts";
import type { DesiredState, RunSpec } from "../../frameworks/services/model.ts";
import { pathInId } from "../../kernel/built-in/task-ids.ts";
import { ok } from "../../kernel/result.ts";
import type { Task } from "../../state/model.ts";
import { type TaskLife, taskKey } from "../../testkit/fork/task-lives.ts";
import type { QuickBehavior } from "../../testkit/quick/agent.ts";
import { SERVICES_CORE } from "../../testkit/quick/cores.ts";
import type { Recording } from "../recording/recording.ts";
import { type ServiceChange, versionKey } from "../recording/service-changes.ts";
import { behaviorLike, FOREVER, stopMsOf } from "./behavior.ts";
import { ReplayedBuiltIn } from "./built-in.ts";
import type { Replay } from "./context.ts";

const HEALTHY: QuickBehavior = { runMs: FOREVER, health: [{ afterMs: 0, isHealthy: true }] };
/** A release step that the log does not have. */
const SUCCEEDS: QuickBehavior = { runMs: 0 };

export class ReplayedServices {
  readonly process: ReplayedBuiltIn<StateEntry, RunningServices>;
  readonly #replay: Replay;
  readonly #isApplied: (path: string) => boolean;
  /** The recorded version of each service at the present time. */
  readonly #desired: Map<string, RunSpec | undefined>;
  /** By `versionKey`: the behavior of its next tasks in reverse order, and of all further ones. */
  readonly #versions = new Map<string, { readonly next: QuickBehavior[]; readonly usual: QuickBehavior }>();

  /** @param isApplied selects the services whose recorded definitions the question replaces */
  constructor(replay: Replay, isApplied: (path: string) => boolean) {
    const { cluster, recording, observer } = replay;
    this.#replay = replay;
    this.#isApplied = isApplied;
    this.#desired = new Map();
    for (const [id, spec] of recording.services.initial) this.#setDesired(id, spec);
    for (const [version, tasks] of Map.groupBy(recording.services.tasks, ([, task]) => task.version))
      this.#addVersion(
        version,
        tasks.map(([id]) => lifeOf(recording, id)),
      );
    this.process = new ReplayedBuiltIn(replay, "services", SERVICES_CORE, {
      entries: recording.builtIns.services,
      onPersist: (entries) => observer.services.readRecords(entries, cluster.now),
    });
  }

  change({ specs: all, groups, promoted = [] }: ServiceChange): void {
    const services = this.process.scheduler?.start();
    if (services === undefined) return;
    for (const id of promoted) void services.promote(id, { force: true });
    const specs = [...all].filter(([id]) => !this.#isApplied(id));
    const restart: string[] = [];
    for (const [id, spec] of specs) {
      const before = this.#desired.get(id);
      if (spec === undefined || before === undefined) continue;
      if (versionOf(spec) < versionOf(before)) rollBack(services, spec);
      else if (configVersionOf(spec) !== configVersionOf(before)) restart.push(id);
    }
    for (const [id, spec] of all) this.#setDesired(id, spec);
    void services.change((desired) => ok(withChange(desired, { specs: new Map(specs), groups })), {
      force: true,
      restart,
    });
  }

  /** @param isAdopted the task was launched before the start */
  behaviorOf(task: Task, isAdopted: boolean): QuickBehavior {
    const { recording, unknowns } = this.#replay;
    if (isAdopted) return behaviorLike(lifeOf(recording, task.id), recording.from, task);
    const path = pathInId("services", task.id) ?? task.id;
    const service = serviceOfRelease(path) ?? path;
    const desired = this.#isApplied(service) ? undefined : this.#desired.get(service);
    const spec = service === path ? desired : desired && releaseSpecOf(desired);
    const known = spec && this.#versions.get(versionKey(spec, task.id.split(".").at(-2) ?? ""));
    if (known === undefined) unknowns.add("health", path);
    return known?.next.pop() ?? known?.usual ?? (service === path ? HEALTHY : SUCCEEDS);
  }

  #setDesired(id: string, spec: RunSpec | undefined): void {
    this.#desired.set(id, spec);
    if (spec?.definition.autoscaling !== undefined) this.#replay.unknowns.add("autoscaling", id);
  }

  #addVersion(version: string, lives: readonly TaskLife[]): void {
    const stopMs = stopMsOf(lives);
    const launched = lives.filter(({ launchedAt }) => launchedAt !== undefined);
    if (launched.length === 0) return;
    const recorded = launched.map((life) => behaviorLike(life, this.#replay.recording.from));
    const wasHealthy = lives.some(({ health }) => health.some(({ isHealthy }) => isHealthy));
    const [passed] = [...recorded, ...(wasHealthy ? [HEALTHY] : [])].flatMap(({ health = [] }) =>
      health.filter(({ isHealthy }) => isHealthy),
    );
    // A task that was stopped before its first check would have become healthy like the others.
    const behaviors = recorded.map((each) => {
      const isUnchecked = each.health?.length === 0 && each.runMs === FOREVER;
      return { ...each, stopMs, ...(isUnchecked && passed && { health: [passed] }) };
    });
    const mostlyCrashes = 2 * behaviors.filter(({ runMs }) => runMs < FOREVER).length > lives.length;
    const usual = behaviors.findLast(({ runMs }) => runMs < FOREVER === mostlyCrashes) ?? HEALTHY;
    this.#versions.set(version, { next: behaviors.toReversed(), usual });
  }
}

function lifeOf({ lives, services, builtIns }: Recording, taskId: string): TaskLife {
  const [life] = [...builtIns.kinds.keys()].flatMap((id) => lives.get(taskKey(id, taskId)) ?? []);
  const { health = [], isRestarted = false } = services.tasks.get(taskId) ?? {};
  const isImposed =
    life?.end?.reason === "REASON_CONTAINER_PREEMPTED" || life?.end?.reason === "REASON_AGENT_DRAINING";
  return {
    ...life,
    health,
    ...(life?.end && isRestarted && !isImposed && { end: { ...life.end, isOwn: true } }),
  };
}

/** Unlike a change, a rollback keeps the old instances. The core may already have rolled back by itself. */
function rollBack(services: RunningServices, target: RunSpec): void {
  const { desired, deployments } = services.state();
  const current = desired.specs.get(target.definition.id);
  const deployment = deployments.values().find(({ after }) => after.has(target.definition.id));
  if (deployment !== undefined && current !== undefined && !isSameConfig(current, target))
    void services.cancelDeployment(deployment.id, { force: false, specId: target.definition.id });
}

function withChange(desired: DesiredState, change: ServiceChange): DesiredState {
  const [specs, groups] = [new Map(desired.specs), new Map(desired.groups)];
  for (const group of change.groups) groups.set(group.id, group);
  for (const [id, spec] of change.specs) {
    if (spec === undefined) specs.delete(id);
    else specs.set(id, spec);
  }
  return { specs, groups };
}
