// Rebuilds the in-memory state from the store.
import { linkJob } from "./definitions.ts";
import type { Kept } from "./kept.ts";
import type { JobsState, Run, RunInHand, Task } from "./model.ts";
import type { JobsPorts } from "./ports.ts";
import { addRun, canLaunch } from "./runs.ts";
import { awaitNext } from "./schedules.ts";
import { NO_PROGRESS, newState, roleOf, setAlarm, setTask } from "./turn.ts";
import { awaitReturn } from "./updates.ts";

/** @param entries in any order */
export function restore(
  entries: Iterable<Kept>,
  nowMs: number,
  ports: Pick<JobsPorts, "calendar">,
): JobsState {
  const state = newState();
  const all = [...entries];
  const values = <Kind extends Kept["kind"]>(kind: Kind) =>
    all.filter((entry): entry is Extract<Kept, { kind: Kind }> => entry.kind === kind);
  const frameworkId = values("framework")[0]?.value;
  if (frameworkId !== undefined) state.frameworkId = frameworkId;
  const progress = new Map(values("progress").map(({ id, value }) => [id, value]));
  for (const { id, value: definition } of values("job")) {
    if (definition !== undefined) linkJob(state, { definition, progress: progress.get(id) ?? NO_PROGRESS });
  }
  const runs = values("run").flatMap(({ value }) => value ?? []);
  for (const run of runs.sort(byAge)) {
    addRun(state, run);
    if (run.end === undefined) state.roles.add(roleOf(run.work));
  }
  for (const entry of values("task")) addTask(state, entry, nowMs);
  for (const [id, hand] of state.runs) if (canLaunch(state, hand)) state.waiting.add(id);
  for (const job of state.jobs.values())
    for (const schedule of job.definition.schedules) awaitNext({ state, ports }, job, schedule);
  setAlarm(state, { at: nowMs, kind: "tidy" });
  return state;
}

function byAge(a: Run, b: Run): number {
  return a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1);
}

/** A task whose run was deleted is queued for deletion. */
function addTask(state: JobsState, { runId, index, value }: Extract<Kept, { kind: "task" }>, nowMs: number) {
  const hand = state.runs.get(runId);
  if (hand === undefined || value === undefined) state.leftovers.push({ runId, index });
  else {
    setTask(hand, value, nowMs);
    awaitAgain(state, hand, value);
  }
}

function awaitAgain(state: JobsState, hand: RunInHand, task: Task): void {
  awaitReturn(state, hand, task);
  const { phase, index, retryAt } = task;
  if (phase === "waiting" && retryAt !== undefined)
    setAlarm(state, { at: retryAt, kind: "retry", runId: hand.run.id, index });
}
