// Converts a task record to the v1 API's Task, which omits the framework's command and data.

import { withoutSecrets } from "../../contract/redact-secrets.ts";
import type { Task, TaskStatus } from "../../contract/types.ts";
import type { TaskRecord } from "../checkpoints/records.ts";

export function toTask(record: TaskRecord, agentId: string): Task {
  const { info, frameworkId, taskId, state } = record;
  const statuses = statusesOf(record);
  const last = statuses.at(-1);
  const user = info.command?.user;
  const { labels, discovery, container, health_check, kill_policy, limits, executor } = info;
  return {
    name: info.name,
    task_id: { value: taskId },
    framework_id: { value: frameworkId },
    ...(executor === undefined ? {} : { executor_id: executor.executor_id }),
    agent_id: { value: agentId },
    state,
    resources: info.resources ?? [],
    statuses,
    ...(last === undefined ? {} : { status_update_state: last.state }),
    ...(last?.uuid === undefined ? {} : { status_update_uuid: last.uuid }),
    ...(labels === undefined ? {} : { labels }),
    ...(discovery === undefined ? {} : { discovery }),
    ...(container === undefined ? {} : { container: withoutSecrets(container) }),
    ...(user === undefined ? {} : { user }),
    ...(health_check === undefined ? {} : { health_check: withoutSecrets(health_check) }),
    ...(kill_policy === undefined ? {} : { kill_policy }),
    ...(limits === undefined ? {} : { limits }),
  };
}

/** Returns the statuses oldest first, keeping only the last of consecutive ones with the same state. */
function statusesOf({ settled = [], updates }: TaskRecord): readonly TaskStatus[] {
  return updates.reduce(withStatus, settled);
}

/**
 * Appends a status without its `data`, which is private to the framework. Replaces the last one if the state is the
 * same.
 */
export function withStatus(statuses: readonly TaskStatus[], status: TaskStatus): readonly TaskStatus[] {
  const { data: _data, ...withoutData } = status;
  const isRepeated = statuses.at(-1)?.state === status.state;
  return [...(isRepeated ? statuses.slice(0, -1) : statuses), withoutData];
}
