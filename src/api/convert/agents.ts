// Converts agent registrations and reports to commands.
import type { AgentProperties } from "../../allocator/index.ts";
import type { RegisterAgent as RegisterFrame } from "../../contract/agent-protocol.ts";
import type { EncodedStatus, StatusSummary } from "../../contract/codec/encoded-status.ts";
import type { ReceivedReport } from "../../contract/codec/status-reports.ts";
import type { AgentInfo, Attribute } from "../../contract/types.ts";
import { knownArchitectures } from "../../kernel/agents/architecture.ts";
import {
  type AgentId,
  asId,
  type ExecutorId,
  type FrameworkId,
  type Millis,
  type TaskId,
} from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { AGENT_SPEC_FLAGS } from "../../migrations/contract/capability-flags.ts";
import type { Command, RegisterAgent, StatusUpdate } from "../../state/commands.ts";
import type { AgentSpec, TaskStatus } from "../../state/model.ts";
import type { AgentReport } from "../agents/messages.ts";
import { limitStatusSize } from "../agents/truncate-status.ts";
import { canonicalIp } from "./addresses.ts";
import { resourcesFromWire } from "./resources.ts";
import { millisOfSeconds } from "./times.ts";

/** Mesos' default for AgentInfo.port. */
const AGENT_PORT_DEFAULT = 5051;

/** Returns an error if the agent's resources are invalid. */
export function registerCommand(frame: RegisterFrame, connectionId: string): Result<RegisterAgent, string> {
  const spec = agentSpec(frame);
  if (!spec.ok) return spec;
  return ok({
    kind: "register-agent",
    agentId: frame.agentId === undefined ? null : asId<AgentId>(frame.agentId),
    ...(frame.moved === true ? { moved: true } : {}),
    ...(frame.isLeaving === true && { isLeaving: true }),
    ...(frame.disk && { disk: { ...frame.disk, id: (frame.instance ?? "").slice(0, 8).replace(/\W/g, "") } }),
    spec: spec.value,
    ...(frame.clusterNetwork === undefined ? {} : { network: frame.clusterNetwork }),
    connectionId,
    tasks: frame.tasks.map(({ frameworkId, taskId, state }) => ({
      frameworkId: asId<FrameworkId>(frameworkId),
      taskId: asId<TaskId>(taskId),
      state,
    })),
    executors: frame.executors.map(({ frameworkId, executor }) => ({
      frameworkId: asId<FrameworkId>(frameworkId),
      executorId: asId<ExecutorId>(executor.executor_id.value),
    })),
  });
}

/**
 * Returns null for frames that are not reports.
 * @param now the time for statuses without a timestamp
 */
export function reportCommand(frame: AgentReport, agentId: AgentId, now: Millis): Command | null {
  switch (frame.kind) {
    case "statuses":
      return updateCommand(frame.reports, agentId, now);
    case "executor-message":
      return { kind: "message-framework", agentId, ...executorOf(frame), data: frame.data };
    case "executor-exited":
      return { kind: "executor-exited", agentId, ...executorOf(frame), waitStatus: frame.waitStatus };
    case "leave":
      return { kind: "leave-agent", agentId, withinMs: frame.withinMs, mayWait: frame.mayWait };
    case "unregister":
      return { kind: "unregister-agent", agentId };
    case "network-status":
      return { kind: "report-network", agentId, report: frame.status };
    case "oversubscription": {
      const { cpuMillis, memoryMb, gate, withheldMb } = frame;
      const oversubscription = { cpuMillis, memoryMb, gate, ...(withheldMb ? { withheldMb } : {}) };
      return { kind: "report-oversubscription", agentId, oversubscription };
    }
    case "move-report":
      return { kind: "report-move", agentId, moveId: frame.moveId, report: frame.report };
    case "rbd-report":
      return { kind: "report-rbd", agentId, report: frame.report };
    case "retained":
      return { kind: "reclaim-volumes", agentId, volumes: frame.volumes };
    case "images-held":
    case "image-wanted":
    case "usage-index":
    case "usage-result":
    case "admission-result":
    case "backup-result":
    case "inventory":
    case "register":
    case "resume":
    case "network-applied":
    case "network-hashes":
    case "network-watch":
    case "network-snapshot-wanted":
    case "pong":
      return null;
  }
}

function updateCommand(reports: readonly ReceivedReport[], agentId: AgentId, now: Millis): Command {
  const updates = reports.map((report) => updateOf(report, now));
  const [update] = updates;
  return update !== undefined && updates.length === 1
    ? { kind: "update-status", agentId, ...update }
    : { kind: "update-statuses", agentId, updates };
}

function updateOf({ frameworkId, summary, status, latestState }: ReceivedReport, now: Millis): StatusUpdate {
  return {
    frameworkId: asId<FrameworkId>(frameworkId),
    taskId: asId<TaskId>(summary.taskId),
    status: statusOf(summary, limitStatusSize(status), now),
    latestState,
    ...(summary.healthy === undefined ? {} : { healthy: summary.healthy }),
  };
}

function statusOf({ state, uuid, timestamp }: StatusSummary, status: EncodedStatus, now: Millis): TaskStatus {
  const at = timestamp === null ? now : millisOfSeconds(timestamp);
  const { bytes: wire, data } = status;
  return data === null ? { state, uuid, at, wire } : { state, uuid, at, wire, data };
}

function executorOf(frame: { readonly frameworkId: string; readonly executorId: string }): {
  readonly frameworkId: FrameworkId;
  readonly executorId: ExecutorId;
} {
  return { frameworkId: asId(frame.frameworkId), executorId: asId(frame.executorId) };
}

function agentSpec({
  architecture,
  emulates,
  runsNoImages,
  movesVolumes,
  takesRbd,
  info,
  ip,
  version,
}: RegisterFrame): Result<AgentSpec, string> {
  const resources = resourcesFromWire(info.resources ?? []);
  if (!resources.ok) return err(resources.error);
  const address = canonicalIp(ip ?? "");
  const { id: _id, ...wire } = info;
  const attributes = (info.attributes ?? []).map((each) => [each.name, formatAttribute(each)] as const);
  return ok({
    hostname: info.hostname,
    ...(address === null ? {} : { ip: address }),
    port: info.port ?? AGENT_PORT_DEFAULT,
    resources: resources.value,
    attributes: Object.fromEntries(attributes),
    ...(typeof architecture === "string" && /^\w{1,16}$/.test(architecture) ? { architecture } : {}),
    ...(Array.isArray(emulates) ? { emulates: knownArchitectures(emulates) } : {}),
    ...(runsNoImages === true ? { runsNoImages } : {}),
    ...AGENT_SPEC_FLAGS,
    ...(movesVolumes === true ? { movesVolumes } : {}),
    ...(takesRbd === true ? { takesRbd } : {}),
    facts: constraintInputs(info),
    version,
    wire,
  });
}

/** Mesos' constraints match only the first attribute with a given name, and compare only TEXT values. */
function constraintInputs({ hostname, attributes = [], domain }: AgentInfo): AgentProperties {
  const { region, zone } = domain?.fault_domain ?? {};
  return {
    hostname,
    region: region?.name ?? null,
    zone: zone?.name ?? null,
    attributes: attributes.map(({ name, type, text }) => ({
      name,
      text: type === "TEXT" ? (text?.value ?? "") : null,
    })),
  };
}

function formatAttribute({ type, scalar, ranges, set, text }: Attribute): string {
  switch (type) {
    case "SCALAR":
      return String(scalar?.value ?? 0);
    case "RANGES":
      return `[${(ranges?.range ?? []).map(({ begin, end }) => `${begin}-${end}`).join(", ")}]`;
    case "SET":
      return `{${(set?.item ?? []).join(", ")}}`;
    case "TEXT":
      return text?.value ?? "";
  }
}
