// Moves preemptions through their phases: notice, kill, hold. Each pass checks again that a preemption is still needed
// and can still succeed, so victims are spared if that changes during their notice. The preemptions for a gang move as one.

import {
  add,
  addSharedOnce,
  contains,
  exclusiveOf,
  NO_RESOURCES,
  type Resources,
  sum,
  without,
} from "../../../allocator/index.ts";
import { backoffMs } from "../../../kernel/concurrency/backoff.ts";
import type { AgentId, FrameworkId, OfferId } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { allowsAgent, checkMaintenance } from "../../../placement/feasible.ts";
import type { Context } from "../../commands.ts";
import { accepted, type Decision } from "../../decide/decision.ts";
import type { Effect } from "../../effects.ts";
import { toAgent } from "../../event-kinds/receivers.ts";
import type { Event } from "../../events.ts";
import { after, frameworkOf, isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { imminentMaintenance, siteOf } from "../../placement/sites.ts";
import { assignPreemptions, backoffOf, coversScalars, isRun, regularDemands } from "../demand/demands.ts";
import { isEviction, killPolicyOf } from "../demand/terms.ts";
import {
  DISCONNECTED_HOLD_MS,
  HOLD_TIMEOUT_MS,
  PREEMPTION_BACKOFF_MS_MAX,
  PREEMPTION_BACKOFF_MS_MIN,
  STUCK_AGENTS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
  VICTIMS_PER_PASS_MAX,
} from "../limits.ts";
import type { Backoff, Demand, Outcome, Preemption } from "../model.ts";
import { keptForRestarts, withheldBy } from "../restarts/kept.ts";
import { Budgets } from "../shares/budgets.ts";
import { isOffered, isSilent } from "../shares/lending.ts";
import { type Remaining, remainingVictims } from "../shares/remaining.ts";
import { HoldOffers, unusedOn } from "./offers.ts";
import { keepsDisconnecting, recordUnused } from "./unused.ts";

export function decideAdvancePreemptions(state: ClusterState, context: Context): Decision {
  const pass = new AdvancePass(state, context);
  pass.run();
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
  /** The demand of each preemption that still has a waiting task, by id. */
  readonly #demanded: ReadonlyMap<number, Demand>;
  readonly #assigned: ReadonlyMap<Demand, readonly Preemption[]>;
  readonly #budgets = new Map<FrameworkId, Budgets>();

  constructor(state: ClusterState, context: Context) {
    this.#state = state;
    this.#context = context;
    this.#assigned = assignPreemptions(state.preemption);
    const assigned = [...this.#assigned].filter(
      // A gang that has grown would not start in the room that its victims leave.
      ([{ gang, count }, own]) => gang === undefined || own.length === count || own[0]?.phase !== "notice",
    );
    this.#demanded = new Map(assigned.flatMap(([demand, own]) => own.map(({ id }) => [id, demand])));
    this.offers = new HoldOffers(state, context.now, context.searches?.graceMs ?? 0);
  }

  run(): void {
    const all = [...this.#state.preemption.active.values()].map((preemption): Progress => {
      const remaining = remainingVictims(this.#state, preemption);
      return { preemption, remaining, outcome: preemption.outcome ?? this.#outcomeOf(preemption, remaining) };
    });
    const units = [...Map.groupBy(all, ({ preemption: { gang, id } }) => gang ?? id).values()];
    const unused = this.#checkRoom(all);
    for (const unit of units) this.#shareOutcome(unit);
    // A framework cannot use a grant while one of its agents is disconnected.
    const isCutOff = ({ preemption }: Progress) => !isConnected(this.#state.agents.get(preemption.agentId));
    const excused = new Set(units.filter((unit) => unit.some(isCutOff)).flat());
    for (const progress of all) this.#finish(progress, excused.has(progress));
    for (const progress of all) this.#shutDownExecutors(progress);
    // Others may have counted on the victims that were just spared, so the next pass checks them again.
    const spared = all.filter(({ preemption, outcome }) => outcome !== null && preemption.phase === "notice");
    const unsure = new Set(spared.flatMap(({ remaining }) => remaining.map(({ agentId }) => agentId)));
    const open = units
      .map((unit) => unit.filter(({ outcome }) => outcome === null))
      .filter((unit) => unit.length > 0 && !unit.some(({ preemption }) => unsure.has(preemption.agentId)));
    for (const unit of open) if (this.events.length < VICTIMS_PER_PASS_MAX) this.#killIfDue(unit);
    this.offers.offer(
      this.#holdFreed(open, unused).filter(({ id }) => this.#demanded.has(id)),
      this.#demanded,
    );
  }

  /** Returns the unused resources of the agents with preemptions. */
  #checkRoom(all: readonly Progress[]): Map<AgentId, Resources> {
    const dying = all.filter(({ preemption, outcome }) => outcome === null || preemption.phase !== "notice");
    const victims = Map.groupBy(
      dying.flatMap(({ remaining }) => remaining),
      ({ agentId }) => agentId,
    );
    const byAgent = new Map<AgentId, Resources>();
    const hasNotices = all.some(({ preemption }) => preemption.phase === "notice");
    const keptOn = withheldBy(hasNotices ? keptForRestarts(this.#state) : []);
    for (const [agentId, own] of Map.groupBy(all, ({ preemption }) => preemption.agentId)) {
      const unused = this.#state.agents.has(agentId) ? unusedOn(this.#state, agentId) : NO_RESOURCES;
      checkRoom(own, unused, victims.get(agentId) ?? [], keptOn(agentId));
      byAgent.set(agentId, unused);
    }
    return byAgent;
  }

  /** A gang that loses one hold gives up all. It spares its victims only if it needs none of them. */
  #shareOutcome(gang: readonly Progress[]): void {
    if (gang.some(({ outcome }) => outcome !== "unneeded"))
      for (const each of gang) if (each.outcome === "unneeded") each.outcome = null;
    const failed = gang.find(({ outcome }) => outcome !== null && outcome !== "launched")?.outcome;
    if (failed == null) return;
    for (const each of gang) {
      if (each.outcome !== null || (failed === "withdrawn" && this.#mayBeLaunching(each.preemption)))
        continue;
      each.outcome = failed === "stuck" ? "obsolete" : failed;
    }
  }

  /**
   * A framework that persists its launches first may withdraw a demand before its ACCEPT arrives. If the ACCEPT was lost
   * with the connection, it states the demand again only after reconciliation.
   */
  #mayBeLaunching(preemption: Preemption): boolean {
    const { grant, frameworkId, phase, deadline } = preemption;
    if (grant?.demandId == null) return false;
    const droppedAt = this.#state.preemption.statements.get(frameworkId)?.droppedAt ?? null;
    const wasInterrupted = droppedAt !== null && droppedAt >= deadline - HOLD_TIMEOUT_MS;
    const isAwaited = grant.hasVictims && phase === "holding" && deadline > this.#context.now;
    return isOffered(this.#state, preemption) || (wasInterrupted && isAwaited);
  }

  #outcomeOf(preemption: Preemption, remaining: readonly Remaining[]): Outcome | null {
    const { frameworkId, role, demandKey, phase } = preemption;
    if (!(this.#state.policy.preemption || isQueued(preemption)) || !this.#isAgentUsable(preemption))
      return "obsolete";
    if (demandKey === null && remaining.length === 0) return "reclaimed";
    if (phase !== "notice") return this.#outcomeAfterKill(preemption, remaining);
    const isWanted =
      demandKey === null ? isSilent(this.#state, frameworkId, role) : this.#demanded.has(preemption.id);
    if (!isWanted) return "withdrawn";
    if (!this.#isKillDue(preemption)) return null;
    return this.#isOutranked(preemption) || !remaining.every((each) => this.#keepsBudgets(each))
      ? "obsolete"
      : null;
  }

  /**
   * A framework gives an offer that names no demand to its most urgent task. If such a task has arrived during the notice,
   * the next pass decides again. Otherwise the grant would count as unused, against a demand that never got it.
   */
  #isOutranked({ id, frameworkId, role, agentId, held, deadline, victims }: Preemption): boolean {
    const { policy, preemption } = this.#state;
    const own = this.#demanded.get(id);
    if (own === undefined || isRun(own) || victims.length === 0) return false;
    return regularDemands(preemption.statements.get(frameworkId)).some(
      (other) =>
        other.priority > own.priority &&
        other.role === role &&
        (other.wait?.statedAt ?? 0) > deadline - policy.preemptionNoticeMs &&
        (this.#assigned.get(other)?.length ?? 0) < other.count &&
        allowsAgent(other, agentId) &&
        coversScalars(held, other.resources),
    );
  }

  #outcomeAfterKill(preemption: Preemption, remaining: readonly Remaining[]): Outcome | null {
    const { frameworkId, demandKey, phase, deadline, offer, gang } = preemption;
    const { now } = this.#context;
    const { isCurrent = true, droppedAt = null } = this.#state.preemption.statements.get(frameworkId) ?? {};
    const isAway = !isCurrent;
    const isWanted = this.#demanded.has(preemption.id) || this.#mayBeLaunching(preemption);
    if (demandKey !== null && !isAway && !isWanted) return "withdrawn";
    if (!isAway && keepsDisconnecting(preemption)) return "declined";
    if (deadline > now) return null;
    if (phase === "stopping") return gang !== undefined && remaining.length === 0 ? "obsolete" : "stuck";
    if (offer !== null) return "declined";
    if (droppedAt !== null && now - droppedAt < DISCONNECTED_HOLD_MS) return null;
    return isAway ? "withdrawn" : "obsolete";
  }

  /** A disconnected agent usually returns, so it retains the holds for which victims were killed. */
  #isAgentUsable({ id, agentId, phase, victims }: Preemption): boolean {
    const agent = this.#state.agents.get(agentId);
    if (agent === undefined) return false;
    const needs = this.#demanded.get(id) ?? {};
    const { closure, maintenance } = siteOf(this.#state, agent);
    if (
      phase === "notice" &&
      victims.length > 0 &&
      imminentMaintenance(this.#state, agent, this.#context.wall, needs)
    )
      return false;
    if (checkMaintenance(needs, maintenance, this.#context.wall) !== null) return false;
    return (
      closure === null ||
      (phase !== "notice" && closure.kind === "disconnected" && agent.connection.kind !== "unreachable")
    );
  }

  #keepsBudgets({ victim: { frameworkId, reason }, tasks }: Remaining): boolean {
    if (isEviction(reason)) return true;
    const budgets =
      this.#budgets.get(frameworkId) ?? new Budgets(this.#state, frameworkOf(this.#state, frameworkId));
    this.#budgets.set(frameworkId, budgets);
    return budgets.isKept(tasks.filter(({ kill }) => kill === null));
  }

  #finish({ preemption, remaining, outcome }: Progress, isExcused: boolean): void {
    if (outcome === null) return;
    const { id, phase, deadline, notices } = preemption;
    const awaitsVictims = phase === "stopping" && remaining.length > 0 && deadline > this.#context.now;
    if (outcome === "declined") this.offers.rescind(preemption);
    if (!awaitsVictims) {
      const backoff =
        outcome === "declined" || outcome === "stuck" ? this.#backoff(preemption, outcome) : null;
      const unanswered = notices.filter(({ isAccepted }) => !isAccepted);
      const unused = isExcused
        ? null
        : recordUnused(this.#state, this.#context, { ...preemption, outcome }, this.#demanded.get(id));
      this.events.push({
        kind: "PreemptionEnded",
        id,
        outcome,
        notices: unanswered,
        backoff,
        ...(unused && { unused }),
      });
    } else if (preemption.outcome === null) this.events.push({ kind: "PreemptionReleased", id, outcome });
  }

  /** Preemptions that fail during one backoff count as one failure. */
  #backoff(preemption: Preemption, outcome: Outcome): Backoff {
    const { frameworkId, role, name, agentId } = preemption;
    const { now } = this.#context;
    const last = backoffOf(this.#state.preemption.statements.get(frameworkId), preemption);
    const failures = last === undefined ? 1 : last.failures + Number(last.until <= now);
    const waitMs = backoffMs(failures - 1, PREEMPTION_BACKOFF_MS_MIN, PREEMPTION_BACKOFF_MS_MAX);
    const stuck = [...(last?.stuckAgentIds ?? []), ...(outcome === "stuck" ? [agentId] : [])];
    return { role, name, failures, until: after(now, waitMs), stuckAgentIds: stuck.slice(-STUCK_AGENTS_MAX) };
  }

  #isKillDue({ phase, deadline, notices }: Preemption): boolean {
    return (
      phase === "notice" && (deadline <= this.#context.now || notices.every(({ isAccepted }) => isAccepted))
    );
  }

  /** @param unit one preemption, or those for a gang */
  #killIfDue(unit: readonly Progress[]): void {
    if (!unit.every(({ preemption }) => this.#isKillDue(preemption))) return;
    const deadline = after(this.#context.now, VICTIM_STOP_TIMEOUT_MS);
    for (const { preemption, remaining } of unit) {
      this.events.push({
        kind: "PreemptionAdvanced",
        id: preemption.id,
        phase: "stopping",
        deadline,
        offer: null,
      });
      for (const task of remaining.flatMap(({ tasks }) => tasks)) {
        const { id: taskId, frameworkId, agentId, kill } = task;
        if (kill === null)
          this.events.push({
            kind: "TaskKillRequested",
            frameworkId,
            taskId,
            agentId,
            policy: killPolicyOf(task),
          });
      }
    }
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

  /** Returns the preemptions whose resources are free. @param rest the unused resources, which it reduces */
  #holdFreed(units: readonly (readonly Progress[])[], rest: Map<AgentId, Resources>): readonly Preemption[] {
    const restOn = (agentId: AgentId) => rest.get(agentId) ?? NO_RESOURCES;
    const take = ({ agentId, held }: Preemption) =>
      rest.set(agentId, without(restOn(agentId), exclusiveOf(held)));
    const ready = units
      .flatMap((unit) => unit.map(({ preemption }) => preemption))
      .filter(({ phase }) => phase === "holding");
    for (const preemption of ready) take(preemption);
    const deadline = after(this.#context.now, HOLD_TIMEOUT_MS);
    for (const unit of units) {
      if (unit.some(({ preemption, remaining }) => preemption.phase !== "stopping" || remaining.length > 0))
        continue;
      const preemptions = unit.map(({ preemption }) => preemption);
      const byAgent = [...Map.groupBy(preemptions, ({ agentId }) => agentId)];
      if (
        !byAgent.every(([agentId, own]) =>
          contains(restOn(agentId), own.map(({ held }) => held).reduce(addSharedOnce)),
        )
      )
        continue;
      for (const preemption of preemptions) {
        take(preemption);
        this.events.push({
          kind: "PreemptionAdvanced",
          id: preemption.id,
          phase: "holding",
          deadline,
          offer: null,
        });
        ready.push({ ...preemption, phase: "holding", deadline });
      }
    }
    return ready;
  }
}

/** The queue works without `--preemption`, as long as it kills only tasks that have to leave held resources. */
function isQueued({ grant, demandKey, victims }: Preemption): boolean {
  return (
    grant !== undefined &&
    demandKey !== null &&
    victims.every(({ reason }) => reason === null || isEviction(reason))
  );
}

/** Ends the preemptions of one agent whose task will not fit any more, or fits without victims. */
function checkRoom(
  all: readonly Progress[],
  unused: Resources,
  dying: readonly Remaining[],
  kept: Resources,
): void {
  let room = add(unused, exclusiveOf(sum(dying.map(({ resources }) => resources))));
  const open = all.filter(({ outcome }) => outcome === null);
  for (const progress of open) {
    const { held, offer } = progress.preemption;
    if (contains(room, held)) room = without(room, exclusiveOf(held));
    else progress.outcome = offer === null ? "obsolete" : "declined";
  }
  if (!contains(without(unused, kept), sum(open.map(({ preemption }) => preemption.held)))) return;
  for (const progress of open) {
    const { phase, demandKey, freesQuota } = progress.preemption;
    if (phase === "notice" && demandKey !== null && !freesQuota) progress.outcome = "unneeded";
  }
}
