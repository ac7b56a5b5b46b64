// Repeats tasks within their run, so that the run's counts stay complete and its dependents get the same run id.

import { err, ok, type Result } from "../../../kernel/result.ts";
import { NO_DEADLINE } from "./launch-deadline.ts";
import type { Run, Task } from "./model.ts";
import { digestAfterRetry } from "./pins/image-digest.ts";
import { withSecretVersions } from "./pins/secret-versions.ts";
import type { JobRejection, Retry } from "./ports.ts";
import { finishRunIfDone, refreshWaiting } from "./runs.ts";
import { type Step, saveRun, saveTask } from "./step.ts";
import { checkPredecessors, watchPredecessors } from "./submissions/predecessors.ts";
import { removeFromHistory } from "./submissions/retention.ts";

/** @param idBase of the latest restore, which may have lost attempts of an earlier retry; 0 without one */
export function retryRun(
  step: Step,
  runId: string,
  { work, all }: Retry,
  idBase: number,
): Result<Run, JobRejection> {
  const runState = step.state.runs.get(runId);
  if (runState === undefined || !(runState.run.isSubmission || step.state.jobs.has(runState.run.jobId)))
    return err({ kind: "run-not-found" });
  const { end, stopping, replaces: _, kill: _kill, imageDigest: _digest, ...run } = runState.run;
  if (end === undefined && (stopping !== undefined || all))
    return err({ kind: "cannot-retry", reason: `run ${runId} has not finished` });
  const hasFailures = end === undefined ? runState.failed > 0 : end.outcome !== "succeeded";
  if (!all && !hasFailures) return err({ kind: "cannot-retry", reason: `run ${runId} has no failed tasks` });
  const rejection = checkPredecessors(step.state, run.after ?? []);
  if (rejection !== null) return err(rejection);
  // The tasks come first, because a crash between two transactions must not leave an active run with nothing to do.
  for (const task of [...runState.tasks.values()]) {
    if (task.phase === "live" || (task.phase === "succeeded" && !all && work.gang !== true)) continue;
    if (task.phase !== "waiting" || end !== undefined) saveTask(step, runState, waitingAgain(task));
  }
  const pin = digestAfterRetry(runState, work);
  // So that a retry runs a fix, it takes the secrets that a new run would get.
  const job = run.isSubmission ? undefined : step.state.jobs.get(run.jobId);
  const pinned = withSecretVersions(step, work, job?.definition.run.secretVersions ?? {});
  saveRun(step, runState, {
    ...run,
    ...pin,
    work: pinned,
    launchBy: NO_DEADLINE,
    ...(idBase > 0 && { idBase }),
  });
  removeFromHistory(step.state, run);
  watchPredecessors(step.state, run, step.nowMs);
  refreshWaiting(step, runState);
  // A run may have been stopped just as its last task succeeded.
  finishRunIfDone(step, runState);
  return ok(runState.run);
}

function waitingAgain({ retryAt: _, ...task }: Task): Task {
  return { ...task, phase: "waiting", failures: 0, lost: 0 };
}
