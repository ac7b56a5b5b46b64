// Finds the shared storage that tasks mount. The masters keep no other record of it.
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { containerVolume, type SharedStorageInfo } from "../../contract/named-volumes.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import { resolveVolume } from "../../state/named-volumes/namespaces.ts";
import { namespaceOfTask } from "../../state/network/task-namespace.ts";

/** Scans all tasks, so it is not for frequent calls. */
export function sharedStorageOf(state: ClusterState): readonly SharedStorageInfo[] {
  const found = new Map<string, SharedStorageInfo & { users: SharedStorageInfo["users"][number][] }>();
  for (const framework of state.frameworks.values())
    for (const task of framework.tasks.values())
      for (const mount of mountsOf(state, framework, task)) {
        const key = JSON.stringify(mount);
        const storage = found.get(key) ?? { ...mount, users: [] };
        found.set(key, storage);
        if (storage.users.at(-1)?.taskId !== task.id)
          storage.users.push({ frameworkId: framework.id, taskId: task.id });
      }
  return [...found.values()];
}

function mountsOf(
  state: ClusterState,
  { spec }: Framework,
  task: Task,
): readonly Omit<SharedStorageInfo, "users">[] {
  // The name of the driver option spares decoding almost all other tasks.
  if (isTerminal(task.state) || (typeof task.wire === "string" && !task.wire.includes("device"))) return [];
  const { container, executor } = taskInfoOf(task.wire, task.role);
  const namespace = namespaceOfTask(state, spec, task);
  return [...(container?.volumes ?? []), ...(executor?.container?.volumes ?? [])].flatMap((each) => {
    const request = containerVolume(each, undefined);
    if (typeof request === "string" || request?.driverOptions === undefined) return [];
    const { type, device } = request.driverOptions;
    const name = resolveVolume(state, spec.principal ?? "", namespace, request.name);
    return typeof name === "string" ? [] : { ...name, type, device };
  });
}
