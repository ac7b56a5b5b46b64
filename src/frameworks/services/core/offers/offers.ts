// Matches queued instances to offers, by priority and then oldest first, and spreads each run spec over the agents. A
// placement is persisted before the offer is accepted, so the next leader knows every launched task.

import { AcceptBudget } from "../../../../contract/calls/accept.ts";
import type { VolumeListing } from "../../../../contract/named-volumes.ts";
import type { Offer, OfferOperation } from "../../../../contract/types.ts";
import { FORMER_IDS_ATTRIBUTE, parseFormerIds } from "../../../../kernel/agents/former-ids.ts";
import { assert } from "../../../../kernel/assert.ts";
import { partition, pushAll } from "../../../../kernel/lists.ts";
import { matchRegex } from "../../../../placement/constraints/regex.ts";
import type { Loads } from "../../../../placement/load.ts";
import type { Peers } from "../../../../placement/peers.ts";
import type { Attempt, Workload } from "../../../../placement/rank.ts";
import { type Resources, scalarOf } from "../../../../placement/resources/resources.ts";
import { fitsInto, mayFitAny } from "../../../../placement/room.ts";
import { Shortlist } from "../../../../placement/shortlist.ts";
import { loadsOf } from "../../../sdk/placement/loads.ts";
import { checkOffer, type OpenOffer, openOffer, refuseSecondsFor } from "../../../sdk/placement/offer.ts";
import { isHeldForOther } from "../../../sdk/pure.ts";
import type { Place } from "../../../shared/placement/place.ts";
import { placeOf } from "../../../shared/placement/place-of.ts";
import type { InstanceMatch } from "../../interfaces.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import { release } from "../../placement/resources/release.ts";
import { peerRulesOf, peersAmong } from "../../placement/spec-constraints.ts";
import {
  type Core,
  captureOutput,
  endPart,
  guardSpec,
  instancesOf,
  isAgentLeaving,
  type StepOutput,
  sendCall,
} from "../core.ts";
import { isDelayed } from "../instances/delays.ts";
import { vacanciesOf } from "../instances/every-agent.ts";
import { excludeAgent, placeRepairs } from "../instances/every-agent-repairs.ts";
import { hasVolumes, isIdle, newInstance, putInstance, updateAgentAddress } from "../instances/instances.ts";
import { withWindow } from "../instances/leaving-agents.ts";
import { withoutOutcome } from "../instances/outcomes.ts";
import { peerInstancesOf, peersOf } from "../instances/peers.ts";
import {
  LAUNCHES_PER_BATCH,
  LAUNCHES_PER_OFFER,
  LONG_QUEUE_SPECS,
  REFUSE_IDLE_SECONDS,
  REFUSE_WAITING_SECONDS,
  REJECTIONS_PER_BATCH,
} from "../limits.ts";
import { launchSpecOf } from "../members/launch-spec.ts";
import { restartPolicyOf } from "../restart-policy.ts";
import { isPinned, roleOf } from "../run-spec.ts";
import { AbsentAgents } from "../spread/absent-agents.ts";
import { agentsOfOtherMembers } from "../spread/members.ts";
import { sourcesToAvoid } from "../spread/moves.ts";
import { failedAgentOf, replicasOf } from "../spread/replicas.ts";
import { SpreadOffers } from "../spread/spread-offers.ts";
import { activeTasks } from "../tasks/reconcile.ts";
import { inLaunchOrder } from "./launch-order.ts";
import { VolumeOffers } from "./volume-offers.ts";

/** An offer and the operations planned on it so far. */
interface OfferPlan {
  readonly place: Place;
  readonly role: string;
  readonly hasGpus: boolean;
  remaining: OpenOffer;
  readonly operations: OfferOperation[];
  readonly budget: AcceptBudget;
  /** Output of the instances placed on this offer. */
  readonly launched: StepOutput[];
  /** These two are shared by the offers of one batch. */
  readonly volumes: VolumeOffers;
  readonly loads: Loads;
}

/** Offers that arrived together, partitioned once by whether their agent is draining or scheduled for maintenance. */
interface Batch {
  readonly plans: readonly OfferPlan[];
  readonly staying: readonly OfferPlan[];
  readonly leaving: readonly OfferPlan[];
  readonly shortlist: Shortlist<OfferPlan>;
  readonly loads: Loads;
  /** False for a room that fits none of the queued run specs. */
  readonly mayFit: (room: Resources) => boolean;
  readonly spreader: SpreadOffers;
  readonly volumes: VolumeOffers;
}

export function handleOffers(core: Core, offers: readonly Offer[], listing?: VolumeListing): void {
  const volumes = new VolumeOffers(core, listing);
  core.offerControl.onOffers(offers, core.nowMs);
  core.agents.onProspects(offers);
  for (const { agent_id, url } of offers) {
    if (url?.address.ip !== undefined) updateAgentAddress(core, agent_id.value, url.address.ip);
  }
  const loads = loadsOf(offers);
  const plans = offers.map(openOffer).map(
    (open): OfferPlan => ({
      place: withWindow(core, placeOf(open.offer, open.site)),
      role: open.offer.allocation_info?.role ?? "*",
      hasGpus: open.reserve !== undefined,
      remaining: open,
      operations: [],
      budget: new AcceptBudget(),
      launched: [],
      volumes,
      loads,
    }),
  );
  const mayFit = mayFitAnyOf(core, [...core.launchQueue.keys()]);
  const whole = withoutCutOffers(core, plans, mayFit);
  const spreader = new SpreadOffers(
    core,
    new AbsentAgents(core, whole, mayFit),
    loads,
    offers.flatMap(({ prospects }) => prospects?.grants ?? []),
  );
  const isComplete = placeAll(core, batchOf(core, plans, { mayFit, spreader, volumes, loads }));
  for (const { hasGpus, remaining } of whole)
    core.agents.onOffer(
      { place: placeOf(remaining.offer, remaining.site), room: remaining.room, hasGpus },
      core.nowMs,
    );
  for (const offer of plans) if (!offer.budget.isFull) releaseOrphans(core, offer);
  const awaiting = plans.filter(({ role }) => spreader.waitingRoles.has(role));
  const wanted = stillWanted(core, isComplete ? awaiting : plans);
  acceptOrDecline(core, plans, volumes.refuseSecondsMax, wanted);
}

function batchOf(
  core: Core,
  plans: readonly OfferPlan[],
  shared: Pick<Batch, "mayFit" | "spreader" | "volumes" | "loads">,
): Batch {
  const [leaving, staying] = partition(plans, ({ place }) => isAgentLeaving(core, place.agentId));
  return { ...shared, plans, staying, leaving, shortlist: new Shortlist(staying, shared.loads) };
}

/** Returns a lookup of the offers for a run spec. Volumes may be reserved for an earlier role, so they need all offers. */
function splitByRole(core: Core, batch: Batch): (spec: RunSpec) => Batch | undefined {
  if (core.launchQueue.size <= LONG_QUEUE_SPECS) return () => batch;
  const byRole = Map.groupBy(batch.plans, ({ role }) => role);
  const parts = new Map([...byRole].map(([role, plans]) => [role, batchOf(core, plans, batch)]));
  return (spec) => (isPinned(spec) ? batch : parts.get(roleOf(spec)));
}

/**
 * An offer may show only a part of its agent's room: a role's limit cuts the last offers of a batch, and holds cut those of
 * any role. Such an offer says nothing about an agent that had room, and the spread may wait for that agent.
 */
function withoutCutOffers(
  core: Core,
  plans: readonly OfferPlan[],
  mayFit: Batch["mayFit"],
): readonly OfferPlan[] {
  return plans.filter(({ place, remaining: { offer, room } }) => {
    if (offer.held_for !== undefined) return false;
    const known = core.agents.roomOf(place) ?? room;
    if (core.launchQueue.size > 0) return mayFit(room) || !mayFit(known);
    return ["cpus", "mem", "gpus"].every((name) => scalarOf(room, name) >= scalarOf(known, name));
  });
}

/** Returns a test that is false for a room which fits none of the run specs. */
function mayFitAnyOf(core: Core, specIds: readonly string[]): (room: Resources) => boolean {
  const specs = specIds.flatMap((id) => [...(core.state.versions.get(id)?.values() ?? [])]);
  return mayFitAny(specs.map((spec) => needsOfSpec(spec, core.homeRegion)));
}

/** The offers whose unused resources the next batch needs. */
function stillWanted(core: Core, plans: readonly OfferPlan[]): Set<OfferPlan> {
  if (plans.length === 0) return new Set();
  const mayFit = mayFitAnyOf(core, [...core.launchQueue.keys(), ...core.everyAgentSpecs.keys()]);
  // Only an ACCEPT without a filter makes the master allocate at once. A DECLINE does not.
  const lastAccepted = plans.findLast(({ operations }) => operations.length > 0);
  return new Set(plans.filter((plan) => plan === lastAccepted || mayFit(plan.remaining.room)));
}

/**
 * Stops between two run specs when the batch has enough launches, so that a large deployment does not block the event
 * loop and its first tasks start while later ones are placed. It also stops when the launches have used up the offers, because
 * each of thousands of run specs would otherwise reject each offer.
 * @returns false if run specs are left for later offers
 */
function placeAll(core: Core, batch: Batch): boolean {
  const partFor = splitByRole(core, batch);
  const hasNoOffers = (id: string) => ![...(core.state.versions.get(id)?.values() ?? [])].some(partFor);
  const launchesMax = Math.max(LAUNCHES_PER_BATCH, LAUNCHES_PER_OFFER * batch.plans.length);
  // These have no other agent to go to.
  for (const [specId, spec] of core.everyAgentSpecs) {
    guardSpec(core, specId, () => placeOnEveryAgent(core, spec, batch.staying));
  }
  let launches = 0;
  let rejections = 0;
  for (const [spec, instances] of inLaunchOrder(core, hasNoOffers)) {
    if (launches >= launchesMax || rejections >= REJECTIONS_PER_BATCH) return false;
    const part = partFor(spec);
    if (part === undefined) continue;
    const placed = guardSpec(core, spec.definition.id, () => placeQueued(core, spec, instances, part)) ?? 0;
    launches += placed;
    const isUsedUp =
      placed === 0 && launches > 0 && !batch.plans.some(({ remaining }) => batch.mayFit(remaining.room));
    if (isUsedUp) rejections += part.plans.length;
  }
  return true;
}

/** Destroys offered volumes and reservations that no instance will use again. */
function releaseOrphans(core: Core, plan: OfferPlan): void {
  const agentId = plan.remaining.offer.agent_id.value;
  const operations = release(plan.remaining, (id) => {
    if (core.placement.quarantine?.refusalForTask(id) !== undefined) return true;
    const place = core.state.instances.get(id)?.place;
    const isInUse = place?.agentId === agentId && place.volumes.length > 0;
    if (!isInUse) core.orphanedVolumes.delete(id);
    return isInUse;
  });
  pushAll(plan.operations, operations);
}

/** @param wanted offers that get no filter */
function acceptOrDecline(
  core: Core,
  plans: readonly OfferPlan[],
  refuseSecondsMax: number,
  wanted: ReadonlySet<OfferPlan>,
): void {
  const isWaiting = core.launchQueue.size > 0;
  const usualSeconds = isWaiting ? Math.min(REFUSE_WAITING_SECONDS, refuseSecondsMax) : REFUSE_IDLE_SECONDS;
  const secondsOf = (plan: OfferPlan): number => (wanted.has(plan) || plan.budget.isFull ? 0 : usualSeconds);
  const [used, unused] = partition(plans, ({ operations }) => operations.length > 0);
  const declined = Map.groupBy(unused, (plan) =>
    isWaiting ? refuseSecondsFor(plan.remaining.offer, secondsOf(plan)) : secondsOf(plan),
  );
  // Declines go first, so that an allocation that follows an ACCEPT includes their resources.
  for (const [refuseSeconds, group] of declined)
    sendCall(core, { kind: "decline", offerIds: group.map(offerIdOf), refuseSeconds });
  for (const plan of used) {
    for (const { entries, actions } of plan.launched) {
      pushAll(core.entries, entries);
      pushAll(core.actions, actions);
    }
    const { operations } = plan;
    sendCall(core, {
      kind: "accept",
      offerIds: [offerIdOf(plan)],
      operations,
      refuseSeconds: secondsOf(plan),
    });
    endPart(core);
  }
}

function offerIdOf({ remaining }: OfferPlan): string {
  return remaining.offer.id.value;
}

/**
 * @param queued instances that have the same configuration
 * @returns how many instances without persistent volumes were placed
 */
function placeQueued(core: Core, spec: RunSpec, queued: readonly Instance[], batch: Batch): number {
  const { plans, staying, leaving, spreader, volumes } = batch;
  volumes.followLaunches(spec);
  const unpinned = queued.filter((each) => !hasVolumes(each));
  const others = peerInstancesOf(core, spec);
  for (const instance of queued.filter(hasVolumes)) {
    const rest = others.filter(({ id }) => id !== instance.id);
    placeOnVolumes(core, instance, peersAmong(spec, rest), plans);
  }
  const peers = peersAmong(spec, others);
  const tally = unpinned.length === 0 ? undefined : core.offerTallies.of(spec.definition.id);
  for (const { remaining } of isPinned(spec) ? [] : leaving) {
    tally?.recordRejected({ offer: remaining.offer, reason: "AgentMaintenance", at: core.wallMs });
  }
  // An instance with a volume does not leave for maintenance, so it uses an agent until the window begins.
  const candidates = isPinned(spec) ? plans : staying;
  const needs = needsOfSpec(spec, core.homeRegion);
  const hasRoom = ({ remaining }: OfferPlan) => fitsInto(needs, remaining.room);
  let placed = 0;
  const taken = new Set(agentsOfOtherMembers(core, spec, unpinned[0]));
  const place = (plan: OfferPlan): Attempt => {
    if (taken.has(plan.place.agentId)) return "never";
    const instance = unpinned[placed];
    const result = instance && tryPlace(core, instance, peers, plan);
    if (result === "placed") placed++;
    // Constraints depend on the other placements.
    return result === "placed" ? result : result === "UnfulfilledConstraint" ? "later" : "never";
  };
  const workload = { needs, replicas: replicasOf(core, spec).map((each) => each.place), loads: batch.loads };
  const count = unpinned.length;
  const shortlist = bestOffersFor(core, spec, workload, unpinned.length, batch);
  const isWaiting = spreader.spread({
    spec,
    workload,
    count,
    offers: shortlist ?? candidates.filter(hasRoom),
    peers,
    place,
  });
  // Only an instance that has no agent needs the reasons why the other offers do not match.
  for (const plan of isWaiting || placed === count ? [] : candidates) {
    const isLeftOut =
      shortlist === undefined ? !hasRoom(plan) : !sourcesToAvoid(core, spec).has(plan.place.agentId);
    if (isLeftOut) while (place(plan) === "placed");
  }
  if (placed > 0 && placed === unpinned.length && core.state.deferred.has(spec.definition.id))
    core.dirty.add(spec.definition.id);
  return placed;
}

/** Undefined if volumes, other instances or grants restrict the run spec, so that it needs all offers. */
function bestOffersFor(
  core: Core,
  spec: RunSpec,
  workload: Workload,
  count: number,
  { shortlist, spreader }: Batch,
): readonly OfferPlan[] | undefined {
  if (isPinned(spec) || peerRulesOf(spec).length > 0 || spreader.grantsOf(spec).length > 0) return undefined;
  const needs = needsOfSpec(spec, core.homeRegion);
  const context = { wallMs: core.wallMs, matches: matchRegex };
  const sources = sourcesToAvoid(core, spec);
  const failed = failedAgentOf(core, spec);
  return shortlist.for(
    workload,
    count,
    ({ remaining, budget, place }) =>
      !budget.isFull &&
      fitsInto(needs, remaining.room) &&
      !sources.has(place.agentId) &&
      !isHeldForOther(remaining.offer, spec.definition.id) &&
      checkOffer(needs, remaining, context) === null,
    ({ place }) => place.agentId !== failed,
  );
}

function placeOnVolumes(core: Core, instance: Instance, peers: Peers, plans: readonly OfferPlan[]): void {
  for (const plan of plans) {
    const isSameAgent = plan.remaining.offer.agent_id.value === instance.place?.agentId;
    const here = isSameAgent ? instance : onSuccessor(instance, plan.place);
    if (here !== undefined && tryPlace(core, here, peers, plan) === "placed") return;
  }
}

/**
 * An agent that has a new id has lost its reservations, but not the directories of its volumes. The instance's id
 * determines their names, so creating the volumes again finds the data.
 */
function onSuccessor({ place, ...instance }: Instance, { attributes }: Place): Instance | undefined {
  const formerIds = parseFormerIds(attributes.find(({ name }) => name === FORMER_IDS_ATTRIBUTE)?.text);
  return place !== undefined && formerIds.includes(place.agentId) ? instance : undefined;
}

function placeOnEveryAgent(core: Core, spec: RunSpec, plans: readonly OfferPlan[]): void {
  const { id } = spec.definition;
  placeRepairs(
    core,
    spec,
    plans,
    (version, plan) => tryPlace(core, newInstance(core, version), peersOf(core, version), plan) === "placed",
  );
  if (isDelayed(core, spec)) return;
  const isVacant = vacanciesOf(core, spec);
  const all = restartPolicyOf(spec) === undefined ? [] : instancesOf(core, id);
  const restarting = new Map(
    all.filter(({ outcome }) => outcome === "restarting").map((each) => [each.place?.agentId, each]),
  );
  let peers: Peers | undefined;
  for (const plan of plans) {
    const agentId = plan.remaining.offer.agent_id.value;
    if (!isVacant(agentId)) continue;
    peers ??= peersOf(core, spec);
    const earlier = restarting.get(agentId);
    const instance = earlier && ({ ...withoutOutcome(earlier), goal: "Running" } as const);
    const result = tryPlace(core, instance ?? newInstance(core, spec), peers, plan);
    if (result === "UnfulfilledConstraint") excludeAgent(core, id, agentId);
  }
}

function tryPlace(core: Core, instance: Instance, peers: Peers, plan: OfferPlan): "placed" | string {
  const spec = launchSpecOf(core, instance);
  if (spec === undefined) return "gone";
  if (plan.budget.isFull || isHeldForOther(plan.remaining.offer, instance.specId)) return "full";
  const tally = core.offerTallies.of(spec.definition.id);
  if (!plan.volumes.allows(spec, instance, plan.remaining)) {
    const reason = "NoCorrespondingReservationFound";
    tally.recordRejected({ offer: plan.remaining.offer, reason, at: core.wallMs });
    return reason;
  }
  const next = { ...withoutPlace(instance), incarnation: instance.incarnation + 1 };
  const placement = core.placement.place(plan.remaining, {
    spec,
    instance: next,
    peers,
    random: () => core.random.uint32() / 0x1_0000_0000,
    nowMs: core.wallMs,
    secret: core.placement.secret,
    principal: core.placement.principal,
    homeRegion: core.homeRegion,
  });
  if (placement.kind === "rejected") {
    tally.recordRejected({ offer: plan.remaining.offer, reason: placement.reason, at: core.wallMs });
    return placement.reason;
  }
  if (!plan.budget.add(placement.operations)) return "full";
  tally.recordUsed(core.wallMs);
  core.agents.onLaunch(plan.place.agentId, core.nowMs);
  core.queuedRoles.onServed(plan.role, instance.specId);
  const launched = launch(core, next, placement, plan);
  plan.volumes.claim(spec, launched);
  plan.loads.count(plan.place.agentId, needsOfSpec(spec, core.homeRegion).resources);
  peers.add(plan.remaining.site);
  return "placed";
}

/** Drops the previous placement unless the instance has volumes there. */
function withoutPlace(instance: Instance): Instance {
  if (instance.place === undefined || hasVolumes(instance)) return instance;
  const { place: _, ...rest } = instance;
  return rest;
}

function launch(
  core: Core,
  instance: Instance,
  placement: InstanceMatch & { kind: "placed" },
  plan: OfferPlan,
): Instance {
  const current = core.state.instances.get(instance.id) ?? instance;
  assert(isIdle(current), "an instance that has tasks is launched again", { id: instance.id });
  const { place, remaining, operations } = placement;
  const tasks = Object.fromEntries(
    Object.entries(placement.tasks).map(([name, task]) => [
      name,
      { ...task, stagedAt: task.stagedAt ?? core.wallMs },
    ]),
  );
  const launched: Instance = { ...instance, condition: "Provisioned", since: core.wallMs, place, tasks };
  plan.launched.push(captureOutput(core, () => putInstance(core, launched)));
  for (const task of activeTasks(launched)) core.reconciler.expect(task, core.nowMs);
  plan.remaining = remaining;
  pushAll(plan.operations, operations);
  return launched;
}
