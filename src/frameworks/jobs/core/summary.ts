// Counts the tasks of a run and names the failed ones, for the API and the web UI.

import type { TaskExit } from "../../../kernel/declarations/launch-failure.ts";
import { FAILURES_LISTED_MAX } from "./limits.ts";
import type { Task } from "./model.ts";

/** They add up to the run's `instances`. */
export interface TaskCounts {
  readonly waiting: number;
  readonly running: number;
  readonly succeeded: number;
  readonly failed: number;
  /** Killed or never launched, because the run ended early. */
  readonly stopped: number;
}

export function summarizeTasks<Each extends Pick<Task, "index" | "phase">>(
  { work, end }: { readonly work: { readonly instances: number }; readonly end?: object },
  tasks: Iterable<Each>,
) {
  const failed: Each[] = [];
  let [running, succeeded, stopped] = [0, 0, 0];
  for (const task of tasks) {
    if (task.phase === "live") running++;
    else if (task.phase === "succeeded") succeeded++;
    else if (task.phase === "stopped") stopped++;
    else if (task.phase === "failed") failed.push(task);
  }
  failed.sort((a, b) => a.index - b.index);
  const waiting = work.instances - running - succeeded - stopped - failed.length;
  const counts: TaskCounts = {
    waiting: end === undefined ? waiting : 0,
    running,
    succeeded,
    failed: failed.length,
    stopped: end === undefined ? stopped : stopped + waiting,
  };
  const failedIndices = formatIndices(failed.map(({ index }) => index));
  return { counts, failedIndices, failures: failed.slice(0, FAILURES_LISTED_MAX) };
}

/**
 * The state of a run that has not ended.
 * @param hasStarted whether any of its tasks has got past its launch
 */
export function activeRunState({ running }: TaskCounts, isHeld: boolean, hasStarted: boolean): string {
  if (running === 0) return isHeld ? "held" : "waiting";
  return hasStarted ? "running" : "starting";
}

/** The highest peak memory of a run's tasks. A finished run also has the exit code of the first task with its outcome. */
export function exitOfRun(
  { end }: { readonly end?: { readonly outcome: string } },
  tasks: readonly Pick<Task, "phase" | "endedAt" | keyof TaskExit>[],
): TaskExit {
  // The failure of a gang's task makes its peers fail later.
  const [first] = tasks
    .filter(({ phase }) => phase === end?.outcome)
    .sort((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0));
  const peakMemoryBytes = tasks.reduce((peak, task) => Math.max(peak, task.peakMemoryBytes ?? 0), 0);
  return {
    ...(first?.exitCode !== undefined && { exitCode: first.exitCode }),
    ...(peakMemoryBytes > 0 && { peakMemoryBytes }),
  };
}

/** Formats ascending numbers as `3,17,20-25`. */
function formatIndices(indices: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const index of indices) {
    const range = ranges.at(-1);
    if (range !== undefined && range[1] === index - 1) range[1] = index;
    else ranges.push([index, index]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(",");
}
