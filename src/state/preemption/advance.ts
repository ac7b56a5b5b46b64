// Moves preemptions through their phases: notice, kill, hold. Each pass checks again that a preemption is still needed
// and can still succeed, so victims are spared if that changes during their notice.
import {
  add,
  contains,
  exclusiveOf,
  NO_RESOURCES,
  type Resources,
  sum,
  without,
} from "../../allocator/index.ts";
import type { AgentId, FrameworkId, OfferId } from "../../kernel/ids.ts";
import { groupBy, pushAll } from "../../kernel/lists.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { Effect } from "../effects.ts";
import { toAgent } from "../event-kinds/receivers.ts";
import type { Event } from "../events.ts";
import { isOfferable } from "../evolve/availability.ts";
import { launchConditionOf } from "../health/launches.ts";
import { after, frameworkOf, isConnected } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { Budgets } from "./budgets.ts";
import { assignPreemptions, backoffOf } from "./demands.ts";
import { isSilent } from "./lending.ts";
import {
  DISCONNECTED_HOLD_MS,
  HOLD_TIMEOUT_MS,
  PREEMPTION_BACKOFF_MS_MAX,
  PREEMPTION_BACKOFF_MS_MIN,
  STUCK_AGENTS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
  VICTIMS_PER_PASS_MAX,
} from "./limits.ts";
import type { Backoff, Outcome, Preemption } from "./model.ts";
import { HoldOffers, unusedOn } from "./offers.ts";
import { isWhitelisted } from "./placement.ts";
import { type Remaining, remainingVictims } from "./remaining.ts";

export function decideAdvancePreemptions(state: ClusterState, context: Context): Decision {
  const pass = new AdvancePass(state, context);
  for (const [agentId, preemptions] of groupBy(state.preemption.active.values(), (each) => each.agentId))
    pass.advance(agentId, preemptions);
  return { ...accepted([...pass.events, ...pass.offers.events()]), effects: pass.effects };
}

/** Returns the events for a framework's acceptance of inverse offers. Declining one changes nothing. */
export function acceptedNotices(
  state: ClusterState,
  frameworkId: FrameworkId,
  offerIds: ReadonlySet<OfferId>,
): readonly Event[] {
  return [...state.preemption.active.values()]
    .filter(({ phase }) => phase === "notice")
    .filter(({ notices }) =>
      notices.some(
        (each) => each.frameworkId === frameworkId && !each.isAccepted && offerIds.has(each.offerId),
      ),
    )
    .map(({ id }) => ({ kind: "PreemptionAccepted", id, frameworkId }));
}

interface Progress {
  readonly preemption: Preemption;
  readonly remaining: readonly Remaining[];
  /** Set if the hold has ended, before or in this pass. */
  outcome: Outcome | null;
}

class AdvancePass {
  readonly events: Event[] = [];
  readonly effects: Effect[] = [];
  readonly offers: HoldOffers;
  readonly #state: ClusterState;
  readonly #context: Context;
  /** The preemptions that still have a waiting task. */
  readonly #demanded: ReadonlySet<Preemption>;
  readonly #budgets = new Map<FrameworkId, Budgets>();

  constructor(state: ClusterState, context: Context) {
    this.#state = state;
    this.#context = context;
    this.#demanded = new Set([...assignPreemptions(state.preemption).values()].flat());
    this.offers = new HoldOffers(state, context.now);
  }

  advance(agentId: AgentId, preemptions: readonly Preemption[]): void {
    if (this.events.length >= VICTIMS_PER_PASS_MAX) return;
    const all = preemptions.map((preemption): Progress => {
      const remaining = remainingVictims(this.#state, preemption);
      return { preemption, remaining, outcome: preemption.outcome ?? this.#outcomeOf(preemption, remaining) };
    });
    const unused = this.#state.agents.has(agentId) ? unusedOn(this.#state, agentId) : NO_RESOURCES;
    checkRoom(all, unused);
    const before = this.events.length;
    for (const progress of all) this.#finish(progress);
    for (const progress of all) this.#shutDownExecutors(progress);
    // The others may have counted on the victims of a preemption that has just ended, so the next pass checks them again.
    if (this.events.length > before) return;
    const open = all.filter(({ outcome }) => outcome === null);
    for (const progress of open) this.#killIfDue(progress);
    const ready = this.#holdFreed(open, unused).filter((each) => this.#demanded.has(each));
    if (isConnected(this.#state.agents.get(agentId))) this.offers.offer(ready, preemptions);
  }

  #outcomeOf(preemption: Preemption, remaining: readonly Remaining[]): Outcome | null {
    const { frameworkId, role, demandKey, phase } = preemption;
    if (!this.#state.policy.preemption || !this.#isAgentUsable(preemption)) return "obsolete";
    if (demandKey === null && remaining.length === 0) return "reclaimed";
    if (phase !== "notice") return this.#outcomeAfterKill(preemption);
    const isWanted =
      demandKey === null ? isSilent(this.#state, frameworkId, role) : this.#demanded.has(preemption);
    if (!isWanted) return "withdrawn";
    return this.#isKillDue(preemption) && !remaining.every((each) => this.#keepsBudgets(each))
      ? "obsolete"
      : null;
  }

  #outcomeAfterKill(preemption: Preemption): Outcome | null {
    const { frameworkId, demandKey, phase, deadline, offer } = preemption;
    const { now } = this.#context;
    const { isCurrent = true, droppedAt = null } = this.#state.preemption.statements.get(frameworkId) ?? {};
    const isAway = !isCurrent;
    if (demandKey !== null && !isAway && !this.#demanded.has(preemption)) return "withdrawn";
    if (deadline > now) return null;
    if (phase === "stopping") return "stuck";
    if (offer !== null) return "declined";
    if (droppedAt !== null && now - droppedAt < DISCONNECTED_HOLD_MS) return null;
    return isAway ? "withdrawn" : "obsolete";
  }

  /** A disconnected agent usually returns, so it retains the holds for which victims were killed. */
  #isAgentUsable({ agentId, phase }: Preemption): boolean {
    const agent = this.#state.agents.get(agentId);
    if (agent === undefined || !isWhitelisted(this.#state, agentId)) return false;
    if (launchConditionOf(this.#state, agentId) !== undefined) return false;
    if (phase === "notice") return isOfferable(agent);
    return agent.connection.kind !== "unreachable" && agent.deactivation === undefined;
  }

  #keepsBudgets({ victim: { frameworkId }, tasks }: Remaining): boolean {
    const budgets =
      this.#budgets.get(frameworkId) ?? new Budgets(this.#state, frameworkOf(this.#state, frameworkId));
    this.#budgets.set(frameworkId, budgets);
    return budgets.isKept(tasks.filter(({ kill }) => kill === null));
  }

  #finish({ preemption, remaining, outcome }: Progress): void {
    if (outcome === null) return;
    const { id, phase, deadline, notices } = preemption;
    const awaitsVictims = phase === "stopping" && remaining.length > 0 && deadline > this.#context.now;
    if (outcome === "declined") this.offers.rescind(preemption);
    if (!awaitsVictims) {
      const backoff =
        outcome === "declined" || outcome === "stuck" ? this.#backoff(preemption, outcome) : null;
      const unanswered = notices.filter(({ isAccepted }) => !isAccepted);
      this.events.push({ kind: "PreemptionEnded", id, outcome, notices: unanswered, backoff });
    } else if (preemption.outcome === null) this.events.push({ kind: "PreemptionReleased", id, outcome });
  }

  /** Preemptions that fail during one backoff count as one failure. */
  #backoff(preemption: Preemption, outcome: Outcome): Backoff {
    const { frameworkId, role, name, agentId } = preemption;
    const { now } = this.#context;
    const last = backoffOf(this.#state.preemption.statements.get(frameworkId), preemption);
    const failures = last === undefined ? 1 : last.failures + Number(last.until <= now);
    const waitMs = Math.min(PREEMPTION_BACKOFF_MS_MIN * 2 ** (failures - 1), PREEMPTION_BACKOFF_MS_MAX);
    const stuck = [...(last?.stuckAgentIds ?? []), ...(outcome === "stuck" ? [agentId] : [])];
    return { role, name, failures, until: after(now, waitMs), stuckAgentIds: stuck.slice(-STUCK_AGENTS_MAX) };
  }

  #isKillDue({ phase, deadline, notices }: Preemption): boolean {
    return (
      phase === "notice" && (deadline <= this.#context.now || notices.every(({ isAccepted }) => isAccepted))
    );
  }

  /** The kills have no policy of their own, so each task gets its grace period. */
  #killIfDue({ preemption, remaining }: Progress): void {
    if (!this.#isKillDue(preemption)) return;
    const deadline = after(this.#context.now, VICTIM_STOP_TIMEOUT_MS);
    this.events.push({
      kind: "PreemptionAdvanced",
      id: preemption.id,
      phase: "stopping",
      deadline,
      offer: null,
    });
    for (const { id: taskId, frameworkId, agentId, kill } of remaining.flatMap(({ tasks }) => tasks))
      if (kill === null)
        this.events.push({ kind: "TaskKillRequested", frameworkId, taskId, agentId, policy: null });
  }

  /** The message is not logged, so every pass repeats it until the executor has exited. */
  #shutDownExecutors({ preemption: { phase, agentId }, remaining }: Progress): void {
    for (const {
      victim: { frameworkId },
      tasks,
      executor,
    } of phase === "stopping" ? remaining : []) {
      if (tasks.length > 0 || executor === undefined) continue;
      pushAll(
        this.effects,
        toAgent(this.#state, agentId, { kind: "shutdown-executor", frameworkId, executorId: executor.id }),
      );
    }
  }

  /** Returns the preemptions whose resources are free. */
  #holdFreed(open: readonly Progress[], unused: Resources): readonly Preemption[] {
    const ready = open.map(({ preemption }) => preemption).filter(({ phase }) => phase === "holding");
    let rest = without(unused, exclusiveOf(sum(ready.map(({ held }) => held))));
    for (const { preemption, remaining } of open) {
      const { id, phase, held } = preemption;
      if (phase !== "stopping" || remaining.length > 0 || !contains(rest, held)) continue;
      rest = without(rest, exclusiveOf(held));
      const deadline = after(this.#context.now, HOLD_TIMEOUT_MS);
      this.events.push({ kind: "PreemptionAdvanced", id, phase: "holding", deadline, offer: null });
      ready.push(preemption);
    }
    return ready;
  }
}

/** Ends the preemptions of one agent whose task will not fit any more, or fits without victims. */
function checkRoom(all: readonly Progress[], unused: Resources): void {
  const dying = all.filter(({ preemption, outcome }) => outcome === null || preemption.phase !== "notice");
  let room = add(
    unused,
    exclusiveOf(sum(dying.flatMap(({ remaining }) => remaining.map(({ resources }) => resources)))),
  );
  const open = all.filter(({ outcome }) => outcome === null);
  for (const progress of open) {
    const { held, offer } = progress.preemption;
    if (contains(room, held)) room = without(room, exclusiveOf(held));
    else progress.outcome = offer === null ? "obsolete" : "declined";
  }
  if (!contains(unused, sum(open.map(({ preemption }) => preemption.held)))) return;
  for (const progress of open) {
    const { phase, demandKey, freesQuota } = progress.preemption;
    if (phase === "notice" && demandKey !== null && !freesQuota) progress.outcome = "unneeded";
  }
}
