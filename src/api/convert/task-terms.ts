// Reads what a task declares to the queue: its demand, its gang, its time limit and its lost work.
import {
  DEMAND_LABEL,
  GANG_LABEL,
  LOST_SECONDS_LABEL,
  PREEMPTIBLE_LABEL,
} from "../../contract/queue-labels.ts";
import type { DurationInfo, TaskInfo } from "../../contract/types.ts";
import { DEMAND_NAME_CHARACTERS_MAX } from "../../state/scheduling/limits.ts";
import type { TaskTerms } from "../../state/scheduling/queue-model.ts";

const NS_PER_MS = 1_000_000;

/** Runs for every launch, so it allocates nothing for a task that declares nothing. */
export function termsOf(info: TaskInfo): { readonly terms: TaskTerms } | undefined {
  const demandId = labelOf(info, DEMAND_LABEL);
  const gang = labelOf(info, GANG_LABEL);
  const limit = info.max_completion_time;
  const grace = info.kill_policy?.grace_period;
  const lost = labelOf(info, LOST_SECONDS_LABEL);
  if ((demandId ?? gang ?? limit ?? grace ?? lost) === undefined) return undefined;
  const graceMs = grace === undefined ? 0 : durationMs(grace);
  return {
    terms: {
      ...(demandId !== undefined && { demandId }),
      ...(gang !== undefined && { gang }),
      // The agent gives a task its grace period after the limit.
      ...(limit !== undefined && { timeLimitMs: durationMs(limit) + graceMs }),
      ...(grace !== undefined && { graceMs }),
      ...(labelOf(info, PREEMPTIBLE_LABEL)?.trim().toLowerCase() === "true" && { isPreemptible: true }),
      ...(lost !== undefined && /^\d{1,9}$/.test(lost.trim()) && { lostMs: Number(lost) * 1_000 }),
    },
  };
}

/** Rounds up, and reads a negative duration as 0. */
export function durationMs({ nanoseconds }: DurationInfo): number {
  return Math.max(0, Math.ceil(Number(nanoseconds) / NS_PER_MS));
}

function labelOf({ labels }: TaskInfo, name: string): string | undefined {
  return (
    labels?.labels?.findLast(({ key }) => key === name)?.value?.slice(0, DEMAND_NAME_CHARACTERS_MAX) ||
    undefined
  );
}
