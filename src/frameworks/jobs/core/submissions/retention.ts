// Decides for how long finished submissions are kept. Each owner has a separate history, so that a colleague's workflow
// does not displace it.
import { removalCause } from "../../../../kernel/retention/removal.ts";
import { toSteady } from "../../../runtime/steady-time.ts";
import { FINISHED_SUBMISSION_MS_MAX, FINISHED_SUBMISSIONS_MAX, RESULT_MS_MIN } from "../limits.ts";
import type { JobsState, Run } from "../model.ts";

const RULE = {
  ageMsMin: RESULT_MS_MIN,
  ageMsMax: FINISHED_SUBMISSION_MS_MAX,
  countMax: FINISHED_SUBMISSIONS_MAX,
};

export function addToHistory({ finishedSubmissions }: JobsState, { id, createdBy }: Run): void {
  finishedSubmissions.set(createdBy, (finishedSubmissions.get(createdBy) ?? new Set<string>()).add(id));
}

export function removeFromHistory({ finishedSubmissions }: JobsState, { id, createdBy }: Run): void {
  const ids = finishedSubmissions.get(createdBy);
  ids?.delete(id);
  if (ids?.size === 0) finishedSubmissions.delete(createdBy);
}

export function restoreHistory(state: JobsState, runs: readonly Run[]): void {
  const finished = runs.filter(({ isSubmission, end }) => isSubmission && end !== undefined);
  for (const run of finished.sort((a, b) => endOf(a) - endOf(b))) addToHistory(state, run);
}

export function expiredSubmissions(
  { finishedSubmissions, runs }: JobsState,
  nowMs: number,
): readonly string[] {
  const expired: string[] = [];
  for (const ids of finishedSubmissions.values()) {
    let count = ids.size;
    for (const id of ids) {
      const run = runs.get(id)?.run;
      if (run === undefined || removalCause(RULE, nowMs - endOf(run), count--) === undefined) break;
      expired.push(id);
    }
  }
  return expired;
}

/** In steady time. */
export function endOf(run: Run): number {
  return toSteady(run, run.end?.at ?? run.createdAt);
}
