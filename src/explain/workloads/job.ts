// Diagnoses the active runs of a job, with the same causes as a service.

import type { Run, Task } from "../../frameworks/jobs/core/model.ts";
import { awaitedStorageOf } from "../../frameworks/jobs/core/one-writer.ts";
import { taskIdOf } from "../../frameworks/jobs/core/step.ts";
import { describeRun } from "../../frameworks/jobs/definitions/demand.ts";
import { writesOfJob } from "../../frameworks/jobs/definitions/volumes.ts";
import { SHARING_HINT } from "../../frameworks/shared/definitions/one-writer.ts";
import type { KVLabels } from "../../frameworks/shared/definitions/types.ts";
import { describeWrite } from "../../frameworks/shared/definitions/writes.ts";
import { hostRefOf, shownName } from "../../kernel/agents/name.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { failureCause } from "../causes/failure.ts";
import { type Cause, type Diagnosis, relevantCauses } from "../causes/model.ts";
import { recordedText } from "../causes/texts.ts";
import type { Environment, WaitingTask } from "./environment.ts";
import { absentWriterCause } from "./named-volumes.ts";

export interface ActiveRun {
  readonly run: Run;
  readonly tasks: readonly Task[];
}

/**
 * @param last the most recently finished run; used only if no run is active
 * @param active all active runs of the job, if `runs` has only some
 */
export function diagnoseJob(
  name: string,
  runs: readonly ActiveRun[],
  last: Run | undefined,
  environment: Environment,
  active: readonly Run[] = runs.map(({ run }) => run),
  labels?: KVLabels,
): Diagnosis {
  const running = runs
    .flatMap(({ tasks }) => tasks)
    .filter((task) => task.state === "TASK_RUNNING" && environment.absence(task) === null).length;
  const causes = runs.flatMap((activeRun) => [
    ...activeRun.tasks.flatMap((task) => taskCauses(activeRun.run, task, environment)),
    ...absentWriters(activeRun, labels, environment),
    ...(isPending(activeRun)
      ? (deferralOf(activeRun.run) ??
        earlierWriter(activeRun.run, active) ??
        environment.placement(taskOfRun(activeRun.run)))
      : []),
  ]);
  if (runs.length === 0 && last?.end?.outcome === "failed")
    causes.push({
      kind: "run-failed",
      runId: last.id,
      message: runEndText(last) ?? "no details",
      ...(last.end.cause && { cause: last.end.cause }),
    });
  return { kind: "job", name, wanted: null, running, causes: relevantCauses(causes) };
}

/** Why the run failed or was stopped. */
export function runEndText({ end, kill }: Run): string | undefined {
  return end?.message && recordedText(end.message, end.outcome === "stopped" ? kill?.cause : end.cause);
}

/** Why the run is not in the queue, if a user has asked for that. */
export function deferralOf({ id, hold, after }: Run) {
  const causes: Extract<Cause, { kind: "on-hold" | "predecessor" }>[] = [];
  if (hold !== undefined) {
    const message = `run ${id} is held by ${hold.by ?? "a user"}; release it with tepui job release ${id}`;
    causes.push({ kind: "on-hold", message });
  }
  if (after !== undefined) {
    const others = after.length === 1 ? "has" : `and ${after.length - 1} more have`;
    causes.push({
      kind: "predecessor",
      message: `run ${id} starts when run ${after[0]} ${others} succeeded`,
    });
  }
  return causes.length === 0 ? undefined : causes;
}

/** Why a job with dependencies has no run. @param unmet the jobs that have yet to succeed */
export function unmetDependencies(id: string, unmet: readonly string[]): string {
  return `the job runs after the next success of ${unmet.map(jobName).join(" and ")}, because earlier successes do not count; to run it now, use tepui job start ${jobName(id)}`;
}

function earlierWriter(
  { id, jobId, work, replaces = [] }: Run,
  active: readonly Run[],
): readonly Cause[] | undefined {
  if (replaces.length === 0) return undefined;
  const earlier = active.find((run) => replaces.includes(run.id) && run.stopping === undefined);
  const [volume] = writesOfJob(jobId, work);
  if (earlier === undefined || volume === undefined) return undefined;
  const reason = `run ${id} waits for run ${earlier.id}, which writes to ${describeWrite(volume)}. ${SHARING_HINT}`;
  return [{ kind: "named-volume", reason }];
}

function absentWriters(
  { run, tasks }: ActiveRun,
  labels: KVLabels | undefined,
  { absence }: Environment,
): readonly Cause[] {
  const volume = awaitedStorageOf(run, labels)?.name;
  if (volume === undefined || typeof run.work.unreachableStrategy === "object") return [];
  return tasks
    .filter((task) => task.phase === "live" && absence(task) !== null)
    .map((task) => absentWriterCause(volume, task));
}

function taskCauses(run: Run, task: Task, { absence, launchDelays }: Environment): readonly Cause[] {
  const { phase, state, message = "", agentId, attempt } = task;
  const id = taskIdOf(run, task);
  const agent = phase === "live" ? absence(task) : null;
  if (agent !== null) return [{ kind: "agent-unreachable", agent, taskIds: [id] }];
  // The run's placement names the limit, for as long as it applies.
  if (run.work.revocable === true && task.cause === "namespace-limit") return [];
  if (phase === "waiting" && task.cause === "revoked")
    return [
      { kind: "preempted", taskId: id, preemptedFor: null, message: `on ${shownName(task)}: ${message}` },
    ];
  if (phase === "live" && state === "TASK_STAGING") return launchDelays?.(agentId) ?? [];
  if (phase !== "waiting" || (state !== "TASK_FAILED" && state !== "TASK_ERROR")) return [];
  const details = {
    restarts: attempt - 1,
    nextAttemptAt: task.retryAt ?? null,
    task: { id, ...hostRefOf(task) },
  };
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
