// Adopts the runs and attempts that were started after the backup from which the store was restored.

import { offeredName } from "../../../kernel/agents/name.ts";
import { taskEndOf, withEnd } from "../../../kernel/declarations/launch-failure.ts";
import { readTaskLabel } from "../../../kernel/declarations/task-labels.ts";
import { CREATOR_LABEL } from "../../../kernel/declarations/workload.ts";
import { parseTimestamp } from "../../../kernel/timestamps.ts";
import { withSkew } from "../../runtime/steady-time.ts";
import {
  type Finding,
  type Restore,
  SUBMISSION_KIND,
  type Survivor,
  type Survivors,
  variableOf,
} from "../../runtime/survivors.ts";
import { removedRunReason } from "./history.ts";
import type { Job, JobsState, Run, RunCause, RunState, Task } from "./model.ts";
import { PARAMETERS_VARIABLE, parametersIn, withParameters } from "./parameters.ts";
import { addRun, refreshWaiting } from "./runs.ts";
import { setScheduleAlarm } from "./schedules.ts";
import { recordMissedRuns } from "./skips.ts";
import { handleStatusUpdate } from "./status-updates.ts";
import {
  type ParsedTaskId,
  parseTaskId,
  type Step,
  saveProgress,
  saveRun,
  saveTask,
  taskIdOf,
} from "./step.ts";
import { SUBMISSION_VARIABLE } from "./submissions/submit.ts";

/**
 * The occurrences up to now may have run already, so they are skipped. Later attempts get task ids that nobody has seen.
 */
export function adjustToRestore(step: Step, idBase: number): void {
  const { state, wallMs } = step;
  for (const job of state.jobs.values()) {
    const checkpoints = Object.entries(job.progress.schedules);
    if (checkpoints.length === 0) continue;
    const schedules = Object.fromEntries(checkpoints.map(([id, at]) => [id, Math.max(at, wallMs)]));
    const next = saveProgress(step, job, { schedules });
    for (const schedule of next.definition.schedules) {
      const checkpoint = job.progress.schedules[schedule.id] ?? wallMs;
      recordMissedRuns(step, job.definition.id, schedule, "restored", [checkpoint, wallMs]);
      setScheduleAlarm(step, next, schedule);
    }
  }
  for (const runState of state.runs.values())
    if (runState.run.end === undefined) saveRun(step, runState, { ...runState.run, idBase });
}

export function classify(state: JobsState, task: Survivor): Finding {
  const { info } = task;
  const run = state.runs.get(parseTaskId(info.task_id.value)?.runId ?? "")?.run;
  // A run can end before the agent of one of its tasks has returned.
  const hasOwner = run === undefined ? jobOfSurvivor(state, task) !== undefined : run.end === undefined;
  const kind = variableOf(task, SUBMISSION_VARIABLE) === undefined ? "job" : SUBMISSION_KIND;
  return { state: hasOwner ? "adopted" : "orphan", kind, owner: info.name };
}

function jobOfSurvivor({ jobs }: JobsState, task: Survivor): Job | undefined {
  return variableOf(task, SUBMISSION_VARIABLE) === undefined ? jobs.get(task.info.name) : undefined;
}

export function adopt(step: Step, { tasks, finished = [] }: Survivors, idBase: number): void {
  // Their success arrives next, and they would otherwise run again. They do not bring back a lost run.
  const ofKnownRuns = finished.filter(({ info }) =>
    step.state.runs.has(parseTaskId(info.task_id.value)?.runId ?? ""),
  );
  const attempts = [...ofKnownRuns, ...tasks].flatMap((task) => {
    const parsed = parseTaskId(task.info.task_id.value);
    return parsed === undefined ? [] : [{ ...task, ...parsed }];
  });
  for (const [runId, ofRun] of Map.groupBy(attempts, (each) => each.runId)) {
    const [first] = ofRun;
    const job = first && jobOfSurvivor(step.state, first);
    const known = step.state.runs.get(runId);
    const runState = known ?? (job && first && adoptRun(step, job, first, idBase));
    if (runState === undefined || first === undefined || runState.run.end !== undefined) continue;
    for (const attempt of ofRun) adoptAttempt(step, runState, attempt);
    const { instances, parallel = instances } = runState.run.work;
    const launched = known === undefined ? Math.min(instances, parallel) : 0;
    endLostTasks(step, runState, first, launched);
    refreshWaiting(step, runState);
  }
}

/** Wall-clock milliseconds, rounded down to a second. 0 if the text is not a run's id. */
function timeOfRunId(id: string): number {
  const [, ...date] = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/.exec(id) ?? [];
  return parseTimestamp(`${date.slice(0, 3).join("-")}T${date.slice(3).join(":")}.000Z`);
}

/** Explains why a run is unknown. Undefined if the text is not a run's id. */
export function unknownRunMessage(restore: Restore | undefined, id: string): string | undefined {
  const reason = removedRunReason(id);
  return lostRunMessage(restore, id) ?? (reason && `run ${id} not found: ${reason}`);
}

/** For an id that dates from between the backup and the restore. */
export function lostRunMessage(restore: Restore | undefined, id: string): string | undefined {
  const createdAt = timeOfRunId(id);
  if (restore === undefined || createdAt + 1_000 <= restore.backupAt || createdAt > restore.at)
    return undefined;
  return (
    `run ${id} not found: the cluster was restored from a backup that is older than the run. ` +
    "Its upload, if it had one, is lost too. Before you submit it again, see tepui orphans for its tasks that still run"
  );
}

type Attempt = Survivor & ParsedTaskId;

function adoptRun(step: Step, { definition, progress }: Job, task: Attempt, idBase: number): RunState {
  const instances = Number(variableOf(task, "TEPUI_INSTANCES")) || definition.run.instances;
  const createdAt = timeOfRunId(task.runId);
  const scheduledAt = variableOf(task, "TEPUI_SCHEDULED_AT");
  const cause: RunCause =
    scheduledAt === undefined
      ? { kind: "request" }
      : { kind: "schedule", scheduleId: definition.schedules[0]?.id ?? "", at: parseTimestamp(scheduledAt) };
  const parameters = parametersIn(variableOf(task, PARAMETERS_VARIABLE));
  const work = { ...withParameters(definition.run, parameters), instances };
  const fields = { id: task.runId, jobId: definition.id, work, createdAt, launchBy: step.wallMs };
  const createdBy = readTaskLabel({ ...task.info }, CREATOR_LABEL) ?? progress.createdBy;
  const run: Run = withSkew(
    { ...fields, cause, idBase, ...(createdBy === undefined ? {} : { createdBy }) },
    step,
  );
  const runState = addRun(step.state, run);
  saveRun(step, runState, run);
  return runState;
}

function adoptAttempt(step: Step, runState: RunState, survivor: Attempt): void {
  const { index, attempt, idBase = 0, agent, info } = survivor;
  const known = runState.tasks.get(index);
  const isKnown = known !== undefined && known.attempt + (known.idBase ?? 0) >= attempt + idBase;
  if (isKnown && !(taskEndOf(known).cause === "lost-in-restore" && known.phase !== "live")) return;
  saveTask(step, runState, { ...liveTask(step, survivor), failures: known?.failures ?? 0 });
  const task = { taskId: info.task_id.value, agentId: agent.agent_id.value };
  step.state.reconciler.request(task);
  step.state.reconciler.expect(task, step.nowMs);
}

function liveTask(step: Step, { index, attempt, idBase, agent, launchedAt }: Attempt): Task {
  const task: Task = {
    index,
    attempt,
    failures: 0,
    lost: 0,
    phase: "live",
    state: "TASK_STAGING",
    agentId: agent.agent_id.value,
    host: agent.hostname,
    ...offeredName(agent),
    launchedAt,
    startedAt: launchedAt,
    ...(idBase === undefined ? {} : { idBase }),
  };
  return withSkew(task, step);
}

const LOST_MESSAGE = "the task's result was lost in a restore";

/**
 * Tasks are launched in order, so those before an adopted one have run. The restart policy decides whether they run again.
 * @param launched how many tasks count as launched in any case
 */
function endLostTasks(step: Step, runState: RunState, sample: Attempt, launched: number): void {
  const end = runState.tasks.keys().reduce((most, index) => Math.max(most, index + 1), launched);
  for (let index = 0; index < end; index++) {
    if (runState.tasks.has(index)) continue;
    const task = liveTask(step, { ...sample, index, attempt: 1 });
    saveTask(step, runState, task);
    const task_id = { value: taskIdOf(runState.run, task) };
    const status = { task_id, state: "TASK_LOST", message: LOST_MESSAGE } as const;
    handleStatusUpdate(step, withEnd(status, { cause: "lost-in-restore" }));
  }
}
