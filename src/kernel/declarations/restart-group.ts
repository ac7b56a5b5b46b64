// The label with which a framework declares a task as long-running, so that its resources are held for its replacement.
import type { StoredTaskInfo } from "../encoded-message.ts";
import { readTaskLabels } from "./task-labels.ts";
import { parseWorkload, WORKLOAD_LABEL, WORKLOAD_PATH_CHARACTERS_MAX } from "./workload.ts";

export const RESTART_GROUP_LABEL = "TEPUI_RESTART_GROUP";

/** Returns the task label that names the tasks which replace one another. See `Restart`. */
export function restartGroupLabel(group: string): { readonly key: string; readonly value: string } {
  return { key: RESTART_GROUP_LABEL, value: group };
}

/** The group of a workload of the kind `service` is its path. */
export function restartGroupOf(task: StoredTaskInfo): string | undefined {
  const [group, text = ""] = readTaskLabels(task, [RESTART_GROUP_LABEL, WORKLOAD_LABEL]);
  const workload = parseWorkload(text);
  return workload?.kind === "service"
    ? workload.path
    : group?.slice(0, WORKLOAD_PATH_CHARACTERS_MAX) || undefined;
}
