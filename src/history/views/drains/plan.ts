// The drain view: where the services of an agent would go or, during its drain, why they are still there.

import { causeLine } from "../../../explain/causes/format.ts";
import { serviceDiagnoser } from "../../../explain/stores/diagnoses.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import type { DrainedWorkload, DrainPlan } from "../../../kernel/agents/drain-plan.ts";
import { BATCH_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { readTaskLabel } from "../../../kernel/declarations/task-labels.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import { workloadOf } from "../../../state/declarations/workloads.ts";
import { findTask, frameworkOf } from "../../../state/lookups.ts";
import type { ClusterState, Task } from "../../../state/model.ts";
import { pairsOf } from "../../../state/pairs.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import { plannedServices } from "./planned-services.ts";

/** Returns null for an unknown agent. Tasks with volumes are left to the check of the volumes' moves. */
export function drainPlan(state: ClusterState, id: string, inflate: Inflate): DrainPlan | null {
  const agent = unfilteredState(state).agents.get(asId<AgentId>(id));
  if (agent === undefined) return null;
  const tasks = [...pairsOf(agent.tasks)]
    .flatMap(([frameworkId, taskId]) => findTask(state, frameworkId, taskId) ?? [])
    .filter(({ holdsResources, kill }) => holdsResources && kill === null);
  const services = state.draining.has(agent.id)
    ? remainingServices(state, tasks, inflate)
    : plannedServices(state, agent.id, tasks, inflate);
  return {
    waits: state.policy.waitingDrains,
    workloads: [...services, ...strandedContainers(state, agent.id, tasks)],
  };
}

function remainingServices(
  state: ClusterState,
  tasks: readonly Task[],
  inflate: Inflate,
): readonly DrainedWorkload[] {
  const diagnose = serviceDiagnoser(state, inflate);
  return pathsOf(state, tasks, "service").map((name) => {
    const causes = diagnose(name)?.causes.filter(({ kind }) => kind !== "oom-kill") ?? [];
    const cause = causes.find(({ kind }) => kind !== "draining") ?? causes[0];
    const text = `Service ${name} has not moved yet${cause === undefined ? "" : ` (${causeLine(cause)})`}.`;
    return { kind: "service", name, outcome: "blocked", text };
  });
}

/** A container moves only with a volume. */
function strandedContainers(
  state: ClusterState,
  agentId: AgentId,
  tasks: readonly Task[],
): readonly DrainedWorkload[] {
  const volumes = [...state.namedVolumes.values()].filter((each) => each.agentId === agentId);
  const users = new Set(volumes.flatMap((each) => each.users.map(({ taskId }) => taskId)));
  const lasting = tasks.filter(
    ({ id, wire }) => !users.has(id) && readTaskLabel(wire, BATCH_LABEL.key) !== BATCH_LABEL.value,
  );
  return pathsOf(state, lasting, "container").map((name) => ({
    kind: "container",
    name,
    outcome: "stops",
    text: `Container ${name} cannot move, because its files are on the agent. It would stop until the agent is reactivated.`,
  }));
}

export function pathsOf(state: ClusterState, tasks: readonly Task[], kind: string): readonly string[] {
  const workloads = tasks.flatMap(
    (task) => workloadOf(state, frameworkOf(state, task.frameworkId), task) ?? [],
  );
  return [...new Set(workloads.flatMap((each) => (each.kind === kind ? each.path : [])))].sort();
}
