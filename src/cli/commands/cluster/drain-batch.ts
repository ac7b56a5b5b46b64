// The first step of `tepui agents drain --wait`: batch tasks get time to finish on the deactivated agent.

import { setTimeout as sleep } from "node:timers/promises";
import { isBatchTask } from "../../../contract/batch-tasks.ts";
import type { Label } from "../../../contract/types.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { printNotice } from "../../output/terminal.ts";

const POLL_MS = 1_000;
const NAMES_SHOWN_MAX = 5;

/** The fields of the tasks in `/state` that a drain reads. */
export interface TasksState {
  readonly frameworks: readonly { readonly tasks: readonly TaskRow[] }[];
}

interface TaskRow {
  readonly slave_id: string;
  readonly name?: string;
  readonly state?: string;
  readonly labels?: readonly Label[];
}

/** The names of the agent's tasks that end by themselves. */
export function batchTasksOn(agentId: string, { frameworks }: TasksState): readonly string[] {
  return frameworks
    .flatMap(({ tasks }) => tasks)
    .filter((task) => task.slave_id === agentId && !isTerminal(task.state ?? ""))
    .filter(({ labels = [] }) => isBatchTask({ labels: { labels } }))
    .map(({ name = "" }) => name);
}

export function batchPlanLines(tasks: readonly string[], seconds: number): readonly string[] {
  if (tasks.length === 0) return [];
  return seconds > 0
    ? [`Would wait up to ${seconds} s for ${formatTasks(tasks)}.`]
    : [`Would stop ${formatTasks(tasks)}; --wait gives batch tasks time to finish.`];
}

/** A task whose time limit ends later gets the wait too, because most tasks end long before their limit. */
export async function waitForBatchTasks(
  fetchTasks: () => Promise<readonly string[]>,
  seconds: number,
): Promise<void> {
  const deadlineMs = performance.now() + seconds * 1_000;
  let tasks = await fetchTasks();
  if (tasks.length > 0 && seconds > 0)
    printNotice(
      `waiting up to ${seconds} s for ${formatTasks(tasks)}; if you interrupt this command, the agent stays deactivated`,
    );
  while (tasks.length > 0 && performance.now() < deadlineMs) {
    await sleep(POLL_MS);
    // A cluster's only master refuses connections while it restarts.
    tasks = await fetchTasks().catch((error: unknown) =>
      error instanceof AccessDeniedError ? Promise.reject(error) : tasks,
    );
  }
  if (tasks.length > 0) printNotice(`stopping ${formatTasks(tasks)}; the tasks of jobs are queued again`);
}

function formatTasks(tasks: readonly string[]): string {
  const names = [...new Set(tasks)].sort();
  const shown = names.slice(0, NAMES_SHOWN_MAX).join(", ") + (names.length > NAMES_SHOWN_MAX ? ", ..." : "");
  return `${tasks.length} batch ${tasks.length === 1 ? "task" : "tasks"} (${shown})`;
}
