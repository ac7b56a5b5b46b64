// Adds to a diagnosis what only the masters know about the workload's tasks: preemptions, OOM kills and idle GPUs.

import { parseTaskId } from "../../frameworks/jobs/core/step.ts";
import type { BuiltInKind } from "../../kernel/built-in/frameworks.ts";
import { builtInKindOf } from "../../kernel/built-in/frameworks.ts";
import { oomKillsOf } from "../../state/declarations/oom-kills.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { nameOfAgent, retainedTasks } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { CAUSES_PER_KIND_MAX } from "../causes/limits.ts";
import type { Cause, Diagnosis } from "../causes/model.ts";
import { isPermanent, relevantCauses } from "../causes/model.ts";
import { idleGpusText } from "../causes/texts.ts";
import { idleGpuTasks } from "../health/idle-gpus.ts";
import { reportVictimsAmong } from "../queue/report.ts";
import { victimText } from "../queue/report-text.ts";

/**
 * Reads the tasks once.
 * @returns a function that completes the diagnosis of a service or a job, given its path. A container
 * is given by the id of its task, because it can be renamed while that runs.
 */
export function taskDiagnoser(state: ClusterState, kind: BuiltInKind) {
  // A user may view a service without viewing its scheduler.
  const whole = unfilteredState(state);
  const idle = new Map(idleGpuTasks(whole).map(({ task, count }) => [task, count]));
  const affected = [...whole.frameworks.values()]
    .filter(({ spec }) => builtInKindOf(spec) === kind)
    .flatMap((framework) =>
      retainedTasks(framework)
        .filter((task) => task.preempted !== undefined || hasOomKills(task) || idle.has(task))
        .map((task) => ({
          task,
          owner: kind === "docker" ? task.id : workloadOf(whole, framework, task)?.path,
        })),
    );
  const byOwner = Map.groupBy(affected, ({ owner }) => owner ?? "");
  return (diagnosis: Diagnosis, owner: string | undefined): Diagnosis => {
    const { run } = diagnosis;
    const tasks =
      owner &&
      byOwner
        .get(owner)
        ?.map(({ task }) => task)
        .filter(({ id }) => run === undefined || parseTaskId(id)?.runId === run.id);
    if (!tasks) return diagnosis;
    const idleTask = tasks.find((task) => idle.has(task));
    const causes = kind === "docker" ? diagnosis.causes : withPreemption(state, diagnosis.causes, tasks);
    return {
      ...diagnosis,
      causes: [...causes, ...oomCauses(state, tasks)],
      ...(idleTask && {
        idleGpus: `a task ${idleGpusText(nameOfAgent(state, idleTask.agentId), idle.get(idleTask) ?? 0)}`,
      }),
    };
  };
}

function hasOomKills(task: Task): boolean {
  return task.state === "TASK_RUNNING" && oomKillsOf(task) > 0;
}

function oomCauses(state: ClusterState, tasks: readonly Task[]): readonly Cause[] {
  return tasks
    .filter(hasOomKills)
    .slice(0, CAUSES_PER_KIND_MAX)
    .map((task) => ({
      kind: "oom-kill",
      taskId: task.id,
      host: nameOfAgent(state, task.agentId),
      count: oomKillsOf(task),
    }));
}

function withPreemption(
  state: ClusterState,
  causes: readonly Cause[],
  tasks: readonly Task[],
): readonly Cause[] {
  // A past preemption matters only while a replacement is waiting.
  const isWaiting = causes.some((cause) => "remedy" in cause && !isPermanent(cause));
  const [latest] = reportVictimsAmong(
    state,
    tasks.filter(({ holdsResources }) => holdsResources || isWaiting),
  );
  if (latest === undefined) return causes;
  const preemptedFor = latest.preemptedFor?.name ?? null;
  return relevantCauses([
    ...causes,
    { kind: "preempted", taskId: latest.taskId, preemptedFor, message: victimText(latest) },
  ]);
}
