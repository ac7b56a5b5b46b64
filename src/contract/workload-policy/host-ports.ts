// A port mapping redirects a port of the host, so without the rule host-network it needs that port as a resource.
import { isPortInResources } from "../container-options/network-spec.ts";
import type { ExecutorInfo, TaskInfo } from "../types.ts";
import { type NamespacePolicy, type PolicyViolation, violation } from "./violation.ts";

/** @param tasks one task, or the tasks of a group */
export function checkHostPorts(
  { name, policy }: NamespacePolicy,
  tasks: readonly Pick<TaskInfo, "container" | "resources">[],
  executor: ExecutorInfo | undefined,
): PolicyViolation | null {
  if (policy.hostNetwork) return null;
  const all = executor === undefined ? tasks : [...tasks, executor];
  const resources = all.flatMap((each) => each.resources ?? []);
  const mapping = all
    .flatMap(({ container }) => [container?.docker, ...(container?.network_infos ?? [])])
    .flatMap((each) => each?.port_mappings ?? [])
    .find(({ host_port }) => host_port !== 0 && !isPortInResources(host_port, resources));
  if (mapping === undefined) return null;
  const what = `mapping the host port ${mapping.host_port}`;
  return violation(name, { rule: "host-network", what, remedy: "Add the port to the task's resources" });
}
