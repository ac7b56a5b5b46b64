// Decides the one reason why work waits. The first of these that applies is the cause:
//
//   1. what would remain in an empty cluster: a constraint, the agents' size, or a limit that the work alone exceeds
//   2. that every suitable agent is out of service
//   3. a limit that its namespace or role has reached, or grants that its framework did not use
//   4. a hold for other work or for its restart, without which it would fit
//   5. the refusal of the agent that comes closest
//   6. the guarantees of other roles
//
// A pool that adds machines for the work goes before all of these. If the master already preempts or holds resources for the work, that is the remedy. The rest are details.

import { formatResources, type Resources } from "../../allocator/index.ts";
import { agentName } from "../../kernel/agents/name.ts";
import type { FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import {
  type WaitReason,
  type WaitReasons,
  waitReason,
  withDetail,
  withRemedy,
} from "../../placement/reason.ts";
import { WAIT_OR_ADD_AGENT } from "../../placement/refusal-text.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState } from "../../state/model.ts";
import { countLimitOf, exhaustedLimitOf } from "../../state/namespaces/launch-limits.ts";
import { avoidedBy, unusedGrantsOf } from "../../state/scheduling/demand/unused-grants.ts";
import { REASON_WORK, REASONS_WORK_MAX } from "../../state/scheduling/limits.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import { ANY_TASK, type Waiting } from "../../state/scheduling/shares/waiting.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import {
  agentReasons,
  areAllClosed,
  candidatesOf,
  gangReason,
  statedWork,
  type Work,
  withWithdrawnGpus,
} from "./agent-reasons.ts";
import { PoolReasons } from "./pool-reasons.ts";
import { reportWait } from "./queue-report.ts";
import type { WaitReport } from "./queue-report-model.ts";
import { QueueView } from "./queue-view.ts";
import { guaranteeReason, limitReason } from "./quota-reasons.ts";
import { reportHolds, reportProgress } from "./report.ts";
import { progressesText } from "./report-text.ts";
import { restartHoldReason } from "./restart-holds.ts";
import { revocableLimitReason } from "./revocable-reasons.ts";
import { unusedGrantsText } from "./unused-grants.ts";

export interface Explained {
  readonly reasons: WaitReasons;
  /** The work's place in the queue, with the text of the deciding reason. */
  readonly wait: WaitReport;
}

/** Serves one response. The state may be filtered, and the reasons name only what its user may view. */
export class Explainer {
  readonly #state: ClusterState;
  readonly #whole: ClusterState;
  readonly #now: Millis;
  readonly #pools: PoolReasons;
  #view: QueueView | undefined;
  #work = 0;

  constructor(state: ClusterState, now: Millis = state.time) {
    this.#state = state;
    this.#whole = unfilteredState(state);
    this.#now = now;
    this.#pools = new PoolReasons(this.#whole, now);
  }

  get view(): QueueView {
    if (this.#view !== undefined) return this.#view;
    this.#view = QueueView.of(this.#whole, this.#now);
    // The work of other readers does not count.
    this.#work -= this.#view.work;
    return this.#view;
  }

  /** Later reasons leave out the queue. */
  get isExhausted(): boolean {
    return this.#work + (this.#view?.work ?? 0) >= REASONS_WORK_MAX;
  }

  /** Returns why the work can never start. It usually reads only one agent. */
  permanentReason(work: Work): WaitReason | undefined {
    const state = this.#whole;
    const inPools = this.#pools.capacityFor(work);
    if (inPools > 0) return permanentOnly(gangReason(state, work, inPools) ?? limitReason(state, work));
    if (state.agents.size === 0) return undefined;
    const [refusal] = agentReasons(state, work, candidatesOf(state, work, true));
    this.#work += REASON_WORK + (refusal === undefined ? 0 : state.agents.size);
    const reason = refusal?.isPermanent
      ? refusal
      : (gangReason(state, work) ?? revocableLimitReason(state, work) ?? limitReason(state, work));
    return permanentOnly(reason);
  }

  explainDemand(frameworkId: FrameworkId, demand: Demand): Explained {
    return this.explain(statedWork(this.#whole, frameworkId, demand));
  }

  /** For a task that the framework has not stated. */
  explainTask(frameworkId: FrameworkId, role: RoleName, resources: Resources): Explained {
    return this.explainDemand(frameworkId, {
      ...ANY_TASK,
      role,
      resources,
      name: "",
      priority: 0,
      preemptible: false,
    });
  }

  explain(work: Work): Explained {
    const stated = this.isExhausted || usesRevocable(work.needs) ? undefined : work.stated;
    const waiting = stated && this.view.waitingOf(stated.frameworkId, stated.demand);
    const place = waiting && reportWait(this.#state, this.view, waiting);
    const permanent = this.permanentReason(work);
    const own: WaitReasons = permanent ? [permanent] : this.#temporaryReasons(work, waiting, place);
    const [first, ...others] = withPools(own, this.#pools.reasonFor(work), permanent !== undefined);
    const reasons: WaitReasons = [withWithdrawnGpus(this.#whole, work, first), ...others];
    this.#work += this.#whole.agents.size;
    return {
      reasons,
      wait: { ...place, kind: kindOf(reasons[0], place?.kind ?? "queued"), text: reasons[0].text },
    };
  }

  #temporaryReasons(work: Work, waiting: Waiting | undefined, place: WaitReport | undefined): WaitReasons {
    const [limit, refusals] = [
      revocableLimitReason(this.#whole, work) ?? limitReason(this.#whole, work),
      agentReasons(this.#whole, work),
    ];
    const count = waiting && place && this.#countLimit(waiting, place);
    const atCount = count ? queueReason("at-limit", count) : undefined;
    const reached = atCount ?? limit;
    const closed = reached && areAllClosed(refusals) ? joined([...refusals, reached]) : undefined;
    if (closed !== undefined) return closed;
    if (waiting === undefined || place === undefined)
      return joined([limit, ...refusals]) ?? [this.#notOffered(work)];
    if (atCount !== undefined) return [atCount];
    const unused = this.#unusedGrants(waiting, place);
    if (unused !== undefined) return refusals.reduce<WaitReasons>(withDetail, [unused]);
    const restart = this.view.restartHoldAgainst(waiting);
    if (restart !== undefined) return [restartHoldReason(this.#state, restart, this.view.isAtLimit(waiting))];
    const inQueue = queueReason(place.kind, place.text);
    const isBlocked = place.kind === "held" || place.kind === "backs-off";
    const causes =
      joined([limit, isBlocked ? inQueue : gangRoom(place), ...refusals]) ??
      (place.kind === "starting" ? undefined : joined([this.#withheld(waiting)]));
    const isQueued = place.kind === "holding" || place.kind === "behind";
    const progress = this.#progress(waiting);
    if (causes === undefined) return [progress ?? (place.kind === "starting" ? STARTING : inQueue)];
    if (progress !== undefined) return withRemedy(causes, progress);
    // The user can have a limit raised, so that remedy stays.
    if (isQueued) return (limit === undefined ? withRemedy : withDetail)(causes, inQueue);
    return place.kind === "lasting-tasks" && place.gang !== undefined ? withDetail(causes, inQueue) : causes;
  }

  /** Revocable work that has room and still waits may lack an address. */
  #notOffered({ needs }: Work): WaitReason {
    const limit = usesRevocable(needs) ? exhaustedLimitOf(this.#whole, needs) : null;
    return limit === null ? NOT_OFFERED : queueReason("at-limit", limit);
  }

  /** The namespace's number of tasks, addresses or ports. */
  #countLimit({ demand }: Waiting, { kind }: WaitReport): string | null {
    // Stated demand has room and still waits.
    const isRefused = demand.wait !== undefined && (kind === "starting" || kind === "backs-off");
    return countLimitOf(this.#whole, demand) ?? (isRefused ? exhaustedLimitOf(this.#whole, demand) : null);
  }

  #unusedGrants({ framework, demand, heldOn }: Waiting, { kind }: WaitReport): WaitReason | undefined {
    if (heldOn.length > 0 || kind === "holding") return undefined;
    const records = avoidedBy(this.#whole, unusedGrantsOf(this.#whole, framework.id), demand, this.#now);
    const text = unusedGrantsText(this.#state, records);
    return text === undefined ? undefined : queueReason("backs-off", text);
  }

  /** Why the task may not use resources that are free. */
  #withheld(waiting: Waiting): WaitReason | undefined {
    const { claimant, placement } = this.view.searchFor(waiting);
    const guarantee = guaranteeReason(this.#state, claimant);
    if (guarantee !== undefined) return guarantee;
    for (const [agentId, [hold]] of reportHolds(this.#state, ({ name }) => name !== waiting.demand.name)) {
      const host = agentName(this.#whole.agents.get(agentId)?.spec);
      if (hold === undefined || host === undefined || placement.checkAgent(agentId) !== null) continue;
      const facts = {
        kind: "held",
        host,
        role: hold.role,
        resources: formatResources(hold.resources),
      } as const;
      const cause = `${facts.resources} on ${host} is held for a waiting task of role ${hold.role}`;
      return waitReason(facts, { cause, remedy: WAIT_OR_ADD_AGENT });
    }
    return undefined;
  }

  #progress({ demand, heldOn }: Waiting): WaitReason | undefined {
    if (heldOn.length === 0) return undefined;
    return preemptionReason("in-progress", progressesText(reportProgress(this.#state, demand)));
  }
}

const NOT_OFFERED = waitReason(
  { kind: "waiting-for-offer" },
  { cause: "the resources have not been offered to the scheduler yet", remedy: null },
);
const STARTING = waitReason({ kind: "waiting-for-offer" }, { cause: "it is about to start", remedy: null });

function permanentOnly(reason: WaitReason | undefined): WaitReason | undefined {
  return reason?.isPermanent ? reason : undefined;
}

/** A pool that could run the work decides its wait, even if no present agent ever could. */
function withPools(reasons: WaitReasons, pool: WaitReason | undefined, isPermanent: boolean): WaitReasons {
  const [{ kind, isPermanent: fitsNoAgent }] = reasons;
  if (pool?.kind !== "pool" || kind === "waiting-for-offer") return reasons;
  const isUseless = isPermanent || pool.status === "unsuitable";
  if (isUseless) return pool.status === "unsuitable" ? withDetail(reasons, pool) : reasons;
  if (pool.status === "growing" || fitsNoAgent || kind === "no-agents") return [pool];
  return pool.status === "stalled" ? withDetail([pool], reasons[0]) : withDetail(reasons, pool);
}

function joined(all: readonly (WaitReason | undefined)[]): WaitReasons | undefined {
  const [first, ...others] = all.filter((each) => each !== undefined);
  return first && others.reduce<WaitReasons>(withDetail, [first]);
}

function gangRoom({ kind, gang }: WaitReport): WaitReason | undefined {
  if (gang === undefined || gang.fitting >= gang.size) return undefined;
  const cause = `the gang's ${gang.size} tasks start together, and the agents have room for ${gang.fitting}`;
  return queueReason(kind, cause, WAIT_OR_ADD_AGENT);
}

function queueReason(reason: WaitReport["kind"], message: string, remedy: string | null = null): WaitReason {
  return waitReason({ kind: "queue", reason, message }, { cause: message, remedy });
}

export function preemptionReason(verdict: string, message: string): WaitReason {
  return waitReason({ kind: "preemption", verdict, message }, { cause: message, remedy: null });
}

function kindOf(reason: WaitReason, inQueue: WaitReport["kind"]): WaitReport["kind"] {
  const isLimit =
    "quota" in reason
      ? reason.quota.kind === "limit"
      : reason.kind === "queue" && reason.reason === "at-limit";
  if (reason.kind === "held-for-restart") return "held";
  if (reason.kind === "revocable" && !reason.isPermanent) return "full";
  if (reason.isPermanent) return isLimit ? "over-limit" : "too-large";
  if (reason.kind === "queue" && (reason.reason === "at-limit" || reason.reason === "backs-off"))
    return reason.reason;
  return isLimit && (inQueue === "full" || inQueue === "lasting-tasks") ? "at-limit" : inQueue;
}
