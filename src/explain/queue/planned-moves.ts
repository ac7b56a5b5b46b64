// Predicts where the replacements of running tasks would start, with the search of the scheduling pass. Each move sees the
// room and the victims of the earlier ones.

import type { AgentId } from "../../kernel/ids.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { siteOf } from "../../state/placement/sites.ts";
import { PLANNED_MOVES_WORK_MAX } from "../../state/scheduling/limits.ts";
import { quotaUsedBy } from "../../state/scheduling/restarts/moves.ts";
import type { Claimant } from "../../state/scheduling/shares/claimant.ts";
import type { Waiting } from "../../state/scheduling/shares/waiting.ts";
import { taskCount } from "../../state/scheduling/victims/victims.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { agentReasons, type Work } from "./agent-reasons.ts";
import { QueueView } from "./queue-view.ts";
import { guaranteeReason, limitReason } from "./quota-reasons.ts";

export interface PlannedMove {
  readonly work: Work;
  /** The demand's name and priority. */
  readonly name: string;
  readonly priority: number;
  /** A task, or the tasks of a task group. */
  readonly outgoing: readonly [Task, ...Task[]];
  /** The agents of the workload's other tasks. */
  readonly replicas: readonly AgentId[];
  /** The check before the stop counts on preemption only within a guarantee. */
  readonly stopsFirst: boolean;
}

export type MoveForecast =
  { readonly agentId: AgentId; readonly victims: number } | { readonly obstacle: string };

export class MovePlanner {
  readonly #state: ClusterState;
  readonly #view: QueueView;
  #work = 0;

  /** @param state may be filtered */
  constructor(state: ClusterState) {
    this.#state = state;
    this.#view = new QueueView(unfilteredState(state), state.time);
  }

  get isExhausted(): boolean {
    return this.#work >= PLANNED_MOVES_WORK_MAX;
  }

  place(move: PlannedMove): MoveForecast {
    const { shares, holds } = this.#view;
    const waiting = this.#waitingOf(move);
    const search = this.#view.searchFor(waiting);
    search.restrict(holds.accessOf(waiting).withheld);
    const [chosen] = search.placeInUnused(1);
    const mayPreempt = !move.stopsFirst || search.claimant.rights.isGuaranteed;
    const [plan] = chosen || !mayPreempt ? [chosen] : search.placeWithVictims(1, 0, PLANNED_MOVES_WORK_MAX);
    this.#work += search.work + this.#state.agents.size;
    if (plan === undefined) return { obstacle: this.#obstacleOf(move, search.claimant) };
    const freed = quotaUsedBy(shares.ledger.state, move.outgoing);
    shares.ledger.charge(move.outgoing[0].role, freed, -1, false);
    shares.pin(move.outgoing[0].role, freed, -1);
    return { agentId: plan.agentId, victims: taskCount(plan) };
  }

  #waitingOf({ work: { needs, check }, name, priority, outgoing, replicas }: PlannedMove): Waiting {
    const { state } = this.#view.shares.ledger;
    const [{ frameworkId, id }] = outgoing;
    const excludedAgentIds = [...state.agents.values()].flatMap((agent) =>
      check?.(siteOf(state, agent, needs.role, frameworkId)) ? agent.id : [],
    );
    const preemptible = this.#view.shares.ledger.budgetsOf(frameworkId).allows(outgoing);
    const waiting = this.#view.waitingOf(frameworkId, {
      ...needs,
      excludedAgentIds,
      name,
      priority,
      preemptible,
      count: 1,
      replicas: { group: id, agentIds: replicas },
    });
    return {
      ...waiting,
      mayPreempt: state.policy.preemption,
      credit: quotaUsedBy(state, outgoing),
    };
  }

  #obstacleOf({ work }: PlannedMove, claimant: Claimant): string {
    const { state } = claimant.ledger;
    const isAtLimit = claimant.debts.some(({ cause }) => cause === "limit");
    const reason =
      (isAtLimit ? limitReason(state, work) : agentReasons(state, work)[0]) ??
      guaranteeReason(this.#state, claimant);
    if (reason?.kind === "no-agents") return "the cluster has no other agent";
    return reason?.cause ?? "the free resources go to the other moves, or are held for waiting work";
  }
}
