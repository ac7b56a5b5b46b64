// Keeps a service at its minimum during a rolling update, with instances of its last healthy version.
//
// A repair is an instance of that version which is not ready yet. The update keeps as many as the minimum lacks, and one
// more while an old instance has to leave its agent. Each new instance that becomes ready ends a repair, so the repairs
// never outlast the update. A version that has no instance left is not started again, because its data may have been migrated.

import { toSteady } from "../../../runtime/steady-time.ts";
import type { Deployment, Instance, RunSpec } from "../../model.ts";
import { type Core, instancesOf, persist, specOf, steadySince } from "../core.ts";
import { deploymentFor } from "../deployments/deployments.ts";
import { requestOffers } from "../offers/revive.ts";
import { restartPolicyOf } from "../restart-policy.ts";
import { configVersionOf, instanceCountOf, ownsData } from "../run-spec.ts";
import { delayRepairs } from "./backoff.ts";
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
  const own = old.filter((each) => configVersionOf(specOf(core, each) ?? spec) === configVersionOf(version));
  const shortfall = Math.min(healthyMin, outgoingCountOf(core, spec)) - readyCount;
  // The instances that a restart policy has ended are not known here, and a new one would run their work again.
  const mayAdd = restartPolicyOf(version) === undefined;
  const isMoving = own.some((each) => isReady(core, each) && mustMove(core, version, each));
  const extraSurge = Number(mayAdd && isMoving && shortfall >= 0);
  const wanted = Math.max(0, shortfall) + extraSurge;
  const kept = inKillOrder(core, version, recovering(core, version, own, deployment))
    .toReversed()
    .slice(0, wanted);
  return { version, kept: new Set(kept), missing: mayAdd ? wanted - kept.length : 0, extraSurge };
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

/** An instance that was failing before the update is stopped, because the update may be the fix and need its room. */
function recovering(
  core: Core,
  version: RunSpec,
  own: readonly Instance[],
  deployment: Deployment,
): readonly Instance[] {
  const unready = own.filter(
    (each) => !isReady(core, each) && each.condition !== "Unreachable" && !mustMove(core, version, each),
  );
  const startedAt = toSteady(deployment, deployment.startedAt);
  const recent = unready.filter((each) => steadySince(each) >= startedAt);
  if (recent.length < unready.length) delayRepairs(core, version);
  return recent;
}

/** An update that also changes the count applies it only to the new version. Later scaling applies to both. */
export function outgoingCountOf(core: Core, spec: RunSpec): number {
  const { id } = spec.definition;
  const deployment = deploymentFor(core, id);
  const previous = deployment?.before.get(id) ?? spec;
  const count = instanceCountOf(configVersionOf(previous) === configVersionOf(spec) ? spec : previous);
  return Math.max(0, count - (deployment?.ended?.[id] ?? 0));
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
