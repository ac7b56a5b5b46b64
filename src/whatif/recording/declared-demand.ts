// The demand of a task that started before its framework stated any. It comes from what the launch declares.

import { type Resources, sum } from "../../allocator/index.ts";
import { readTaskLabel } from "../../kernel/declarations/task-labels.ts";
import { CREATOR_LABEL, readWorkloadLabel } from "../../kernel/declarations/workload.ts";
import { decodeUtf8 } from "../../kernel/encoded-message.ts";
import { WEB_PORTS } from "../../placement/resources/ports.ts";
import { portResources } from "../../placement/room.ts";
import { declaredBy } from "../../state/admission/label.ts";
import { demandOf, listPorts, type PlannedTask } from "../../state/admission/tasks.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Demand } from "../../state/scheduling/model.ts";
import type { TaskTerms } from "../../state/scheduling/queue-model.ts";

export type LaunchedTask = PlannedTask & { readonly terms?: TaskTerms };

export function declaredDemand(state: ClusterState, task: LaunchedTask): Demand {
  const budget = state.preemption.statements
    .get(task.frameworkId)
    ?.budgets.find(({ taskIdPrefixes }) => taskIdPrefixes.some((each) => task.id.startsWith(each)));
  // Demands of one name and size are stated as one, so tasks with constraints need a name.
  const ownName = declaresPlacement(task) ? (readWorkloadLabel(task.wire)?.path ?? task.id) : "";
  const owner = readTaskLabel(task.wire, CREATOR_LABEL);
  return {
    ...demandOf(task),
    ...roomOf(task),
    ...queueFieldsOf(task.terms),
    name: budget?.name ?? ownName,
    preemptible: budget !== undefined,
    ...(owner && { owner: decodeUtf8(owner) }),
  };
}

export function declaresPlacement(task: LaunchedTask): boolean {
  return Object.keys(declaredBy(task)?.needs ?? {}).length > 0;
}

export function scalarsOf(resources: Resources): Resources {
  return resources.filter(({ value }) => value.kind === "scalar");
}

/** A port keeps its number if the task declares it, or if it is never assigned dynamically. */
function roomOf(task: LaunchedTask): Pick<Demand, "resources" | "dynamicPorts"> {
  const ports = listPorts(task.resources);
  const fixed = ports.filter((port) => WEB_PORTS.includes(port) || declaredBy(task)?.ports?.includes(port));
  return {
    resources: sum([scalarsOf(task.resources), portResources(fixed)]),
    ...(ports.length > fixed.length && { dynamicPorts: ports.length - fixed.length }),
  };
}

function queueFieldsOf({ gang, timeLimitMs, backfillOf }: TaskTerms = {}): Partial<Demand> {
  return {
    ...(gang !== undefined && { id: gang, gang: { colocateBy: null } }),
    ...(timeLimitMs !== undefined && { timeLimitMs }),
    ...(timeLimitMs === undefined && backfillOf !== undefined && { backfill: true }),
  };
}
