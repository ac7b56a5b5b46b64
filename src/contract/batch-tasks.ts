// Which tasks end by themselves, and which time limit they ask for.
import { parseWorkload, WORKLOAD_LABEL } from "../kernel/declarations/workload.ts";
import { durationMs } from "./durations.ts";
import { labelTextsOf, readLabel } from "./labels.ts";
import type { TaskInfo } from "./types.ts";

/** For containers and Swarm's jobs, whose definitions have no field for a time limit. */
export const TIME_LIMIT_LABEL = "TEPUI_TIME_LIMIT_SECONDS";

/** Swarm's jobs are services with a concurrency. */
export function isBatchTask(task: Pick<TaskInfo, "labels">): boolean {
  const texts = labelTextsOf(task);
  const isJob = parseWorkload(texts[WORKLOAD_LABEL] ?? "")?.kind === "job";
  return readLabel(texts, "TEPUI_BATCH") ?? (isJob || readLabel(texts, "TEPUI_CONCURRENCY") !== undefined);
}

/** In seconds. */
export function askedTimeLimit(task: Pick<TaskInfo, "labels" | "max_completion_time">): number | undefined {
  if (task.max_completion_time !== undefined) return durationMs(task.max_completion_time, 0) / 1_000;
  const hasLabel = task.labels?.labels?.some(({ key }) => key === TIME_LIMIT_LABEL);
  return (hasLabel && readLabel(labelTextsOf(task), TIME_LIMIT_LABEL)) || undefined;
}
