// Lists the tasks at a log position, in the same form as those of the running cluster.
import { pushAll } from "../../kernel/lists.ts";
import type { HistoryClient } from "./history.ts";
import { type ClusterTask, type LegacyTask, tasksFromState } from "./tasks.ts";

interface Row {
  readonly framework: ClusterTask["framework"];
  readonly agent: Readonly<Record<"id" | "hostname" | "pid", string>> | null;
  readonly task: LegacyTask;
}

/** The masters reduce it to their own limit. */
const PAGE_ROWS = 1_000_000;

export async function fetchPastTasks(
  history: HistoryClient,
  namespace?: string,
): Promise<readonly ClusterTask[]> {
  const rows = await fetchRows(history);
  const frameworks = rows.map(({ framework, task }) => ({
    ...framework,
    tasks: [task],
    unreachable_tasks: [],
    completed_tasks: [],
  }));
  const slaves = rows.flatMap(({ agent }) => agent ?? []);
  return tasksFromState({ slaves, frameworks, completed_frameworks: [] }, namespace);
}

async function fetchRows(history: HistoryClient): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (let samePosition = {}; ;) {
    const query = { ...samePosition, offset: `${rows.length}`, limit: `${PAGE_ROWS}` };
    const page = await history.get("task-statuses", query);
    pushAll(rows, page.rows as readonly object[] as readonly Row[]);
    if (page.rows.length === 0 || rows.length >= page.total) return rows;
    samePosition = { at: `${page.index}` };
  }
}
