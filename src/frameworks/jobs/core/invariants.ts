// The invariants of the jobs core. They relate its counters and indexes to its records, so a recovery always restores them.
import { assert } from "../../../kernel/assert.ts";
import type { JobsState, RunState } from "./model.ts";

/** @returns the number of records */
export function checkInvariants({ runs, runsByJob, waiting }: JobsState): number {
  let records = runs.size;
  for (const [id, runState] of runs) {
    const { jobId, isSubmission } = runState.run;
    assert(isSubmission || runsByJob.get(jobId)?.has(id) === true, "a job lacks its run", { id });
    checkCounters(runState);
    records += runState.tasks.size;
  }
  for (const id of waiting)
    assert(runs.has(id) && runs.get(id)?.run.end === undefined, "a finished run waits for offers", { id });
  return records;
}

function checkCounters({ run: { id }, tasks, ready, live, finished, failed }: RunState): void {
  const counts = { live: 0, waiting: 0, succeeded: 0, failed: 0, stopped: 0 };
  for (const { phase } of tasks.values()) counts[phase]++;
  const ended = counts.succeeded + counts.failed + counts.stopped;
  assert(
    live === counts.live && finished === ended && failed === counts.failed,
    "a run miscounts its tasks",
    { id },
  );
  for (const index of ready)
    assert(tasks.get(index)?.phase === "waiting", "a launched task is ready to launch", { id, index });
}
