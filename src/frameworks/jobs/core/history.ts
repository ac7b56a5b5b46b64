// Decides which finished runs leave a job's history, and which give way in a crowded store.
import { isRunId } from "../../../kernel/built-in/task-ids.ts";
import { removalCause } from "../../../kernel/retention/removal.ts";
import {
  FINISHED_RUNS_MAX,
  FINISHED_SUBMISSION_MS_MAX,
  FINISHED_SUBMISSIONS_MAX,
  FULL_STORE_RESULT_MS_MIN,
  HISTORY_CHECK_MS,
  LARGE_JOB_RUNS,
  RESULT_MS_MIN,
} from "./limits.ts";
import type { JobsState, Run } from "./model.ts";
import type { Step } from "./step.ts";
import { namespaceOfJob } from "./store-room.ts";
import { endOf, expiredSubmissions } from "./submissions/retention.ts";

const DAY_MS = 86_400_000;

/** The job's successful runs and its other finished runs, each in the order of their ends. */
function historiesOf({ runs, runsByJob }: JobsState, jobId: string): readonly (readonly Run[])[] {
  const finished = [...(runsByJob.get(jobId) ?? [])]
    .flatMap((id) => runs.get(id)?.run ?? [])
    .filter(({ end }) => end !== undefined)
    .sort((a, b) => endOf(a) - endOf(b));
  const hasSucceeded = ({ end }: Run) => end?.outcome === "succeeded";
  return [finished.filter(hasSucceeded), finished.filter((run) => !hasSucceeded(run))];
}

/**
 * Only requested runs have a minimum age, because a user holds their ids, and a full store can refuse further ones.
 * @param finished the run that has just finished. While the store is full, it replaces an older one.
 */
export function surplusRuns({ state, room, nowMs }: Step, jobId: string, finished?: Run): readonly string[] {
  const isLarge = (state.runsByJob.get(jobId)?.size ?? 0) > LARGE_JOB_RUNS;
  if (isLarge && finished?.cause.kind === "request" && !room.isFull(jobId)) return [];
  return historiesOf(state, jobId).flatMap((history) => {
    let needsRoom = finished !== undefined && history.includes(finished) && room.isFull(jobId);
    const rule = { countMax: FINISHED_RUNS_MAX, needsRoom: () => needsRoom };
    const requested = { ...rule, ageMsMin: RESULT_MS_MIN };
    const surplus: string[] = [];
    for (const [at, run] of history.filter((each) => each !== finished).entries()) {
      const own = run.cause.kind === "request" ? requested : rule;
      if (removalCause(own, nowMs - endOf(run), history.length - at) === undefined) continue;
      surplus.push(run.id);
      needsRoom = false;
    }
    return surplus;
  });
}

/** The runs whose time has come. Cheap enough for every timer. */
export function expiredRuns(step: Step): readonly string[] {
  const { state, nowMs } = step;
  const submissions = expiredSubmissions(state, nowMs);
  if (nowMs < (state.nextHistoryCheckMs ?? nowMs)) return submissions;
  state.nextHistoryCheckMs = nowMs + HISTORY_CHECK_MS;
  const large = [...state.runsByJob].filter(([, ids]) => ids.size > FINISHED_RUNS_MAX);
  return [...submissions, ...large.flatMap(([jobId]) => surplusRuns(step, jobId))];
}

/** The runs that give way in a crowded store. A job's latest success and failure stay, because they tell its status. */
export function removableRuns(
  state: JobsState,
  isCrowded: (namespace: string) => boolean,
  nowMs: number,
): readonly { readonly id: string; readonly ageMs: number }[] {
  const ofJobs = [...state.runsByJob.keys()]
    .filter((jobId) => isCrowded(namespaceOfJob(jobId)))
    .flatMap((jobId) => historiesOf(state, jobId).flatMap((history) => history.slice(0, -1)));
  const submissions = [...state.finishedSubmissions.values()]
    .flatMap((ids) => [...ids].flatMap((id) => state.runs.get(id)?.run ?? []))
    .filter(({ jobId }) => isCrowded(namespaceOfJob(jobId)));
  return [...ofJobs, ...submissions]
    .map((run) => ({ id: run.id, ageMs: nowMs - endOf(run) }))
    .filter(({ ageMs }) => ageMs >= FULL_STORE_RESULT_MS_MIN);
}

/** A removed run leaves no record, which would grow as the history did. Undefined if the text is not a run's id. */
export function removedRunReason(id: string): string | undefined {
  if (!isRunId(id)) return undefined;
  return (
    "it has finished and was removed, or the id is wrong. The history keeps " +
    `each user's last ${FINISHED_SUBMISSIONS_MAX} submissions for ${FINISHED_SUBMISSION_MS_MAX / DAY_MS} days ` +
    `and each job's last ${FINISHED_RUNS_MAX} runs, or fewer if it is full`
  );
}
