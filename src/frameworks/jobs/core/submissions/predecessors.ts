// A submission starts after its predecessors, the runs in its `after`, have succeeded. It fails if one of them does not.
import { removedRunReason } from "../history.ts";
import type { JobsState, JobsView, Run, RunState } from "../model.ts";
import type { JobRejection } from "../ports.ts";
import { dropSucceededPredecessors, stopRun } from "../runs.ts";
import { type Step, setAlarm } from "../step.ts";

export function checkPredecessors(state: JobsView, after: readonly string[]): JobRejection | null {
  const obstacle = findObstacle(state, after);
  return obstacle === undefined ? null : { kind: "conflict", reason: `cannot start after ${obstacle}` };
}

function findObstacle({ runs }: JobsView, after: readonly string[]): string | undefined {
  for (const id of after) {
    const run = runs.get(id)?.run;
    if (run === undefined)
      return [`run ${id}, which does not exist`, removedRunReason(id) ?? []].flat().join(": ");
    if (run.end?.outcome === "failed") return `run ${id}, which failed`;
    if (run.end?.outcome === "stopped") return `run ${id}, which was stopped`;
  }
  return undefined;
}

/** The alarm covers a predecessor that finished just before a crash, or before a retry of the submission. */
export function watchPredecessors(state: JobsState, run: Run, nowMs: number): void {
  if (run.after === undefined || run.end !== undefined) return;
  for (const id of run.after) state.successors.set(id, (state.successors.get(id) ?? new Set()).add(run.id));
  setAlarm(state, { at: nowMs, kind: "predecessors", runId: run.id });
}

export function reviewPredecessors(step: Step, runState: RunState): void {
  const { state, ports } = step;
  dropSucceededPredecessors(step, runState);
  // The state lacks the runs of a quarantined job.
  const known = runState.run.after?.filter((id) => ports.quarantine === undefined || state.runs.has(id));
  const obstacle = findObstacle(state, known ?? []);
  if (obstacle !== undefined)
    stopRun(
      step,
      runState,
      { outcome: "failed", message: `it waited for ${obstacle}`, cause: "predecessor-failed" },
      { cause: "framework" },
    );
}
