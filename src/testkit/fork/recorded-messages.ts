// Reads the TaskInfos and statuses of a recorded log. The state machine does not interpret them, so a log that replays may
// still have some that this release cannot decode.
import { resourcesToWire } from "../../api/convert/resources.ts";
import { readTaskInfo } from "../../contract/codec/encoded.ts";
import { decodeStatus } from "../../contract/codec/encoded-status.ts";
import { mapSecrets } from "../../contract/redact-secrets.ts";
import type { CommandInfo, TaskInfo, TaskStatus as WireStatus } from "../../contract/types.ts";
import type { Task, TaskStatus } from "../../state/model.ts";

/** The value of every recorded secret. */
export const SECRET_PLACEHOLDER = "secret";

type Launch = Pick<Task, "id" | "agentId" | "role" | "resources" | "wire">;

export function withPlaceholders<Message>(message: Message): Message {
  return mapSecrets(message, () => ({ type: "VALUE", value: { data: Buffer.from(SECRET_PLACEHOLDER) } }));
}

/** A task that only holds the recorded resources. */
export function bareTask({ id, agentId, role, resources }: Launch): TaskInfo {
  return {
    name: id,
    task_id: { value: id },
    agent_id: { value: agentId },
    resources: resourcesToWire(resources, "refined", role),
    command: { value: "recorded" },
  };
}

/** No custom executor runs in a simulation, so its tasks become command tasks. */
export function commandTask(launch: Launch): TaskInfo {
  const { executor, ...info } = { ...bareTask(launch), ...decodeInfo(launch) };
  const container = info.container ?? executor?.container;
  return withPlaceholders({
    ...info,
    command: withoutIds(info.command ?? {}),
    ...(container && { container }),
  });
}

/** The simulation identifies containers by these variables, whose values a support bundle redacts. The agent sets them too. */
function withoutIds(command: CommandInfo): CommandInfo {
  const variables = command.environment?.variables?.filter(
    ({ name }) => name !== "MESOS_TASK_ID" && name !== "MESOS_FRAMEWORK_ID",
  );
  return variables === undefined ? command : { ...command, environment: { variables } };
}

function decodeInfo({ wire, role }: Launch): TaskInfo | undefined {
  if (typeof wire !== "string") return "task_id" in wire ? (wire as unknown as TaskInfo) : undefined;
  const info = readTaskInfo(wire, role);
  return info.ok ? info.value : undefined;
}

/** Replaces the messages that the API would fail to decode. */
export function makeReadable(task: Task): void {
  if (decodeInfo(task) === undefined) task.wire = { ...bareTask(task) };
  const readable = (status: TaskStatus) => readableStatus(task, status);
  task.statuses = task.statuses.map(readable);
  task.unacknowledged &&= readable(task.unacknowledged);
}

export function readableStatus(task: Pick<Task, "id" | "agentId">, status: TaskStatus): TaskStatus {
  return { ...status, wire: { ...readStatus(task, status) } };
}

export function readStatus(
  { id, agentId }: Pick<Task, "id" | "agentId">,
  { wire, state, uuid }: TaskStatus,
): WireStatus {
  const bytes = typeof wire === "string" ? Buffer.from(wire, "latin1") : wire;
  const decoded = bytes instanceof Uint8Array ? decodeStatus({ bytes, data: null }) : undefined;
  return {
    ...(decoded === undefined ? bytes : decoded.ok && decoded.value),
    task_id: { value: id },
    agent_id: { value: agentId },
    state,
    ...(uuid !== null && { uuid: Uint8Array.from(Buffer.from(uuid, "hex")) }),
  };
}

/** When the task's process started, in wall time. A health check's update replaces the first TASK_RUNNING. */
export function startedAt({ statuses, launchedAt }: Task): number {
  return statuses.find(({ state }) => state === "TASK_STARTING")?.at ?? launchedAt;
}
