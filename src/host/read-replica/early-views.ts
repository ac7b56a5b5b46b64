// The two views that the web UI's first page needs, for the seconds in which the read replica loads its state. The leader
// serves them from its running counts and from the history cache.
import type { HistoryResponse } from "../../api/types.ts";
import { type HistoryRequest, overviewFrom, type Totals } from "../../history/index.ts";
import type { ClusterCounts } from "../../master/metrics/cluster-counts.ts";
import type { Scalar } from "../../master/metrics/scalar-sums.ts";
import type { Master } from "../../master/types.ts";
import type { ClusterState } from "../../state/model.ts";
import { loadHistoryStart } from "./history-start.ts";

/** Null if only the replica can respond. The counts cover the whole cluster, so a restricted reader gets none. */
export async function earlyView(
  master: Master,
  dataDirectory: string,
  { path, query, reader }: HistoryRequest,
): Promise<HistoryResponse | null> {
  const isPlain = reader === undefined && Object.keys(query).length === 0;
  if (!isPlain || (path !== "overview" && path !== "span") || !master.status().ready) return null;
  const view = path === "span" ? await span(master, dataDirectory) : overview(master);
  return view !== null && (await master.confirmRead()) ? { status: 200, body: JSON.stringify(view) } : null;
}

function overview(master: Master): object {
  const state = master.state();
  const position = { index: master.status().commitIndex, time: state.wall, live: true };
  return { ...position, ...overviewFrom(state, totalsOf(state, master.counts())) };
}

export function totalsOf({ frameworks }: ClusterState, { agents, tasks }: ClusterCounts): Totals {
  const { active, deactivated, disconnected, unreachable } = agents.kinds;
  const totalOf = (name: Scalar) => agents.totals.nonRevocable[name] / 1_000;
  const byState = { ...tasks.live };
  // The counts do not tell TASK_UNREACHABLE from TASK_LOST.
  for (const { unreachableTasks } of frameworks.values())
    for (const { state } of unreachableTasks.values()) byState[state] = (byState[state] ?? 0) + 1;
  return {
    agents: { connected: active + deactivated, disconnected, unreachable },
    tasks: Object.fromEntries(Object.entries(byState).filter(([, count]) => count > 0)),
    total: { cpus: totalOf("cpus"), mem: totalOf("mem"), gpus: totalOf("gpus") },
  };
}

async function span(master: Master, dataDirectory: string): Promise<object | null> {
  const oldest = await loadHistoryStart(dataDirectory);
  if (oldest === null) return null;
  return {
    first: { index: oldest.first, time: oldest.wallMin },
    last: { index: master.status().commitIndex, time: master.state().wall },
  };
}
