// GET /state in Mesos' pre-v1 format, which web UIs and scripts still read. It says `slave` for agent, and times are in
// seconds.

import { MESOS_VERSION } from "../../contract/api-version.ts";
import { encodeJson } from "../../contract/codec/codec.ts";
import { limitsJson, messageField } from "../../contract/codec/legacy-json.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type {
  Attribute,
  ExecutorInfo,
  FrameworkInfo,
  Resource,
  Task,
  TaskStatus,
} from "../../contract/types.ts";
import { formatAddress, parseAddress } from "../../kernel/address.ts";
import { isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { type AgentState, executorContainers, tasksWithin } from "./agent-state.ts";
import { executorInfoOf } from "./executor-info.ts";
import type { CompletedExecutor } from "./history.ts";
import { type Json, renderResources, reservedRole } from "./resources.ts";
import { drainFields, isQueued, taskView } from "./v1-state.ts";

const MS_PER_SECOND = 1_000;
const NANOSECONDS_PER_SECOND = 1_000_000_000n;
/** The agent capabilities that are advertised. */
const CAPABILITIES = ["MULTI_ROLE", "HIERARCHICAL_ROLE", "RESERVATION_REFINEMENT", "AGENT_DRAINING"];

export interface AgentProcessInfo {
  readonly flags: Readonly<Record<string, string>>;
  /** Wall clock. */
  readonly startedMs: number;
  /** `host:port` of the connected master. */
  readonly master: string | null;
}

export function legacyState(agentState: AgentState, processInfo: AgentProcessInfo): Json {
  const { settings, agentId, history } = agentState;
  const { info, ip, port } = settings;
  const resources = info.resources ?? [];
  const used = usedResources(agentState);
  const unreserved = resources.filter((each) => reservedRole(each) === null);
  return {
    version: MESOS_VERSION,
    start_time: processInfo.startedMs / MS_PER_SECOND,
    id: agentId ?? "",
    pid: `slave(1)@${formatAddress({ host: ip, port })}`,
    hostname: info.hostname,
    capabilities: CAPABILITIES,
    ...(info.domain === undefined ? {} : messageField("domain", messageTypes.DomainInfo, info.domain)),
    ...drainJson(agentState),
    resources: renderResources(resources),
    reserved_resources: byRole(resources, renderResources),
    unreserved_resources: renderResources(unreserved),
    reserved_resources_full: byRole(resources, (roleResources) => roleResources.map(fullResource)),
    unreserved_resources_full: unreserved.map(fullResource),
    reserved_resources_allocated: byRole(used, renderResources),
    unreserved_resources_allocated: renderResources(used.filter((each) => reservedRole(each) === null)),
    resource_providers: [],
    attributes: Object.fromEntries((info.attributes ?? []).map((each) => [each.name, attributeValue(each)])),
    ...masterName(processInfo.master),
    flags: processInfo.flags,
    frameworks: [...agentState.frameworks].map(([id, framework]) => liveFramework(agentState, id, framework)),
    completed_frameworks: history.frameworks().map(({ info: framework, executors }) =>
      frameworkJson(
        framework,
        [],
        executors.map((each) => completedExecutorJson(agentState, each)),
      ),
    ),
  };
}

function masterName(master: string | null): Json {
  const address = master === null ? null : parseAddress(master, 0);
  return address?.ok ? { master_hostname: address.value.host } : {};
}

/** Returns the resources allocated to live executors and tasks, regardless of actual usage. */
export function usedResources(agentState: AgentState): readonly Resource[] {
  const live = [...agentState.containers.values()].filter(({ phase }) => phase !== "ended");
  const tasks = [...agentState.tasks.values()].filter(({ state }) => !isTerminal(state));
  return [
    ...live.flatMap(({ executor }) => executor?.resources ?? []),
    ...tasks.flatMap(({ info }) => info.resources ?? []),
  ];
}

function drainJson(agentState: AgentState): Json {
  const { drain_config, estimated_drain_start_time } = drainFields(agentState);
  if (drain_config === undefined) return {};
  const since = (estimated_drain_start_time?.nanoseconds ?? 0n) / NANOSECONDS_PER_SECOND;
  return {
    ...messageField("drain_config", messageTypes.DrainConfig, drain_config),
    estimated_drain_start_time_seconds: Number(since),
  };
}

function liveFramework(agentState: AgentState, id: string, info: FrameworkInfo): Json {
  const executors = executorContainers(agentState, id).map((container) => {
    const tasks = tasksWithin(agentState, container.containerId);
    const completedTasks = agentState.history.tasksOf(container.containerId);
    const all = [...tasks.map((task) => taskView(agentState, task)), ...completedTasks];
    const executorView = { ...container, info: executorInfoOf(container, all), tasks: completedTasks };
    return executorJson(agentState, executorView, tasks);
  });
  const completed = agentState.history.executorsOf(id).map((each) => completedExecutorJson(agentState, each));
  return frameworkJson(info, executors, completed);
}

function frameworkJson(info: FrameworkInfo, executors: readonly Json[], completed: readonly Json[]): Json {
  return {
    id: info.id?.value ?? "",
    name: info.name,
    user: info.user,
    failover_timeout: info.failover_timeout ?? 0,
    checkpoint: info.checkpoint ?? false,
    hostname: info.hostname ?? "",
    ...(info.principal === undefined ? {} : { principal: info.principal }),
    ...(info.roles === undefined ? { role: info.role ?? "*" } : { roles: info.roles }),
    executors,
    completed_executors: completed,
  };
}

function completedExecutorJson(agentState: AgentState, executor: CompletedExecutor): Json {
  return executorJson(agentState, executor, []);
}

/** @param tasks the executor's tasks that have not completed */
function executorJson(
  agentState: AgentState,
  executor: CompletedExecutor,
  tasks: readonly TaskRecord[],
): Json {
  const { containerId, info, sandbox } = executor;
  const live = tasks.filter(({ state }) => !isTerminal(state));
  const allocated = [...(info.resources ?? []), ...live.flatMap((task) => task.info.resources ?? [])];
  const render = (predicate: (task: TaskRecord) => boolean) =>
    tasks.filter(predicate).map((task) => taskJson(taskView(agentState, task)));
  return {
    id: info.executor_id.value,
    name: info.name ?? "",
    source: info.source ?? "",
    container: containerId,
    directory: agentState.settings.absoluteSandbox(sandbox),
    resources: renderResources(allocated),
    ...roleOf([...allocated, ...executor.tasks.flatMap((task) => task.resources ?? [])]),
    ...labelsOf(info),
    ...(info.type === undefined ? {} : { type: info.type }),
    tasks: render((task) => !isQueued(task)),
    queued_tasks: render(isQueued),
    completed_tasks: executor.tasks.map(taskJson),
  };
}

function roleOf(resources: readonly Resource[]): Json {
  const role = resources.find((each) => each.allocation_info?.role !== undefined)?.allocation_info?.role;
  return role === undefined ? {} : { role };
}

function labelsOf({ labels }: Pick<ExecutorInfo | Task | TaskStatus, "labels">): Json {
  return labels === undefined ? {} : { labels: labels.labels ?? [] };
}

function taskJson(task: Task): Json {
  return {
    id: task.task_id.value,
    name: task.name,
    framework_id: task.framework_id.value,
    executor_id: task.executor_id?.value ?? "",
    slave_id: task.agent_id.value,
    state: task.state,
    resources: renderResources(task.resources ?? []),
    ...roleOf(task.resources ?? []),
    statuses: (task.statuses ?? []).map(statusJson),
    ...labelsOf(task),
    ...messageField("discovery", messageTypes.DiscoveryInfo, task.discovery),
    ...messageField("container", messageTypes.ContainerInfo, task.container),
    ...messageField("health_check", messageTypes.HealthCheck, task.health_check),
    ...(task.limits === undefined ? {} : { limits: limitsJson(task.limits) }),
  };
}

function statusJson(status: TaskStatus): Json {
  const { executor_pid: _pid, ...container } = status.container_status ?? {};
  const { healthy } = status;
  return {
    state: status.state,
    timestamp: status.timestamp ?? 0,
    ...labelsOf(status),
    ...(status.container_status === undefined
      ? {}
      : messageField("container_status", messageTypes.ContainerStatus, container)),
    ...(healthy === undefined ? {} : { healthy }),
  };
}

function byRole<Rendered>(
  resources: readonly Resource[],
  render: (roleResources: readonly Resource[]) => Rendered,
): Readonly<Record<string, Rendered>> {
  const roles = new Set(resources.flatMap((each) => reservedRole(each) ?? []));
  return Object.fromEntries(
    [...roles].map((role) => [role, render(resources.filter((each) => reservedRole(each) === role))]),
  );
}

/** Also sets the legacy `role` field, unless the reservation is refined. */
function fullResource(resource: Resource): Json {
  const { reservations = [] } = resource;
  const [only] = reservations;
  const json = JSON.parse(encodeJson(messageTypes.Resource, resource)) as Json;
  if (reservations.length > 1) return json;
  return { ...json, role: only?.role ?? resource.role ?? "*" };
}

function attributeValue({ type, scalar, text, ranges, set }: Attribute): unknown {
  if (type === "SCALAR") return scalar?.value ?? 0;
  if (type === "TEXT") return text?.value ?? "";
  if (type === "SET") return `{${(set?.item ?? []).join(", ")}}`;
  return `[${(ranges?.range ?? []).map(({ begin, end }) => `${begin}-${end}`).join(", ")}]`;
}
