// Keeps a service at its minimum during a rolling update, with instances of its last healthy version.
//
// A repair is an instance of that version which is not ready yet. The update keeps as many as the minimum lacks, and one
// more while an old instance has to leave its agent. Each new instance that becomes ready ends a repair, so the repairs
// never outlast the update. A version that has no instance left is not started again, because its data may have been migrated.

import { partition } from "../../../../kernel/lists.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Deployment, Instance, RunSpec } from "../../model.ts";
import { type Core, instancesOf, persist, requestOffers, specOf, steadySince } from "../core.ts";
import { deploymentFor, putDeployment } from "../deployments/deployments.ts";
import { scaledVersionOf } from "../deployments/rollback-targets.ts";
import { UNHEALTHY_REPAIR_FAILURES, UPDATE_STALLED_MS } from "../limits.ts";
import { isJob } from "../restart-policy.ts";
import { configVersionOf, instanceCountOf, ownsData } from "../run-spec.ts";
import { delayRepairs } from "./backoff.ts";
import { isCurrent } from "./by-goal.ts";
import { isReady, newInstance, putInstance } from "./instances.ts";
import { inKillOrder } from "./kill-order.ts";
import { mustMove } from "./leaving-agents.ts";
import { queueRoomOf } from "./queue-room.ts";

export interface Repairs {
  readonly version: RunSpec;
  /** The update must not stop these. */
  readonly kept: ReadonlySet<Instance>;
  readonly missing: number;
  /** 1 during a move, because new instances that never become ready may use the whole surge. */
  readonly extraSurge: number;
  /** How many moves are complete. The version may have fewer instances than the minimum, which alone would never let them stop. */
  readonly moved: number;
}

/**
 * @param old the instances that the update replaces
 * @param readyCount the old and new instances that count toward `healthyMin`
 */
export function planRepairs(
  core: Core,
  spec: RunSpec,
  old: readonly Instance[],
  { healthyMin, readyCount }: { readonly healthyMin: number; readonly readyCount: number },
): Repairs | undefined {
  const deployment = deploymentFor(core, spec.definition.id);
  if (deployment === undefined || readyCount > healthyMin) return undefined;
  const version = lastHealthyVersion(core, spec);
  if (version === undefined) return undefined;
  const own = old.filter((each) => isCurrent(core, version, each));
  const shortfall = Math.min(healthyMin, outgoingCountOf(core, spec)) - readyCount;
  const mayAdd = !isJob(version);
  const moving = own.filter((each) => isReady(core, each) && mustMove(core, version, each)).length;
  const extraSurge = Number(mayAdd && moving > 0 && shortfall >= 0);
  const moved = Math.min(moving, -shortfall);
  const wanted = Math.max(0, shortfall) + extraSurge;
  const kept = inKillOrder(core, version, recovering(core, version, own, deployment))
    .toReversed()
    .slice(0, wanted);
  return { version, kept: new Set(kept), missing: mayAdd ? wanted - kept.length : 0, extraSurge, moved };
}

/** @returns how many instances were created */
export function startRepairs(core: Core, { version, kept, missing }: Repairs, headroom: number): number {
  const count = Math.max(0, Math.min(missing, headroom, queueRoomOf(core, version, kept.size)));
  for (let made = 0; made < count; made++) {
    const instance = newInstance(core, version);
    putInstance(core, instance);
    // It may be the version's only instance, so the next leader could not create it again.
    persist(core, {
      kind: "instance",
      id: instance.id,
      value: core.state.instances.get(instance.id),
      spec: version,
    });
    requestOffers(core, version);
  }
  return count;
}

/** An instance that stays unhealthy, or was failing before the update, is stopped, because the update may be the fix and need its room. */
export function recovering(
  core: Core,
  version: RunSpec,
  own: readonly Instance[],
  deployment: Deployment,
): readonly Instance[] {
  const unready = own.filter(
    (each) => !isReady(core, each) && each.condition !== "Unreachable" && !mustMove(core, version, each),
  );
  // Steady time follows a small step back of the wall clock. Each new repair would then be stopped at once, without end.
  const startedAt = Math.min(core.nowMs, toSteady(deployment, deployment.startedAt));
  const [failed, recent] = partition(
    unready,
    (each) => steadySince(each) < startedAt || staysUnhealthy(core, each),
  );
  if (failed.length > 0)
    delayRepairs(core, version, failed.some(isUnhealthy) ? UNHEALTHY_REPAIR_FAILURES : 1);
  return recent;
}

/** A check that never kills would let the repair keep its room forever. */
function staysUnhealthy(core: Core, instance: Instance): boolean {
  if (!isUnhealthy(instance)) return false;
  const deadline = steadySince(instance) + UPDATE_STALLED_MS;
  if (core.nowMs < deadline) core.timers.add(deadline, instance.specId);
  return core.nowMs >= deadline;
}

function isUnhealthy({ condition, tasks }: Instance): boolean {
  return condition === "Running" && Object.values(tasks).some(({ health }) => health?.isHealthy === false);
}

/** How many instances the outgoing version may have. */
export function outgoingCountOf(core: Core, spec: RunSpec): number {
  const { id } = spec.definition;
  return Math.max(0, countBefore(core, spec) - (deploymentFor(core, id)?.ended?.[id] ?? 0));
}

export function countBefore(core: Core, spec: RunSpec): number {
  const { id } = spec.definition;
  return instanceCountOf(scaledVersionOf(deploymentFor(core, id)?.before.get(id) ?? spec, spec));
}

/** An update removes the old instances that their restart policy has ended. A repair must not run their work again. */
export function recordEnded(core: Core, specId: PathId, ended: readonly Instance[]): void {
  const deployment = deploymentFor(core, specId);
  const spec = deployment?.after.get(specId);
  if (ended.length === 0 || deployment === undefined || spec === undefined) return;
  const stable = core.state.versions.get(specId)?.get(deployment.canaries?.[specId]?.stableVersion ?? "");
  const version = stable ?? lastHealthyVersion(core, spec);
  const count = version === undefined ? 0 : ended.filter((each) => isCurrent(core, version, each)).length;
  if (count > 0)
    putDeployment(core, {
      ...deployment,
      ended: { ...deployment.ended, [specId]: (deployment.ended?.[specId] ?? 0) + count },
    });
}

export function lastHealthyVersion(core: Core, spec: RunSpec): RunSpec | undefined {
  const { id } = spec.definition;
  const lost = [...(core.expungedOf.get(id) ?? [])].flatMap((each) => core.expunged.get(each) ?? []);
  const inUse = new Set(
    [...instancesOf(core, id), ...lost].map((each) => configVersionOf(specOf(core, each) ?? spec)),
  );
  inUse.delete(configVersionOf(spec));
  const version = [...(core.state.versions.get(id)?.values() ?? [])].findLast(
    (each) => each.wasHealthy === true && inUse.has(configVersionOf(each)),
  );
  return version === undefined || ownsData(spec) || ownsData(version) ? undefined : version;
}
