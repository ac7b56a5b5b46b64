// Gives launched tasks the time limit of their label or, if they are batch tasks, the default of their namespace.
import { namespaceNameOf } from "../../access/namespaces.ts";
import { defaultTimeLimit } from "../../access/time-limits.ts";
import { askedTimeLimit, isBatchTask } from "../../contract/batch-tasks.ts";
import { durationOfMs } from "../../contract/durations.ts";
import type { OfferOperation, TaskInfo } from "../../contract/types.ts";
import { mapIfChanged } from "../../kernel/lists.ts";
import type { ClusterState } from "../../state/model.ts";

/** Tasks that need no change stay the same objects, and so keep their encoding. */
export function withTimeLimits(
  operation: OfferOperation,
  role: string | null,
  { namespaces }: ClusterState,
): OfferOperation {
  const { type, launch, launch_group: group } = operation;
  const seconds = defaultTimeLimit(namespaces.get(namespaceNameOf(role ?? ""))?.policy);
  const limited = (tasks: readonly TaskInfo[] = []) =>
    mapIfChanged(tasks, (task) => withTimeLimit(task, seconds));
  if (type === "LAUNCH") return { ...operation, launch: { task_infos: limited(launch?.task_infos) } };
  if (group === undefined) return operation;
  return { ...operation, launch_group: { ...group, task_group: { tasks: limited(group.task_group.tasks) } } };
}

function withTimeLimit(task: TaskInfo, defaultSeconds: number | undefined): TaskInfo {
  if (task.max_completion_time !== undefined) return task;
  const seconds =
    askedTimeLimit(task) ?? (defaultSeconds !== undefined && isBatchTask(task) ? defaultSeconds : undefined);
  return seconds === undefined ? task : { ...task, max_completion_time: durationOfMs(seconds * 1_000) };
}
