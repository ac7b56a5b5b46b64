// Finds where and when a blocked demand can start, from the time limits of what runs.
//
// A task without a limit may end at any time, or never. The plan counts on it only while it is younger than the
// hold's timeout, which grows with the wait. A hold therefore outlasts any stream of tasks that end. While it waits for
// such a task for more than a few minutes, it is idle, and other work may use it (exceptions.ts).
// A gang that needs more than the agents have holds only what the pools cannot add, and they rent the rest once that is free.

import {
  type AllocatorState,
  add,
  exclusiveOf,
  isInRoleSubtree,
  type Resources,
  scalarOf,
  sum,
  without,
} from "../../../allocator/index.ts";
import type { AgentId, Millis, RoleName } from "../../../kernel/ids.ts";
import { maxOf, pushAll } from "../../../kernel/lists.ts";
import { bySpread } from "../../../placement/rank.ts";
import { labelsOf } from "../../accounting/consumers.ts";
import type { Framework } from "../../model.ts";
import { candidateOf } from "../../placement/ranking.ts";
import { suppliesOf } from "../../pools/sizing/bins.ts";
import { Claim } from "../../pools/sizing/claim.ts";
import { coversScalars } from "../demand/demands.ts";
import type { DemandFit } from "../demand/fit.ts";
import { stalledAt } from "../demand/waits.ts";
import {
  AGENTS_PER_WORK,
  BLOCKING_USERS_MAX,
  IDLE_HOLD_MS_MAX,
  OPEN_ENDED_TIMEOUT_MS_MIN,
  PASS_WORK_MAX,
  TIME_LIMIT_HORIZON_MS,
} from "../limits.ts";
import type { Demand } from "../model.ts";
import type { PlanCursor, QueueHold } from "../queue-model.ts";
import type { Claimant, Debt } from "../shares/claimant.ts";
import { protectsOtherTasks } from "../shares/lending.ts";
import type { Occupancy, Occupant } from "../shares/occupancy.ts";
import { userKey, userOf } from "../shares/recent-usage.ts";
import { type Shares, topOf } from "../shares/shares.ts";
import { runsServices } from "../shares/task-index.ts";
import { unreserved, withholdsGuarantee } from "./guarantees.ts";

export type HoldPlan = Pick<
  QueueHold,
  "parts" | "startAt" | "isOpenEnded" | "awaitsQuota" | "isIdle" | "blockingUsers"
>;

export interface PlanRequest {
  readonly shares: Shares;
  readonly occupancy: Occupancy;
  readonly placement: DemandFit;
  readonly demand: Demand;
  /** Of all tasks that the hold is for. */
  readonly claimant: Claimant;
  readonly holdId: number;
  /** The holds that go first. */
  readonly seniors: readonly QueueHold[];
  readonly excluded: ReadonlySet<AgentId>;
  readonly previous: QueueHold | undefined;
  readonly cursor: PlanCursor;
  readonly wall: Millis;
}

/** When something is expected. `knownAt` is the latest time limit on the way there. */
interface Moment {
  readonly at: number;
  readonly knownAt: number;
  readonly isOpenEnded: boolean;
  /** Of the oldest task without a time limit on the way there. */
  readonly ageMs: number;
}

/** Room for one task. */
interface Slot extends Moment {
  readonly agentId: AgentId;
  readonly resources: Resources;
  /** The occupants that must end first. */
  readonly blockers: number;
}

/** Less than the difference between any two times. */
const TIE_MS = 0.25;
const NO_TIME = Number.NEGATIVE_INFINITY;
const FREE: Moment = { at: -2, knownAt: NO_TIME, isOpenEnded: false, ageMs: 0 };
const ON_EVICTION: Moment = { ...FREE, at: -1 };

export class Planner {
  work = 0;
  readonly #request: PlanRequest;
  readonly #now: Millis;
  readonly #count: number;
  readonly #halfWaitMs: number;
  readonly #timeoutMs: number;
  readonly #knownEnds = new Set<number>();
  /** When the work without a time limit has started, or is to start. */
  readonly #presumedStarts = new Set<number>();
  #agesAt = Number.POSITIVE_INFINITY;
  #isFullForNow: boolean | undefined;
  readonly #held: ReadonlySet<AgentId>;
  /** Set for a gang in a cluster with pools. */
  readonly #claim: Claim | undefined;
  readonly #opening: ReadonlySet<AgentId>;
  readonly #seniors: ReadonlyMap<
    AgentId,
    readonly { readonly hold: QueueHold; readonly resources: Resources }[]
  >;

  constructor(request: PlanRequest) {
    const { demand, occupancy, previous, seniors } = request;
    this.#request = request;
    this.#now = occupancy.now;
    this.#count = demand.gang === undefined ? 1 : demand.count;
    this.#halfWaitMs = (this.#now - stalledAt(demand, this.#now)) / 2;
    this.#timeoutMs = Math.max(this.#halfWaitMs, OPEN_ENDED_TIMEOUT_MS_MIN);
    this.#held = new Set(previous?.parts.map(({ agentId }) => agentId));
    const parts = seniors.flatMap((hold) =>
      hold.awaitsQuota ? [] : hold.parts.map((part) => ({ ...part, hold })),
    );
    this.#seniors = Map.groupBy(parts, ({ agentId }) => agentId);
    this.#claim = demand.gang && occupancy.state.pools && claimOf(request);
    this.#opening = new Set(this.#claim?.openingAgents());
  }

  /** Returns null if the demand is not expected to start. */
  plan(): HoldPlan | null {
    const paid = this.#request.claimant.debts.map((debt) => this.#whenPaid(debt));
    if (!paid.every((moment) => moment !== null) || !this.#fitsBesideGuarantees()) return null;
    const changed = this.#request.previous && this.#request.cursor.changed;
    const slots =
      (changed && this.#choose(this.#findSlots(changed))) ?? this.#choose(this.#findSlots(undefined));
    if (slots === null) return null;
    const awaitsLimit = this.#awaitsLimit();
    // Other roles refill the agents meanwhile. If their tasks counted, the role's own could pass the hold for ever.
    const moments = awaitsLimit ? paid : [...paid, ...slots];
    const startAt = maxOf(moments.map(({ knownAt }) => knownAt));
    const parts = [...Map.groupBy(slots, ({ agentId }) => agentId)]
      .map(([agentId, own]) => ({ agentId, resources: sum(own.map(({ resources }) => resources)) }))
      .sort((a, b) => (a.agentId < b.agentId ? -1 : 1));
    const { shares, claimant, seniors } = this.#request;
    return {
      parts,
      startAt: startAt === NO_TIME ? null : (startAt as Millis),
      isOpenEnded: moments.some(({ isOpenEnded }) => isOpenEnded),
      awaitsQuota: awaitsLimit || withholdsGuarantee(shares, claimant, parts, seniors),
      ...this.#idleness(moments, parts),
    };
  }

  /** When the plan may change by time alone: a task becomes too old to wait for, or a presumed end passes a known one. */
  get validUntil(): number {
    const since = stalledAt(this.#request.demand, this.#now);
    let first = this.#agesAt;
    for (const start of this.#presumedStarts)
      for (const end of this.#knownEnds) {
        const passesAt = Math.min(
          end - OPEN_ENDED_TIMEOUT_MS_MIN,
          2 * (end - start) + since,
          (2 * end + since) / 3,
        );
        if (passesAt >= this.#now) first = Math.min(first, Math.floor(passesAt) + 1);
      }
    return first;
  }

  /** A hold that has had its quota keeps its agents, or each task that it lets pass would make it start over. */
  #awaitsLimit(): boolean {
    const { claimant, previous } = this.#request;
    return previous?.awaitsQuota !== false && claimant.debts.some(({ cause }) => cause === "limit");
  }

  #idleness(
    moments: readonly Moment[],
    parts: HoldPlan["parts"],
  ): Pick<HoldPlan, "isIdle" | "blockingUsers"> {
    const { occupancy, claimant, previous } = this.#request;
    const { state } = occupancy;
    const isOld = (moment: Moment | null) => moment !== null && moment.ageMs > IDLE_HOLD_MS_MAX;
    if (!moments.some(isOld))
      return previous?.blockingUsers === undefined ? {} : { blockingUsers: previous.blockingUsers };
    const users = new Set(previous?.blockingUsers);
    const occupants = [
      ...parts.flatMap(({ agentId }) => occupancy.on(agentId)),
      ...claimant.debts.flatMap(({ scope }) => this.#occupantsUnder(scope?.role ?? null)),
    ];
    for (const each of occupants)
      if (each.task !== undefined && users.size < BLOCKING_USERS_MAX && isOld(this.#endOf(each)))
        users.add(userKey(userOf(state, each.framework, each.role, labelsOf(each.task).user)));
    return { isIdle: true, blockingUsers: [...users] };
  }

  #bySpread(): (a: Slot, b: Slot) => number {
    if (!this.#hasReplicas) return () => 0;
    const { state, ranking } = this.#request.shares.ledger;
    const compare = bySpread({
      needs: this.#request.demand,
      replicas: ranking.replicasOf(this.#request.demand),
    });
    return (a, b) => compare(candidateOf(state, a.agentId), candidateOf(state, b.agentId));
  }

  get #hasReplicas(): boolean {
    return (this.#request.demand.replicas?.agentIds.length ?? 0) > 0;
  }

  /** If the start is known, the slots that come last are chosen, which leaves the most to other demand until then. */
  #choose(slots: Slot[]): readonly Slot[] | null {
    const isHeld = ({ agentId }: Slot) => Number(this.#held.has(agentId));
    const spread = this.#bySpread();
    const count = slots.length < this.#count ? this.#countBesidePools() : this.#count;
    const earliest = slots
      .sort((a, b) => a.at - b.at || isHeld(b) - isHeld(a) || spread(a, b) || a.blockers - b.blockers)
      .slice(0, count);
    this.#request.cursor.agentIds = [...new Set(earliest.map(({ agentId }) => agentId))];
    const last = earliest[count - 1];
    if (last === undefined) return null;
    if (earliest.some(({ isOpenEnded }) => isOpenEnded)) return earliest;
    return slots
      .filter(({ at, isOpenEnded }) => at <= last.at && !isOpenEnded)
      .sort((a, b) => b.at - a.at)
      .slice(0, count);
  }

  #countBesidePools(): number {
    if (this.#claim === undefined || this.#claim.suitable.length === 0) return this.#count;
    return Math.max(0, this.#count - this.#claim.countOnAbsentMachines(this.#now));
  }

  #findSlots(onlyOn: readonly AgentId[] | undefined): Slot[] {
    const { cursor, occupancy } = this.#request;
    const { agents } = occupancy.state.allocator;
    const known = new Set([...this.#held, ...cursor.agentIds]);
    const slots = [...known].flatMap((agentId) => this.#slotsOn(agentId));
    // No slot after this time can be chosen.
    let latest = slots.map(({ at }) => at).sort((a, b) => a - b)[this.#count - 1];
    for (const slot of slots) latest = this.#toBeat(slot, latest);
    const visit = (agentId: AgentId): void => {
      for (const slot of known.has(agentId) ? [] : this.#slotsOn(agentId, latest)) {
        slots.push(slot);
        latest = this.#toBeat(slot, latest);
      }
    };
    if (onlyOn !== undefined) {
      new Set(onlyOn).forEach(visit);
      return slots;
    }
    const workEnd = this.work + PASS_WORK_MAX;
    let seen = 0;
    for (const agentId of agentsFrom(agents, cursor.next)) {
      if (this.work >= workEnd) break;
      if (this.#isEarliest(latest)) {
        seen = agents.size;
        break;
      }
      visit(agentId);
      seen++;
    }
    cursor.seen = (cursor.seen ?? 0) + seen;
    cursor.next = seen < agents.size ? (cursor.next + seen) % agents.size : 0;
    return slots;
  }

  /** `#endsNothingBy` for all agents at once, in a cluster that is full and has no time limits. */
  #isEarliest(time: number | undefined): boolean {
    const { shares, occupancy, demand } = this.#request;
    if (time === undefined || time >= this.#now + this.#timeoutMs) return false;
    this.#isFullForNow ??=
      shares.ledger.lacksRoom(demand) && !shares.ledger.mayHaveTimedTasks() && !occupancy.hasTimedGrants();
    return this.#isFullForNow;
  }

  /** A single task takes the first slot. In a tie, `#choose` prefers none to a held slot, or to one with a single blocker. */
  #toBeat({ at, agentId, blockers }: Slot, latest: number | undefined): number | undefined {
    if (this.#count > 1) return latest;
    const winsTies = (blockers <= 1 && !this.#hasReplicas) || this.#held.has(agentId);
    return Math.min(latest ?? at, winsTies ? at - TIE_MS : at);
  }

  #slotsOn(agentId: AgentId, latest?: number): readonly Slot[] {
    const { shares, occupancy, placement, demand, excluded } = this.#request;
    const agent = occupancy.state.allocator.agents.get(agentId);
    this.work += 1 / AGENTS_PER_WORK;
    if (agent === undefined || excluded.has(agentId)) return [];
    let room = shares.ledger.room(agentId, agent.free);
    if (
      latest !== undefined &&
      this.#endsNothingBy(latest, agentId) &&
      !coversScalars(room, demand.resources)
    )
      return [];
    if (!placement.fitsInto(agent.total)) return [];
    if (!placement.allows(agentId, agent) && !this.#opening.has(agentId)) return [];
    const occupants = occupancy.endingOn(agentId);
    this.work += occupants.length;
    if (latest !== undefined && !this.#mayFitBy(latest, room, occupants)) return [];
    const seniors = this.#seniors.get(agentId) ?? [];
    const ends = inOrder([
      ...occupants.map((each) => ({ resources: each.resources, end: this.#endOf(each), isSenior: false })),
      ...seniors.map(({ hold, resources }) => ({ resources, end: this.#endOfHolder(hold), isSenior: true })),
    ]);
    const slots: Slot[] = [];
    const max = demand.onePerAgent ? 1 : this.#count;
    let taken = sum(seniors.map(({ resources }) => resources));
    const fill = (moment: Moment, blockers: number): void => {
      const open = placement.roomOn(agentId, room);
      while (slots.length < max && placement.fitsInto(without(open, taken))) {
        const resources = placement.select(without(open, taken));
        slots.push({ ...moment, agentId, resources, blockers });
        taken = add(taken, exclusiveOf(resources));
      }
    };
    fill(FREE, 0);
    for (const [index, { resources, isSenior, moment }] of ends.entries()) {
      if (slots.length === max) break;
      if (isSenior) taken = without(taken, resources);
      else room = add(room, resources);
      fill(moment, index + 1);
    }
    return slots;
  }

  /** Work without a time limit is presumed to end after the timeout. That rules out most agents without reading their tasks. */
  #endsNothingBy(time: number, agentId: AgentId): boolean {
    const { shares, occupancy } = this.#request;
    const isEarlier = time < this.#now + this.#timeoutMs;
    return isEarlier && !occupancy.hasGrantOn(agentId) && !shares.ledger.mayHaveTimedTasks(agentId);
  }

  /** A quick test of the scalars, which spares most agents the search for slots when a hold is renewed. */
  #mayFitBy(time: number, room: Resources, occupants: readonly Occupant[]): boolean {
    for (const { name, value } of this.#request.demand.resources) {
      let missing = value.kind === "scalar" ? value.millis - scalarOf(room, name) : 0;
      for (const each of occupants)
        if (missing > 0 && (this.#endOf(each)?.at ?? Number.POSITIVE_INFINITY) <= time)
          missing -= scalarOf(each.resources, name);
      if (missing > 0) return false;
    }
    return true;
  }

  /** A role whose guarantee is satisfied now still replaces each task that ends, and passes the hold to do so. */
  #fitsBesideGuarantees(): boolean {
    const { shares, claimant } = this.#request;
    const { role, resources } = claimant.demand;
    if (claimant.rights.isGuaranteed) return true;
    return resources.every(({ name: resource }) => {
      const guarantees = [...shares.contestedGuarantees(resource)];
      if (!guarantees.some(([top, millis]) => millis > 0 && top !== topOf(role))) return true;
      const needed = scalarOf(resources, resource) + shares.wantedHeadroom(resource, role, true);
      const millis = needed - shares.ledger.unused(resource);
      return millis <= 0 || this.#whenPaid({ cause: "borrowing", scope: null, resource, millis }) !== null;
    });
  }

  /** Other roles refill their guarantees, so their tasks pay only for what exceeds those. */
  #whenPaid({ cause, scope, resource, millis }: Omit<Debt, "usageMax">): Moment | null {
    if (cause === "borrowing" && scope !== null) return null;
    const { shares, demand } = this.#request;
    const surplus = new Map<RoleName, number>();
    let missing = millis;
    const occupants = this.#occupantsUnder(scope?.role ?? null);
    for (const { role, resources, moment } of inOrder(
      occupants.map((each) => ({ ...each, end: this.#endOf(each) })),
    )) {
      const top = topOf(role);
      const isCapped = scope === null && top !== topOf(demand.role);
      const left = isCapped ? (surplus.get(top) ?? shares.surplus(top, resource)) : Number.POSITIVE_INFINITY;
      const freed = Math.min(left, unreserved(resources, resource));
      surplus.set(top, left - freed);
      missing -= freed;
      if (missing <= 0) return moment;
    }
    return null;
  }

  #occupantsUnder(scope: RoleName | null): readonly Occupant[] {
    const { occupancy } = this.#request;
    const found: Occupant[] = [];
    for (const agentId of agentsUsedBy(occupancy.state.allocator, scope)) {
      if (found.length >= PASS_WORK_MAX) break;
      const all = occupancy.on(agentId);
      this.work += all.length;
      pushAll(found, scope === null ? all : all.filter(({ role }) => isInRoleSubtree(role, scope)));
    }
    return found;
  }

  /** Returns null if the occupant is not expected to end. */
  #endOf({ framework, endsBy, launchedAt, yieldsTo }: Occupant): Moment | null {
    if (yieldsTo(this.#request.holdId)) return ON_EVICTION;
    if (endsBy !== null && endsBy - this.#now <= TIME_LIMIT_HORIZON_MS) return this.#known(endsBy);
    return this.#presumedEnd(framework, launchedAt === null ? null : this.#request.wall - launchedAt);
  }

  #endOfHolder({ frameworkId, startAt, isOpenEnded, timeLimitMs }: QueueHold): Moment | null {
    const start = Math.max(startAt ?? this.#now, this.#now);
    if (startAt !== null && !isOpenEnded && timeLimitMs !== null && timeLimitMs <= TIME_LIMIT_HORIZON_MS)
      return this.#known(startAt + timeLimitMs);
    const framework = this.#request.occupancy.state.frameworks.get(frameworkId);
    return framework === undefined ? null : this.#presumedEnd(framework, null, start);
  }

  #known(at: number): Moment {
    this.#knownEnds.add(at);
    return { at, knownAt: at, isOpenEnded: false, ageMs: 0 };
  }

  /**
   * Services never end. A framework that protects its tasks mostly runs servers too, so it gets no minimum timeout.
   * @param ageMs null if the work is yet to launch
   */
  #presumedEnd(framework: Framework, ageMs: number | null, start: number = this.#now): Moment | null {
    const { occupancy } = this.#request;
    if (runsServices(framework)) return null;
    if (ageMs !== null) {
      const minimumMs = protectsOtherTasks(occupancy.state, framework) ? 0 : OPEN_ENDED_TIMEOUT_MS_MIN;
      // The timeout grows half as fast as the age.
      const leftMs = Math.max(2 * (this.#halfWaitMs - ageMs), minimumMs - ageMs);
      if (leftMs < 0) return null;
      const busyMs = ageMs > IDLE_HOLD_MS_MAX ? leftMs : Math.min(leftMs, IDLE_HOLD_MS_MAX - ageMs);
      this.#agesAt = Math.min(this.#agesAt, this.#now + busyMs + 1);
    }
    this.#presumedStarts.add(start);
    return { at: start + this.#timeoutMs, knownAt: NO_TIME, isOpenEnded: true, ageMs: ageMs ?? 0 };
  }
}

function claimOf({ shares: { ledger }, claimant, demand, placement, occupancy }: PlanRequest): Claim {
  const request = { state: ledger.state, frameworkId: claimant.framework.id, demand, fit: placement };
  return new Claim(request, suppliesOf(ledger, occupancy.now));
}

/** Yields all agents, from this position on. */
function* agentsFrom(agents: AllocatorState["agents"], position: number): Generator<AgentId> {
  yield* agents.keys().drop(position);
  yield* agents.keys().take(position);
}

/** Sorts what ends by time. Each item's moment is when it and all before it have ended. */
function inOrder<Item extends { readonly end: Moment | null }>(
  items: readonly Item[],
): readonly (Item & { readonly moment: Moment })[] {
  let moment = FREE;
  return items
    .flatMap((item) => (item.end === null ? [] : { item, end: item.end }))
    .sort((a, b) => a.end.at - b.end.at || a.end.ageMs - b.end.ageMs)
    .map(({ item, end }) => {
      const isOpenEnded = moment.isOpenEnded || end.isOpenEnded;
      const ageMs = Math.max(moment.ageMs, end.ageMs);
      moment = { at: end.at, knownAt: Math.max(moment.knownAt, end.knownAt), isOpenEnded, ageMs };
      return { moment, ...item };
    });
}

/** Yields the agents on which a role in the subtree has resources. Null stands for all roles. */
export function* agentsUsedBy(
  { agents, clients }: AllocatorState,
  scope: RoleName | null,
): Generator<AgentId> {
  const own = new Set(
    [...clients].flatMap(([number, { role }]) =>
      scope === null || isInRoleSubtree(role, scope) ? number : [],
    ),
  );
  for (const [agentId, { allocations }] of agents)
    if (allocations.keys().some((number) => own.has(number))) yield agentId;
}
