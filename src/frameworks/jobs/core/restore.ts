// Rebuilds the in-memory state from the store.

import type { JobsState, RunState, Task } from "./model.ts";
import { linkJob } from "./operations.ts";
import type { JobsPorts } from "./ports.ts";
import { compareByAge } from "./queue/run-group.ts";
import { addRun, canLaunch } from "./runs.ts";
import { setScheduleAlarm } from "./schedules.ts";
import { setUnreachableAlarm } from "./status-updates.ts";
import { NO_PROGRESS, newState, retryAtOf, roleOf, setAlarm, setTask } from "./step.ts";
import type { JobsStoreEntry } from "./store-entries.ts";
import { watchPredecessors } from "./submissions/predecessors.ts";
import { restoreHistory } from "./submissions/retention.ts";

/** @param entries in any order */
export function restoreJobsState(
  entries: Iterable<JobsStoreEntry>,
  nowMs: number,
  ports: Pick<JobsPorts, "calendar">,
): JobsState {
  const state = newState();
  const all = [...entries];
  const values = <Kind extends JobsStoreEntry["kind"]>(kind: Kind) =>
    all.filter((entry): entry is Extract<JobsStoreEntry, { kind: Kind }> => entry.kind === kind);
  const frameworkId = values("framework")[0]?.value;
  if (frameworkId !== undefined) state.frameworkId = frameworkId;
  const progress = new Map(values("progress").map(({ id, value }) => [id, value]));
  for (const { id, value: definition } of values("job")) {
    if (definition !== undefined) linkJob(state, { definition, progress: progress.get(id) ?? NO_PROGRESS });
  }
  const runs = values("run").flatMap(({ value }) => value ?? []);
  for (const run of runs.sort(compareByAge)) {
    addRun(state, run);
    watchPredecessors(state, run, nowMs);
    if (run.end === undefined) state.offerControl.addRole(roleOf(run.work));
  }
  restoreHistory(state, runs);
  for (const entry of values("task")) addTask(state, entry, nowMs);
  for (const runState of state.runs.values()) if (canLaunch(state, runState)) state.waiting.put(runState.run);
  for (const job of state.jobs.values())
    for (const schedule of job.definition.schedules) setScheduleAlarm({ state, ports }, job, schedule);
  setAlarm(state, { at: nowMs, kind: "delete-orphans" });
  return state;
}

/** A task whose run was deleted is queued for deletion. */
function addTask(
  state: JobsState,
  { runId, index, value }: Extract<JobsStoreEntry, { kind: "task" }>,
  nowMs: number,
) {
  const runState = state.runs.get(runId);
  if (runState === undefined || value === undefined) state.orphanedTasks.push({ runId, index });
  else {
    setTask(runState, value, nowMs);
    restoreTaskAlarms(state, runState, value);
  }
}

function restoreTaskAlarms(state: JobsState, runState: RunState, task: Task): void {
  setUnreachableAlarm(state, runState, task);
  const { phase, index, retryAt } = task;
  if (phase === "waiting" && retryAt !== undefined)
    setAlarm(state, { at: retryAtOf(task), kind: "retry", runId: runState.run.id, index });
}
