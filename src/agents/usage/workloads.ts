// Names the workload that a task belongs to.

import { namespaceNameOf } from "../../access/namespaces.ts";
import type { FrameworkInfo } from "../../contract/types.ts";
import type { Workload } from "../../contract/usage/frames.ts";
import { CREATED_BY_LABEL, DOCKER_FRAMEWORK, workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { readWorkloadLabel } from "../../kernel/declarations/workload.ts";
import { workloadInId } from "../../migrations/kernel/undeclared-tasks.ts";
import type { TaskRecord } from "../checkpoints/records.ts";
import { sumScalar } from "../views/resources.ts";
import type { SampledTask } from "./sample-log.ts";

/** Longer names of frameworks and containers are truncated. */
const NAME_LENGTH = 256;

export function describeTask(task: TaskRecord, framework: FrameworkInfo): SampledTask {
  const { frameworkId, taskId, info } = task;
  const resources = info.resources ?? [];
  const role = resources[0]?.allocation_info?.role ?? framework.role ?? "*";
  return {
    ...nameWorkload(task, framework.name, role),
    role,
    frameworkId,
    frameworkUser: framework.user,
    principal: framework.principal ?? null,
    taskId,
    cpus: sumScalar(resources, "cpus"),
    mem: sumScalar(resources, "mem"),
  };
}

function nameWorkload(
  { taskId, info }: TaskRecord,
  frameworkName: string,
  role: string,
): Pick<Workload, "kind" | "name" | "createdBy"> {
  const { workloads } = workloadsOf({ name: frameworkName });
  const workload =
    workloads &&
    (readWorkloadLabel({ labels: info.labels }) ?? workloadInId({ name: frameworkName }, taskId));
  if (workload !== undefined)
    return { kind: workloads === "jobs" ? "job" : "service", name: workload.path, createdBy: null };
  if (frameworkName !== DOCKER_FRAMEWORK)
    return { kind: "framework", name: frameworkName.slice(0, NAME_LENGTH), createdBy: null };
  const prefix = role === "*" ? "" : `/${namespaceNameOf(role)}`;
  const createdBy = info.labels?.labels?.find(({ key }) => key === CREATED_BY_LABEL)?.value;
  return {
    kind: "container",
    name: `${prefix}/${info.name.slice(0, NAME_LENGTH)}`,
    createdBy: createdBy?.slice(0, NAME_LENGTH) ?? null,
  };
}
