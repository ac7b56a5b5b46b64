// Adds to a diagnosis the running tasks that have lost processes to OOM kills.

import { parseTaskId } from "../../frameworks/jobs/core/step.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { builtInKindOf } from "../../kernel/built-in/frameworks.ts";
import { pathInId, pathOfDemand } from "../../kernel/built-in/task-ids.ts";
import { oomKillsOf } from "../../state/declarations/oom-kills.ts";
import type { ClusterState } from "../../state/model.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { CAUSES_PER_KIND_MAX } from "../causes/limits.ts";
import type { Cause, Diagnosis } from "../causes/model.ts";

/** Reads the tasks once. @returns a function that completes a diagnosis, and needs the task id only for a container */
export function oomDiagnoser(state: ClusterState, kind: "services" | "jobs" | "docker") {
  // A user may view a service without viewing its scheduler.
  const { frameworks, agents } = unfilteredState(state);
  const affected = [...frameworks.values()]
    .flatMap(({ spec, tasks }) => (builtInKindOf(spec) === kind ? [...tasks.values()] : []))
    .filter((task) => task.state === "TASK_RUNNING" && oomKillsOf(task) > 0);
  const byOwner = Map.groupBy(affected, ({ id }): string | undefined =>
    kind === "docker" ? id : pathInId(kind, id),
  );
  return (diagnosis: Diagnosis, taskId?: string): Diagnosis => {
    const { name, run } = diagnosis;
    const causes = byOwner
      .get(kind === "docker" ? taskId : pathOfDemand(kind, name))
      ?.filter(({ id }) => run === undefined || parseTaskId(id)?.runId === run.id)
      .slice(0, CAUSES_PER_KIND_MAX)
      .map((task): Cause => {
        const host = agentName(agents.get(task.agentId)?.spec) ?? task.agentId;
        return { kind: "oom-kill", taskId: task.id, host, count: oomKillsOf(task) };
      });
    return causes === undefined ? diagnosis : { ...diagnosis, causes: [...diagnosis.causes, ...causes] };
  };
}
