// Finds out why a demand waits in the queue, with the code that decides it.

import { ConstraintCache } from "../../allocator/index.ts";
import { type AgentId, asWallMillis, type FrameworkId, type Millis } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { assignPreemptions, backoffOf, unitOf } from "../../state/scheduling/demand/demands.ts";
import { Holds } from "../../state/scheduling/holds/holds.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import type { QueueHold } from "../../state/scheduling/queue-model.ts";
import type { RestartHold } from "../../state/scheduling/restarts/model.ts";
import { queueShares } from "../../state/scheduling/shares/claims.ts";
import { type Shares, topOf } from "../../state/scheduling/shares/shares.ts";
import { toWaiting, type Waiting, waitingDemands } from "../../state/scheduling/shares/waiting.ts";
import type { Withheld } from "../../state/scheduling/shares/withheld.ts";
import { findRoom, fittingTasks } from "../../state/scheduling/victims/room.ts";
import { Search } from "../../state/scheduling/victims/search.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { ExplainedOnce } from "./explained-once.ts";

export type QueueStatus =
  /** Resources are being freed or offered for it, or it only awaits an ordinary offer. */
  | { readonly kind: "starting" | "backs-off" }
  | { readonly kind: "holding"; readonly hold: QueueHold }
  /** It would fit but for this hold. */
  | { readonly kind: "held"; readonly hold: QueueHold }
  /** It does not fit, and gets no hold before this work has started. */
  | { readonly kind: "behind"; readonly work: Pick<QueueHold, "frameworkId" | "role" | "name"> }
  /** It gets no hold, because the tasks in its way may never end. */
  | { readonly kind: "lasting-tasks" }
  /** It would not fit into the agents that it may use now, even if they were empty. */
  | { readonly kind: "too-large" }
  /** It waits for tasks to end. */
  | { readonly kind: "full" };

const VIEWS = new ExplainedOnce<Millis, QueueView>();

/** A view of the queue at one time. It changes nothing in the state. */
export class QueueView {
  readonly shares: Shares;
  readonly holds: Holds;
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #cache = new ConstraintCache();
  readonly #assigned: ReturnType<typeof assignPreemptions>;
  readonly #waiting: ReadonlyMap<Demand, Waiting>;
  readonly #reasons = new WeakMap<Waiting, QueueStatus>();
  #work = 0;

  /** Other readers may share the view, so each must take back the placements of its searches. */
  static of(state: ClusterState, now: Millis): QueueView {
    return VIEWS.get(state, now === state.time ? now : undefined, () => new QueueView(state, now));
  }

  constructor(state: ClusterState, now: Millis) {
    const waiting = [...waitingDemands(state, now)];
    this.#state = state;
    this.#now = now;
    this.#assigned = assignPreemptions(state.preemption);
    this.#waiting = new Map(waiting.map((each) => [each.demand, each]));
    this.shares = queueShares(state, now, this.#cache);
    this.holds = new Holds(
      this.shares,
      { now, wall: asWallMillis(toWallTime(state, now)) },
      this.#cache,
      waiting,
    );
  }

  get work(): number {
    return this.#work + this.holds.work;
  }

  waitingOf(frameworkId: FrameworkId, demand: Demand): Waiting {
    const known = this.#waiting.get(demand);
    if (known !== undefined) return known;
    const heldOn = (this.#assigned.get(demand) ?? []).map(({ agentId }) => agentId);
    return toWaiting(this.#state, frameworkId, demand, heldOn, this.#now);
  }

  searchFor(waiting: Waiting): Search {
    const { framework, demand, heldOn, mayPreempt, credit, avoided } = waiting;
    const options = {
      cache: this.#cache,
      heldOn,
      mayPreempt,
      credit,
      avoided,
      hold: this.holds.of(waiting),
      now: this.#now,
    };
    return new Search(this.shares, framework, demand, options);
  }

  /** Returns how many of the demand's tasks have room now. */
  fittingTasks(waiting: Waiting): number {
    const search = this.searchFor(waiting);
    search.restrict(this.holds.accessOf(waiting).withheld);
    return fittingTasks(search, waiting.demand.count);
  }

  /** Returns a restart hold of other work, if the demand would fit without those. */
  restartHoldAgainst(waiting: Waiting): RestartHold | undefined {
    const { restarts } = this.shares.ledger;
    const own = new Set(restarts.of(waiting));
    const others = restarts.all.filter((each) => !own.has(each));
    const place = () => restarts.lend(waiting, () => this.#placeOutside(waiting, this.holds.none));
    if (others.length === 0 || waiting.heldOn.length > 0 || place().length > 0) return undefined;
    for (const each of others) restarts.count(each, -1);
    const agentIds: readonly (AgentId | null)[] = place();
    for (const each of others) restarts.count(each, 1);
    this.#work += 2 * others.length;
    const onAgent = others.find(({ agentId }) => agentIds.includes(agentId));
    const inRole = others.find(({ role }) => topOf(role) === topOf(waiting.demand.role));
    if (agentIds.length === 0) return undefined;
    return ((this.isAtLimit(waiting) ? inRole : onAgent) ?? inRole ?? others[0])?.hold;
  }

  /** Whether the next task would exceed a limit. The restart holds of other work count as used. */
  isAtLimit(waiting: Waiting): boolean {
    return this.shares.ledger.restarts.lend(waiting, () =>
      this.searchFor(waiting).claimant.debts.some(({ cause }) => cause === "limit"),
    );
  }

  reasonOf(waiting: Waiting): QueueStatus {
    return this.#reasons.getOrInsertComputed(waiting, () =>
      this.shares.ledger.restarts.lend(waiting, () => this.#statusOf(waiting)),
    );
  }

  #statusOf(waiting: Waiting): QueueStatus {
    const { framework, demand, heldOn } = waiting;
    if (heldOn.length > 0) return { kind: "starting" };
    const backoff = backoffOf(this.#state.preemption.statements.get(framework.id), demand);
    if (backoff !== undefined && backoff.until > this.#now) return { kind: "backs-off" };
    const { withheld } = this.holds.accessOf(waiting);
    if (this.#placeOutside(waiting, withheld).length > 0) return { kind: "starting" };
    const agentIds = withheld.holds.length === 0 ? [] : this.#placeOutside(waiting, this.holds.none);
    const holder = withheld.holds.find(({ parts }) =>
      parts.some(({ agentId }) => agentIds.includes(agentId)),
    );
    const blocking = agentIds.length === 0 ? undefined : (holder ?? withheld.holds[0]);
    if (blocking !== undefined) return { kind: "held", hold: blocking };
    const hold = this.holds.of(waiting);
    return hold === undefined ? this.#whyNoHold(waiting) : { kind: "holding", hold };
  }

  /** Returns the agents of the next task or of the gang, or none if it does not fit. */
  #placeOutside(waiting: Waiting, withheld: Withheld): readonly AgentId[] {
    const search = this.searchFor(waiting);
    const { free } = findRoom(search, {
      count: unitOf(waiting.demand),
      withheld,
      offers: new Map(),
      victims: null,
    });
    search.undo(free);
    this.#work += search.work;
    return free.map(({ agentId }) => agentId);
  }

  #whyNoHold(waiting: Waiting): QueueStatus {
    const { placement } = this.searchFor(waiting);
    let missing = unitOf(waiting.demand);
    for (const [agentId, agent] of this.#state.allocator.agents)
      if (missing > 0 && placement.allows(agentId, agent)) missing -= placement.countIn(agent.total);
    if (missing > 0) return { kind: "too-large" };
    if (this.holds.plan(waiting, { next: 0, agentIds: [] }, new Set()) === null)
      return { kind: "lasting-tasks" };
    const [rival] = this.holds.rivalsOf(waiting);
    if (rival === undefined) return { kind: "full" };
    return {
      kind: "behind",
      work: { frameworkId: rival.framework.id, role: rival.demand.role, name: rival.demand.name },
    };
  }
}
