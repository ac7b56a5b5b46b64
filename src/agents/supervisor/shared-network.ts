// Lets a task share the network namespace of another one, as `docker run --network container:NAME` does. When that task
// ends, its interfaces are removed, and the loopback interface remains.
import { networkTaskOf } from "../../contract/container-options/network-spec.ts";
import type { TaskInfo } from "../../contract/types.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { sharedNetwork } from "../networks/joined-spec.ts";
import { allocatedRole } from "../policy/launch-policy.ts";
import type { ContainerSpec } from "../runtime.ts";
import { type Core, containerOf, findTask } from "./core.ts";

/** The other task must have the same framework, role and namespace. @returns the spec, or an error message */
export function withSharedNetwork(
  core: Core,
  frameworkId: string,
  info: TaskInfo,
  scope: TaskScope | undefined,
  spec: ContainerSpec,
): ContainerSpec | string {
  const taskId = networkTaskOf(info.container);
  if (taskId === undefined) return spec;
  const task = findTask(core, frameworkId, taskId);
  const isOwn = task !== undefined && allocatedRole(task.info.resources) === allocatedRole(info.resources);
  const other = isOwn ? containerOf(core, task) : undefined;
  const network = other?.phase === "running" ? sharedNetwork(other.spec) : undefined;
  if (network === undefined || network.scope?.namespace !== scope?.namespace)
    return `no task '${taskId}' of the same role and namespace runs on this agent with its own network`;
  const { hosts, dns } = other?.spec.linux ?? {};
  const { hostname: _, ...linux } = spec.linux ?? {};
  return { ...spec, network, linux: { ...(hosts && { hosts }), ...(dns && { dns }), ...linux } };
}
