// Matches queued instances to offers, oldest first, and spreads each run spec over the available offers. A placement is
// persisted before the offer is accepted, so the next leader knows every launched task.
import type { Offer, OfferOperation } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { Instance, RunSpec } from "../model.ts";
import type { OfferRest, Placement } from "../parts.ts";
import { fieldsWith } from "../placement/constraints.ts";
import { release } from "../placement/release.ts";
import { act, addTo, type Core, endPart, instancesOf, type Left, leftBy, specOf } from "./core.ts";
import { isDelayed } from "./demand.ts";
import { hasVolumes, isAtRest, newInstance, putInstance, updateAgentAddress } from "./instances.ts";
import { isAgentLeaving, isLeaving } from "./leaving.ts";
import { REFUSE_IDLE_SECONDS, REFUSE_LEAVING_SECONDS, REFUSE_WAITING_SECONDS } from "./limits.ts";
import { configOf, hasConstraints, isResident, roleOf } from "./spec.ts";
import { vacanciesOf } from "./tend.ts";

/** An offer and the operations planned on it so far. */
interface Open {
  rest: OfferRest;
  readonly operations: OfferOperation[];
  /** Output of the instances placed on this offer. */
  readonly launched: Left[];
  /**
   * The smallest CPU request that did not fit, by role. In a full cluster this rejects thousands of apps without
   * matching each.
   */
  readonly tooManyCpus: Map<string, number>;
}

/** Offers that arrived together, partitioned once by whether their agent is leaving. */
interface Batch {
  readonly open: readonly Open[];
  readonly staying: readonly Open[];
  readonly leaving: readonly Open[];
}

export function takeOffers(core: Core, offers: readonly Offer[]): void {
  core.demand.heardAt = core.nowMs;
  for (const { agent_id, url } of offers) {
    if (url?.address.ip !== undefined) updateAgentAddress(core, agent_id.value, url.address.ip);
  }
  const open = offers.map(
    (offer): Open => ({
      rest: { offer, left: offer.resources },
      operations: [],
      launched: [],
      tooManyCpus: new Map(),
    }),
  );
  const isOnLeavingAgent = ({ rest }: Open): boolean => isAgentLeaving(core, rest.offer.agent_id.value);
  const staying = open.filter((offer) => !isOnLeavingAgent(offer));
  const batch = { open, staying, leaving: open.filter(isOnLeavingAgent) };
  for (const [specId, ids] of [...core.waiting]) {
    if (isDelayed(core, specId)) continue;
    for (const [spec, instances] of byConfig(core, ids)) placeWaiting(core, spec, instances, batch);
  }
  for (const [specId, spec] of core.everywhere) {
    if (!isDelayed(core, specId)) placeEverywhere(core, spec, staying);
  }
  for (const offer of open) tidy(core, offer);
  answer(core, open);
}

/** Destroys offered volumes and reservations that no instance will use again. */
function tidy(core: Core, open: Open): void {
  const agentId = open.rest.offer.agent_id.value;
  const { operations, rest } = release(open.rest, (id) => {
    const place = core.book.instances.get(id)?.place;
    const isKept = place?.agentId === agentId && place.volumes.length > 0;
    if (!isKept) core.litter.delete(id);
    return isKept;
  });
  pushAll(open.operations, operations);
  open.rest = rest;
}

function answer(core: Core, open: readonly Open[]): void {
  const refuseSeconds = core.waiting.size > 0 ? REFUSE_WAITING_SECONDS : REFUSE_IDLE_SECONDS;
  const unused = new Map<number, Set<string>>();
  for (const { rest, operations, launched } of open) {
    const { id, allocation_info, unavailability } = rest.offer;
    core.demand.isRefused.add(allocation_info?.role ?? "*");
    const isUnavailable = core.waiting.size > 0 && unavailability !== undefined;
    if (operations.length === 0) {
      addTo(unused, isUnavailable ? REFUSE_LEAVING_SECONDS : refuseSeconds, id.value);
      continue;
    }
    for (const { entries, actions } of launched) {
      pushAll(core.entries, entries);
      pushAll(core.actions, actions);
    }
    act(core, { kind: "accept", offerIds: [id.value], operations, refuseSeconds });
    endPart(core);
  }
  for (const [seconds, ids] of unused)
    act(core, { kind: "decline", offerIds: [...ids], refuseSeconds: seconds });
}

/** Groups instances by configuration, so that an old configuration that does not fit cannot block a new one. */
function byConfig(core: Core, ids: Iterable<string>): Iterable<readonly [RunSpec, readonly Instance[]]> {
  const groups = new Map<string, readonly [RunSpec, Instance[]]>();
  for (const id of ids) {
    const instance = core.book.instances.get(id);
    const spec = instance && specOf(core, instance);
    if (instance === undefined || spec === undefined) continue;
    const group = groups.get(configOf(spec));
    if (group === undefined) groups.set(configOf(spec), [spec, [instance]]);
    else group[1].push(instance);
  }
  return groups.values();
}

/** @param waiting queued instances that have the same configuration */
function placeWaiting(core: Core, spec: RunSpec, waiting: readonly Instance[], batch: Batch): void {
  const { open, staying, leaving } = batch;
  const neighbours = neighboursOf(core, spec);
  const free = waiting.filter((each) => !hasVolumes(each));
  for (const instance of waiting) {
    if (!hasVolumes(instance)) continue;
    const others = neighbours.filter((each) => each.id !== instance.id);
    placeOnVolumes(core, instance, others, open);
  }
  const tally = free.length === 0 ? undefined : core.tallies.of(spec.definition.id);
  for (const { rest } of leaving) {
    tally?.refused({ offer: rest.offer, reason: "AgentMaintenance", at: core.nowMs });
  }
  spread(core, free, neighbours, staying);
}

/** Places instances round-robin until no offer fits another one. */
function spread(
  core: Core,
  waiting: readonly Instance[],
  neighbours: Instance[],
  open: readonly Open[],
): void {
  let candidates = open;
  let at = 0;
  while (at < waiting.length && candidates.length > 0) {
    const useful: Open[] = [];
    const placedBefore = at;
    for (const offer of candidates) {
      const instance = waiting[at];
      if (instance === undefined) return;
      const result = tryPlace(core, instance, neighbours, offer);
      if (result === "placed") at++;
      // Constraints depend on the other placements, so a rejected offer may match in the next round.
      if (result === "placed" || result === "UnfulfilledConstraint") useful.push(offer);
    }
    if (at === placedBefore) return;
    candidates = useful;
  }
}

function placeOnVolumes(core: Core, instance: Instance, neighbours: Instance[], open: readonly Open[]): void {
  for (const offer of open) {
    const isThere = offer.rest.offer.agent_id.value === instance.place?.agentId;
    if (isThere && tryPlace(core, instance, neighbours, offer) === "placed") return;
  }
}

function placeEverywhere(core: Core, spec: RunSpec, open: readonly Open[]): void {
  const isVacant = vacanciesOf(core, spec);
  let neighbours: Instance[] | undefined;
  for (const offer of open) {
    if (!isVacant(offer.rest.offer.agent_id.value)) continue;
    neighbours ??= neighboursOf(core, spec);
    tryPlace(core, newInstance(core, spec), neighbours, offer);
  }
}

/** Returns the instances that the run spec's constraints are evaluated against. */
function neighboursOf(core: Core, spec: RunSpec): Instance[] {
  if (!hasConstraints(spec)) return [];
  // GROUP_BY balances the instances that remain after a drain. Hard limits also count those that are leaving.
  const countsLeaving = isResident(spec) || fieldsWith(spec, ["UNIQUE", "MAX_PER", "CLUSTER"]).length > 0;
  return instancesOf(core, spec.definition.id).filter((instance) => {
    if (!countsLeaving && isLeaving(core, instance)) return false;
    const own = specOf(core, instance);
    const isThere = !isAtRest(instance) || hasVolumes(instance);
    const isLost = instance.condition === "UnreachableInactive";
    return isThere && !isLost && own !== undefined && configOf(own) === configOf(spec);
  });
}

function tryPlace(core: Core, instance: Instance, neighbours: Instance[], offer: Open): "placed" | string {
  const spec = specOf(core, instance);
  if (spec === undefined) return "gone";
  const tally = core.tallies.of(spec.definition.id);
  const cpus = plainCpusOf(spec);
  const role = roleOf(spec);
  if (cpus >= (offer.tooManyCpus.get(role) ?? Number.POSITIVE_INFINITY)) {
    tally.refused({ offer: offer.rest.offer, reason: "InsufficientCpus", at: core.nowMs });
    return "InsufficientCpus";
  }
  const next = { ...withoutPlace(instance), incarnation: instance.incarnation + 1 };
  const placement = core.placing.place(offer.rest, {
    spec,
    instance: next,
    neighbours,
    random: () => core.random.uint32() / 0x1_0000_0000,
    nowMs: core.nowMs,
    secret: core.placing.secret,
    ...(core.placing.principal === undefined ? {} : { principal: core.placing.principal }),
    ...(core.homeRegion === undefined ? {} : { homeRegion: core.homeRegion }),
  });
  if (placement.kind === "refused") {
    if (placement.reason === "InsufficientCpus" && cpus >= 0) offer.tooManyCpus.set(role, cpus);
    tally.refused({ offer: offer.rest.offer, reason: placement.reason, at: core.nowMs });
    return placement.reason;
  }
  tally.used(core.nowMs);
  neighbours.push(launch(core, next, placement, offer));
  return "placed";
}

/**
 * Returns the CPU request, or -1 if matching depends on more than CPUs and role, so that `tooManyCpus` does not apply.
 */
function plainCpusOf(spec: RunSpec): number {
  if (spec.kind === "pod" || hasConstraints(spec) || isResident(spec)) return -1;
  const { acceptedResourceRoles, executorResources, cpus } = spec.definition;
  return acceptedResourceRoles === undefined && executorResources === undefined ? cpus : -1;
}

/** Drops the previous placement unless the instance has volumes there. */
function withoutPlace(instance: Instance): Instance {
  if (hasVolumes(instance)) return instance;
  const { place: _, ...rest } = instance;
  return rest;
}

function launch(
  core: Core,
  instance: Instance,
  placement: Placement & { kind: "placed" },
  offer: Open,
): Instance {
  const { place, rest, operations } = placement;
  const tasks = Object.fromEntries(
    Object.entries(placement.tasks).map(([name, task]) => [
      name,
      { ...task, stagedAt: task.stagedAt ?? core.nowMs },
    ]),
  );
  const launched: Instance = { ...instance, condition: "Provisioned", since: core.nowMs, place, tasks };
  offer.launched.push(leftBy(core, () => putInstance(core, launched)));
  offer.rest = rest;
  pushAll(offer.operations, operations);
  return launched;
}
