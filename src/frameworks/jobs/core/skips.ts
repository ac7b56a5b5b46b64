// Records the runs and retries that a job does not start. The records are part of the job's progress, so a schedule's
// checkpoint is persisted with the runs that it has skipped.

import {
  isSkipDue,
  type Skip,
  type SkipReason,
  skipAt,
  withSkip,
} from "../../../kernel/declarations/skips.ts";
import type { Schedule } from "../definitions/types.ts";
import { MISSED_RUNS_COUNTED_MAX } from "./limits.ts";
import type { Run } from "./model.ts";
import { type Step, saveProgress } from "./step.ts";

export function recordSkip(step: Step, jobId: string, skip: Skip): void {
  const job = step.state.jobs.get(jobId);
  if (job !== undefined && isSkipDue(job.progress.skips, skip))
    saveProgress(step, job, { skips: withSkip(job.progress.skips, skip) });
}

/** A submission has no progress, and must not write to that of a job with its name. */
export function recordRunSkip(step: Step, { jobId, isSubmission }: Run, skip: Skip): void {
  if (!isSubmission) recordSkip(step, jobId, skip);
}

/** Records the schedule's occurrences in the range (`afterMs`, `untilMs`], if there are any. */
export function recordMissedRuns(
  step: Step,
  jobId: string,
  schedule: Schedule,
  reason: SkipReason,
  [afterMs, untilMs]: readonly [number, number],
): void {
  if (!schedule.enabled || untilMs <= afterMs) return;
  const { calendar } = step.ports;
  const nextAfter = (ms: number) => calendar.next(schedule, ms) ?? Number.POSITIVE_INFINITY;
  const firstAt = nextAfter(afterMs);
  let [count, at] = [0, firstAt];
  for (; at <= untilMs && count < MISSED_RUNS_COUNTED_MAX; at = nextAfter(at)) count++;
  if (count === 0) return;
  const last = skipAt(calendar.last(schedule, afterMs, untilMs) ?? firstAt, reason, schedule.id);
  recordSkip(step, jobId, { ...last, count, firstAt, ...(at <= untilMs && { hasMore: true }) });
}
