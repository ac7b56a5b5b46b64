// Decides for how long finished submissions are kept. Each owner has a separate history, so that a colleague's workflow
// does not displace it.
import { toSteady } from "../../../runtime/steady-time.ts";
import { FINISHED_SUBMISSION_MS_MAX, FINISHED_SUBMISSIONS_MAX } from "../limits.ts";
import type { JobsState, Run } from "../model.ts";

/** @returns the ids of the owner's submissions that no longer fit */
export function addToHistory({ finishedSubmissions }: JobsState, { id, createdBy }: Run): readonly string[] {
  const ids = finishedSubmissions.get(createdBy) ?? new Set();
  finishedSubmissions.set(createdBy, ids.add(id));
  return ids.size > FINISHED_SUBMISSIONS_MAX ? [...ids].slice(0, -FINISHED_SUBMISSIONS_MAX) : [];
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
  for (const ids of finishedSubmissions.values())
    for (const id of ids) {
      const run = runs.get(id)?.run;
      if (run === undefined || nowMs < endOf(run) + FINISHED_SUBMISSION_MS_MAX) break;
      expired.push(id);
    }
  return expired;
}

function endOf(run: Run): number {
  return toSteady(run, run.end?.at ?? run.createdAt);
}
