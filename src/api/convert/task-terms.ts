// Reads what a task declares to the queue: its demand, its gang and its time limit.
import { DEMAND_LABEL, GANG_LABEL } from "../../contract/queue-labels.ts";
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
  if ((demandId ?? gang ?? limit ?? grace) === undefined) return undefined;
  const graceMs = grace === undefined ? 0 : durationMs(grace);
  return {
    terms: {
      ...(demandId !== undefined && { demandId }),
      ...(gang !== undefined && { gang }),
      // The agent gives a task its grace period after the limit.
      ...(limit !== undefined && { timeLimitMs: durationMs(limit) + graceMs }),
      ...(grace !== undefined && { graceMs }),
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
