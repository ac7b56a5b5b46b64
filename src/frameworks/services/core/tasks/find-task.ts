// Resolves a task id to its instance and container.
import type { Instance, InstanceTask } from "../../model.ts";
import type { Core } from "../core.ts";

/** Strips the last two components from a task id such as `web.instance-UUID.container.3`. */
export function instanceIdOf(taskId: string): string | undefined {
  const end = taskId.lastIndexOf(".", taskId.lastIndexOf(".") - 1);
  const id = taskId.slice(0, Math.max(0, end));
  return id.includes(".instance-") ? id : undefined;
}

export function findTask(
  core: Core,
  taskId: string,
): { instance: Instance; container: string; task: InstanceTask } | undefined {
  const instance = core.state.instances.get(instanceIdOf(taskId) ?? "");
  const found = Object.entries(instance?.tasks ?? {}).find(([, { id }]) => id === taskId);
  if (instance === undefined || found === undefined) return undefined;
  return { instance, container: found[0], task: found[1] };
}
