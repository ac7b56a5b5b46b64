// Packs the waiting demand of all frameworks onto the agents and onto the machines that the pools could get.
//
// The demands take turns in the order of the queue. Each gets the first bins with room: open agents, closed machines,
// booting machines, and then new machines of the pools in their order. Open agents come first so that work which is
// about to start rents nothing. A gang takes its bins only if all of its tasks fit. Until then, the queue holds busy agents
// for it (holds/plan.ts). The result says which machines are needed; the scheduler still chooses each task's agent.

import { ConstraintCache, scalarOf, sum, without } from "../../../allocator/index.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import { asWallMillis, type Millis } from "../../../kernel/ids.ts";
import { partition } from "../../../kernel/lists.ts";
import { WORK_PER_CYCLE_MAX } from "../../../placement/constraints/limits.ts";
import { select } from "../../../placement/room.ts";
import type { ClusterState } from "../../model.ts";
import { coversScalars, taskSizeKey, wholeOf } from "../../scheduling/demand/demands.ts";
import { DemandFit } from "../../scheduling/demand/fit.ts";
import { Holds } from "../../scheduling/holds/holds.ts";
import type { Demand } from "../../scheduling/model.ts";
import type { QueueHold } from "../../scheduling/queue-model.ts";
import { Ledger } from "../../scheduling/shares/ledger.ts";
import { compareInRole } from "../../scheduling/shares/order.ts";
import { Shares } from "../../scheduling/shares/shares.ts";
import { type Waiting, waitingDemands } from "../../scheduling/shares/waiting.ts";
import { toWallTime } from "../../wall-time.ts";
import { addMachine, allBins, type Bin, need, type Supply, suppliesOf } from "./bins.ts";
import { Claim } from "./claim.ts";
import { Guarantees, type Shortfall } from "./guarantees.ts";
import { Headroom } from "./headroom.ts";
import { keepReason } from "./keep-reason.ts";
import { MACHINE_BOOT_MS_DEFAULT, PACKING_WORK_MAX } from "./limits.ts";
import { isBusy } from "./tenants.ts";

/** What the plan does for one demand. */
export interface Outcome {
  readonly bins: readonly Bin[];
  /** The pools whose machines could run it. */
  readonly suitable: readonly Supply[];
  /** The tasks within its limits that have no bin. */
  readonly unplaced: number;
}

/** What one demand may use. */
interface Turn {
  readonly waiting: Waiting;
  readonly claim: Claim;
  /** The pools that may add machines for it. */
  readonly supplies: readonly Supply[];
  countOn(bin: Bin): number;
}

/** How many tasks go onto a bin, or onto a machine that the pool has yet to add. */
type Share = readonly [Bin | Supply, number];

export class Packing {
  readonly ledger: Ledger;
  readonly supplies: readonly Supply[];
  readonly outcomes: Map<Demand, Outcome> = new Map();
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #cache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  readonly #headroom: Headroom;
  readonly #guarantees: Guarantees;
  /** Omitted if the queue holds nothing. */
  readonly #holds: Holds | undefined;
  /** The holds whose demand gets no bins, each with the pools on whose machines it counts. */
  readonly #lasting = new Map<QueueHold, readonly Supply[]>();
  /** The bins of the tasks that need an agent each, by framework and group of replicas. */
  readonly #apart = new Map<string, Set<Bin>>();
  /** By `taskSizeKey`. Rooms only shrink, so a bin that is too small once is left out from then on. */
  readonly #largeEnough = new Map<string, Bin[]>();
  #bins: Bin[] | undefined;
  #work = 0;

  constructor(state: ClusterState, now: Millis, ignoresBackoff = false) {
    this.#state = state;
    this.#now = now;
    this.ledger = new Ledger(state);
    this.supplies = suppliesOf(this.ledger, now, ignoresBackoff);
    this.#headroom = new Headroom(this.ledger);
    this.#guarantees = new Guarantees(this.ledger);
    const all = [...waitingDemands(state, now)].sort(compareInRole);
    const context = { now, wall: asWallMillis(toWallTime(state, now)) };
    if (state.preemption.holds.size > 0)
      this.#holds = new Holds(new Shares(this.ledger), context, this.#cache, all);
    // The holders go first, because their outcome decides what is left for the others.
    for (const waiting of partition(all, (each) => this.#holds?.of(each) !== undefined).flat()) {
      if (this.isIncomplete) break;
      this.#serve(waiting);
      this.#noteHold(waiting);
    }
  }

  /** The rest of the queue gets its turn once the demand before it has started. */
  get isIncomplete(): boolean {
    return this.#work >= PACKING_WORK_MAX;
  }

  get bins(): Bin[] {
    this.#bins ??= allBins(this.ledger, this.supplies);
    return this.#bins;
  }

  #serve(waiting: Waiting): void {
    const { demand } = waiting;
    const claim = this.#claimOf(waiting);
    const count = claim === undefined ? 0 : this.#headroom.countOf(waiting);
    if (claim === undefined || count === 0 || (demand.gang && count < waiting.count)) return;
    const turn = this.#turnOf(waiting, claim);
    const allowed = this.#guarantees.countWithin(waiting, count, turn.supplies);
    const shares = demand.gang && allowed < count ? [] : this.#place(turn, allowed);
    const placed = shares.reduce((total, [, tasks]) => total + tasks, 0);
    const shortfall = this.#guarantees.shortfallOf(waiting, placed);
    this.#headroom.use(waiting, placed);
    const awaitsBoot = shares.some(([target]) => !("stage" in target) || target.agent === undefined);
    const bins = shares.map((share) => this.#take(demand, share, awaitsBoot));
    for (const bin of bins) this.#binsApart(waiting)?.add(bin);
    const others = this.#cover(turn, shortfall);
    this.outcomes.set(demand, {
      bins: [...bins, ...others],
      suitable: claim.suitable,
      unplaced: count - placed,
    });
  }

  /** Returns the further machines that the guarantees of other roles need. */
  #cover({ waiting, supplies }: Turn, shortfall: Shortfall): readonly Bin[] {
    const added: Bin[] = [];
    for (const [name, millis] of shortfall) {
      const gainFrom = (bin: Bin) => this.#guarantees.gainFrom(bin, name);
      const bins = supplies.flatMap((supply) => supply.bins.filter((bin) => gainFrom(bin) > 0));
      const [needed, spare] = partition(bins, ({ isNeeded }) => isNeeded);
      let missing = needed.reduce((rest, bin) => rest - gainFrom(bin), millis);
      this.#work += bins.length;
      while (missing > 0) {
        const supply = supplies.find(
          ({ available, template }) => available > 0 && scalarOf(template?.room ?? [], name) > 0,
        );
        const bin = spare.shift() ?? (supply && this.#add(supply));
        if (bin === undefined) break;
        need(bin, keepReason("work", waiting.demand.name));
        added.push(bin);
        missing -= gainFrom(bin);
      }
    }
    return added;
  }

  #noteHold(waiting: Waiting): void {
    const hold = this.#holds?.of(waiting);
    const { bins = [], suitable = [] } = this.outcomes.get(waiting.demand) ?? {};
    if (hold === undefined || bins.length > 0) return;
    const held = sum(hold.parts.map(({ resources }) => resources));
    this.#lasting.set(hold, coversScalars(held, wholeOf(waiting.demand).resources) ? [] : suitable);
  }

  /** Demand that no pool could run still takes the machines that it is tied to, which must not be closed under it. */
  #claimOf({ framework, demand }: Waiting): Claim | undefined {
    this.#work += this.supplies.length;
    const fit = new DemandFit(this.#state, framework, demand, this.#cache, this.#now);
    const claim = new Claim({ state: this.#state, frameworkId: framework.id, demand, fit }, this.supplies);
    const isTied = demand.agentId !== null || demand.agentIds !== undefined;
    const hasMachines = this.supplies.some(({ bins }) => bins.length > 0);
    return claim.fitsTemplate || isTied || hasMachines ? claim : undefined;
  }

  /** Work that could not start beside a hold gets neither the held room nor a machine on which the hold counts. */
  #turnOf(waiting: Waiting, claim: Claim): Turn {
    const { demand, heldOn } = waiting;
    const holds = this.#lasting.size === 0 || demand.backfill ? undefined : this.#holds;
    const withheld = holds?.accessOf(waiting).withheld;
    // Backfill on a new machine starts only after the boot.
    const { timeLimitMs } = demand;
    const later =
      timeLimitMs === undefined ? demand : { ...demand, timeLimitMs: timeLimitMs + MACHINE_BOOT_MS_DEFAULT };
    const seniors = holds?.accessOf({ ...waiting, demand: later }).withheld.holds ?? [];
    const promised = new Set<Supply | undefined>(seniors.flatMap((hold) => this.#lasting.get(hold) ?? []));
    const apart = this.#binsApart(waiting);
    const countOn = (bin: Bin) => {
      const { agent, supply, room } = bin;
      if (apart?.has(bin)) return 0;
      if (agent === undefined) return promised.has(supply) ? 0 : claim.countOn(bin, room);
      if (demand.onePerAgent && heldOn.includes(agent.id)) return 0;
      return claim.countOn(bin, withheld === undefined ? room : without(room, withheld.on(agent.id)));
    };
    return { waiting, claim, supplies: claim.suitable.filter((each) => !promised.has(each)), countOn };
  }

  /** The members of a service have a demand each. */
  #binsApart({ framework, demand: { onePerAgent, replicas } }: Waiting): Set<Bin> | undefined {
    if (!onePerAgent || replicas === undefined) return undefined;
    return this.#apart.getOrInsertComputed(`${framework.id} ${replicas.group}`, () => new Set());
  }

  #candidates(demand: Demand): readonly Bin[] {
    const key = taskSizeKey(demand);
    const before = this.#largeEnough.getOrInsertComputed(key, () => this.bins);
    const bins = before.filter(({ room }) => coversScalars(room, demand.resources));
    this.#work += before.length;
    this.#largeEnough.set(key, bins);
    return bins;
  }

  /**
   * A gang that has to rent takes whole machines, and puts its rest on one more. In the gaps between other jobs, it would keep
   * all their machines until its own end.
   */
  #place(turn: Turn, count: number): readonly Share[] {
    const { demand } = turn.waiting;
    const bins = this.#candidates(demand);
    const anywhere = share(turn, count, bins);
    const isStarting = anywhere.every(([target]) => "stage" in target && target.stage === "open");
    if (demand.gang === undefined || isStarting) return anywhere;
    const isWhole = (bin: Bin) => !bin.machine || (!bin.isNeeded && !this.#isBusy(bin));
    const [whole, gaps] = partition(bins, (bin) => isWhole(bin) && bin.stage !== "new");
    const shares = share(turn, count, whole);
    const [, rest = 0] = shares.at(-1) ?? [];
    const gap = gaps.find((bin) => turn.countOn(bin) >= rest);
    if (shares.length === 0) return anywhere;
    return gap === undefined ? shares : shares.with(-1, [gap, rest]);
  }

  #isBusy({ agent }: Bin): boolean {
    return agent !== undefined && isBusy(this.#state, agent);
  }

  #take(demand: Demand, [target, count]: Share, awaitsBoot: boolean): Bin {
    const bin = "stage" in target ? target : this.#add(target);
    for (let task = 0; task < count; task++) bin.room = without(bin.room, select(demand, bin.room).resources);
    this.#work += count;
    bin.isEarly = awaitsBoot && demand.gang !== undefined && bin.isEarly !== false;
    need(bin, keepReason("work", demand.name));
    return bin;
  }

  #add(supply: Supply): Bin {
    const bin = addMachine(supply, assertDefined(supply.template, "a suitable pool has a template"));
    this.bins.push(bin);
    for (const bins of this.#largeEnough.values()) bins.push(bin);
    return bin;
  }
}

/** Changes nothing. Returns no shares for a gang that does not fit as a whole. */
function share(
  { waiting, claim, supplies, countOn }: Turn,
  count: number,
  bins: readonly Bin[],
): readonly Share[] {
  const shares: Share[] = [];
  let left = count;
  const give = (target: Bin | Supply, most: number) => {
    if (most > 0) shares.push([target, Math.min(left, most)]);
    left -= Math.min(left, most);
  };
  for (const bin of bins) if (left > 0) give(bin, countOn(bin));
  for (const supply of supplies) {
    const each = claim.countOnNewMachine(supply);
    for (let added = 0; added < supply.available && left > 0; added++) give(supply, each);
  }
  return waiting.demand.gang !== undefined && left > 0 ? [] : shares;
}
