// Records which tasks really ran: each task appends `<task id> <pid>` to its own file. Tests compare this ledger with
// the status updates that the framework received.
import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Framework, hasEnded, type TaskStatus } from "../../src/frameworks/sdk/index.ts";

/** Returns a shell command that records the task's run in the ledger. */
export function recordRun(dir: string): string {
  return `echo "$MESOS_TASK_ID $$" >> '${dir}'/"$MESOS_TASK_ID"`;
}

export interface LedgerLine {
  readonly taskId: string;
  readonly pid: number;
}

/** Lines by task id. */
export async function readLedger(dir: string): Promise<ReadonlyMap<string, readonly LedgerLine[]>> {
  await mkdir(dir, { recursive: true });
  const names = await readdir(dir);
  const files = names.map(async (name) => [name, linesOf(await readFile(join(dir, name), "utf8"))] as const);
  return new Map(await Promise.all(files));
}

function linesOf(text: string): LedgerLine[] {
  const lines = text.split("\n").filter((line) => line !== "");
  return lines.map((line) => {
    const [taskId = "", pid = ""] = line.split(" ");
    return { taskId, pid: Number(pid) };
  });
}

/** Collects a framework's status updates from now on, by task, in order of arrival. */
export function collectStatuses(framework: Framework): ReadonlyMap<string, readonly TaskStatus[]> {
  const statuses = new Map<string, TaskStatus[]>();
  framework.on("update", (status) => {
    const id = status.task_id.value;
    statuses.set(id, [...(statuses.get(id) ?? []), status]);
  });
  return statuses;
}

/**
 * The distinct terminal states among a task's status updates. A task must have exactly one. The master forgets a task
 * whose end is acknowledged, so a reconciliation that was under way then reports it as unknown. That is not another end.
 */
export function terminalStates(statuses: readonly TaskStatus[]): readonly string[] {
  const isForgotten = ({ state, reason }: TaskStatus, index: number) =>
    index > 0 && state === "TASK_UNKNOWN" && reason === "REASON_RECONCILIATION";
  const ends = statuses.filter(hasEnded).filter((status, index) => !isForgotten(status, index));
  return [...new Set(ends.map(({ state }) => state))];
}

/** Whether a non-terminal status follows a terminal one. */
export function leavesTerminalState(statuses: readonly TaskStatus[]): boolean {
  const first = statuses.findIndex(hasEnded);
  return first >= 0 && statuses.slice(first).some((status) => !hasEnded(status));
}
