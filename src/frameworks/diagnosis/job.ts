// Diagnoses the active runs of a job, with the same causes as a service.

import type { Run, Task } from "../jobs/core/model.ts";
import { describeRun } from "../jobs/definitions/demand.ts";
import { volumeRequestsOfJob } from "../jobs/definitions/volumes.ts";
import { exclusiveVolumes, SHARING_HINT } from "../shared/definitions/one-writer.ts";
import type { Environment, WaitingTask } from "./environment.ts";
import { failureCause } from "./failure.ts";
import { type Cause, type Diagnosis, relevantCauses } from "./model.ts";

export interface ActiveRun {
  readonly run: Run;
  readonly tasks: readonly Task[];
}

/** @param last the most recently finished run; used only if no run is active */
export function diagnoseJob(
  name: string,
  runs: readonly ActiveRun[],
  last: Run | undefined,
  environment: Environment,
): Diagnosis {
  const running = runs
    .flatMap(({ tasks }) => tasks)
    .filter((task) => task.state === "TASK_RUNNING" && environment.absence(task) === null).length;
  const causes = runs.flatMap((activeRun) => [
    ...activeRun.tasks.flatMap((task) => taskCauses(activeRun.run, task, environment)),
    ...(isPending(activeRun)
      ? (earlierWriter(activeRun.run, runs) ?? environment.placement(taskOfRun(activeRun.run)))
      : []),
  ]);
  if (runs.length === 0 && last?.end?.outcome === "failed")
    causes.push({ kind: "run-failed", runId: last.id, message: last.end.message ?? "no details" });
  return { kind: "job", name, wanted: null, running, causes: relevantCauses(causes) };
}

function earlierWriter(
  { id, jobId, work, replaces = [] }: Run,
  runs: readonly ActiveRun[],
): readonly Cause[] | undefined {
  const earlier = runs.find(({ run }) => replaces.includes(run.id) && run.stopping === undefined);
  const [volume] = exclusiveVolumes(volumeRequestsOfJob(jobId, work));
  if (earlier === undefined || volume === undefined) return undefined;
  const reason = `run ${id} waits for run ${earlier.run.id}, which writes to volume ${volume}. ${SHARING_HINT}`;
  return [{ kind: "named-volume", reason }];
}

function taskCauses(run: Run, task: Task, { absence }: Environment): readonly Cause[] {
  const { phase, state, message = "", agentId, host, index, attempt, idBase = 0 } = task;
  const id = `${run.jobId}_${run.id}.${index}.${idBase + attempt}`;
  const agent = phase === "live" ? absence(task) : null;
  if (agent !== null) return [{ kind: "agent-unreachable", agent, taskIds: [id] }];
  if (phase !== "waiting" || (state !== "TASK_FAILED" && state !== "TASK_ERROR")) return [];
  const details = { restarts: attempt - 1, nextAttemptAt: task.retryAt ?? null, task: { id, agentId, host } };
  return [failureCause({ ...task, message, neverStarted: task.startedAt === undefined }, details)];
}

export function isPending({ run: { work, stopping }, tasks }: ActiveRun): boolean {
  const live = tasks.filter(({ phase }) => phase === "live").length;
  if (stopping !== undefined || live >= (work.parallel ?? work.instances)) return false;
  return tasks.length < work.instances || tasks.some(({ phase }) => phase === "waiting");
}

export function taskOfRun({ id, jobId, work }: Run): WaitingTask {
  return { demand: { ...describeRun(jobId, work), id } };
}
