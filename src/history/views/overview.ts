// The cluster overview: leader, agent and task counts, and resource totals.
import type { ClusterState } from "../../state/model.ts";
import { type Amounts, amountsOf, sumOf } from "./amounts.ts";
import { heldByAgent } from "./held.ts";
import { isWaitingForOffers } from "./queue/pending.ts";
import { clusterUsage } from "./usage.ts";

/** Limits the list of frameworks that are waiting for offers. */
const WAITING_LISTED_MAX = 20;

/** The part of the overview that takes a pass over all agents and tasks. */
export interface Totals {
  readonly agents: Readonly<Record<"connected" | "disconnected" | "unreachable", number>>;
  /** By state. */
  readonly tasks: Readonly<Record<string, number>>;
  readonly total: Omit<Amounts, "disk">;
}

export function overview(state: ClusterState) {
  return overviewFrom(state, countTotals(state));
}

export function countTotals(state: ClusterState): Totals {
  const agents = { connected: 0, disconnected: 0, unreachable: 0 };
  const total = { cpus: 0, mem: 0, gpus: 0 };
  for (const { connection, spec } of state.agents.values()) {
    agents[connection.kind] += 1;
    if (connection.kind === "unreachable") continue;
    const capacity = amountsOf(spec.resources);
    for (const name of ["cpus", "mem", "gpus"] as const) total[name] += capacity[name];
  }
  const tasks: Record<string, number> = {};
  for (const framework of state.frameworks.values())
    for (const all of [framework.tasks, framework.unreachableTasks])
      for (const { state: name } of all.values()) tasks[name] = (tasks[name] ?? 0) + 1;
  return { agents, tasks, total };
}

export function overviewFrom(state: ClusterState, { agents, tasks, total }: Totals) {
  return {
    clusterId: state.clusterId,
    leader: state.leader === null ? null : { id: state.leader.memberId, term: state.leader.term },
    agents,
    frameworks: state.frameworks.size,
    tasks,
    total,
    used: clusterUsage(state),
    held: sumOf(heldByAgent(state).values()),
    waiting: [...state.frameworks.values()]
      .filter(isWaitingForOffers)
      .slice(0, WAITING_LISTED_MAX)
      .map(({ id, spec }) => ({ id, name: spec.name })),
    offered: sumOf([...state.offers.values()].map(({ resources }) => resources)),
  };
}
