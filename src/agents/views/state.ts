// GET /state in Mesos' pre-v1 format, which web UIs and scripts still read. It says `slave` for agent, and times are in
// seconds.

import { MESOS_VERSION } from "../../contract/api-version.ts";
import { encodeJson } from "../../contract/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MessageType } from "../../contract/schema.ts";
import type {
  Attribute,
  ExecutorInfo,
  FrameworkInfo,
  Resource,
  Task,
  TaskStatus,
} from "../../contract/types.ts";
import { addressText, readAddress } from "../../kernel/address.ts";
import { isTerminal, type TaskRecord } from "../records.ts";
import { amounts, type Json, reservedRole } from "./amounts.ts";
import { executorInfoOf } from "./executor-info.ts";
import { type AgentFacts, executorsIn, tasksWithin } from "./facts.ts";
import type { PastExecutor } from "./history.ts";
import { drainFields, isQueued, shownTask } from "./lists.ts";

const MS_PER_SECOND = 1_000;
const NANOSECONDS_PER_SECOND = 1_000_000_000n;
/** The agent capabilities that are advertised. */
const CAPABILITIES = ["MULTI_ROLE", "HIERARCHICAL_ROLE", "RESERVATION_REFINEMENT", "AGENT_DRAINING"];

export interface AboutAgent {
  readonly flags: Readonly<Record<string, string>>;
  /** Wall clock. */
  readonly startedMs: number;
  /** `host:port` of the connected master. */
  readonly master: string | null;
}

export function legacyState(facts: AgentFacts, about: AboutAgent): Json {
  const { settings, agentId, history } = facts;
  const { info, ip, port } = settings;
  const resources = info.resources ?? [];
  const used = usedResources(facts);
  const free = resources.filter((each) => reservedRole(each) === null);
  return {
    version: MESOS_VERSION,
    start_time: about.startedMs / MS_PER_SECOND,
    id: agentId ?? "",
    pid: `slave(1)@${addressText({ host: ip, port })}`,
    hostname: info.hostname,
    capabilities: CAPABILITIES,
    ...(info.domain === undefined ? {} : part("domain", messageTypes.DomainInfo, info.domain)),
    ...drainJson(facts),
    resources: amounts(resources),
    reserved_resources: byRole(resources, amounts),
    unreserved_resources: amounts(free),
    reserved_resources_full: byRole(resources, (own) => own.map(fullResource)),
    unreserved_resources_full: free.map(fullResource),
    reserved_resources_allocated: byRole(used, amounts),
    unreserved_resources_allocated: amounts(used.filter((each) => reservedRole(each) === null)),
    resource_providers: [],
    attributes: Object.fromEntries((info.attributes ?? []).map((each) => [each.name, attributeValue(each)])),
    ...masterName(about.master),
    flags: about.flags,
    frameworks: [...facts.frameworks].map(([id, framework]) => liveFramework(facts, id, framework)),
    completed_frameworks: history.frameworks().map(({ info: past, executors }) =>
      frameworkOf(
        past,
        [],
        executors.map((each) => pastExecutor(facts, each)),
      ),
    ),
  };
}

function masterName(master: string | null): Json {
  const address = master === null ? null : readAddress(master, 0);
  return address?.ok ? { master_hostname: address.value.host } : {};
}

/** Returns the resources allocated to live executors and tasks, regardless of actual usage. */
export function usedResources(facts: AgentFacts): readonly Resource[] {
  const live = [...facts.containers.values()].filter(({ phase }) => phase !== "ended");
  const tasks = [...facts.tasks.values()].filter(({ state }) => !isTerminal(state));
  return [
    ...live.flatMap(({ executor }) => executor?.resources ?? []),
    ...tasks.flatMap(({ info }) => info.resources ?? []),
  ];
}

function drainJson(facts: AgentFacts): Json {
  const { drain_config, estimated_drain_start_time } = drainFields(facts);
  if (drain_config === undefined) return {};
  const since = (estimated_drain_start_time?.nanoseconds ?? 0n) / NANOSECONDS_PER_SECOND;
  return {
    ...part("drain_config", messageTypes.DrainConfig, drain_config),
    estimated_drain_start_time_seconds: Number(since),
  };
}

function liveFramework(facts: AgentFacts, id: string, info: FrameworkInfo): Json {
  const executors = executorsIn(facts, id).map((container) => {
    const tasks = tasksWithin(facts, container.containerId);
    const over = facts.history.tasksOf(container.containerId);
    const all = [...tasks.map((task) => shownTask(facts, task)), ...over];
    const past = { ...container, info: executorInfoOf(container, all), tasks: over };
    return executorOf(facts, past, tasks);
  });
  const completed = facts.history.executorsOf(id).map((each) => pastExecutor(facts, each));
  return frameworkOf(info, executors, completed);
}

function frameworkOf(info: FrameworkInfo, executors: readonly Json[], completed: readonly Json[]): Json {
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

function pastExecutor(facts: AgentFacts, executor: PastExecutor): Json {
  return executorOf(facts, executor, []);
}

/** @param tasks the executor's tasks that have not completed */
function executorOf(facts: AgentFacts, executor: PastExecutor, tasks: readonly TaskRecord[]): Json {
  const { containerId, info, sandbox } = executor;
  const live = tasks.filter(({ state }) => !isTerminal(state));
  const held = [...(info.resources ?? []), ...live.flatMap((task) => task.info.resources ?? [])];
  const shown = (isIn: (task: TaskRecord) => boolean) =>
    tasks.filter(isIn).map((task) => taskJson(shownTask(facts, task)));
  return {
    id: info.executor_id.value,
    name: info.name ?? "",
    source: info.source ?? "",
    container: containerId,
    directory: facts.settings.absoluteSandbox(sandbox),
    resources: amounts(held),
    ...roleOf([...held, ...executor.tasks.flatMap((task) => task.resources ?? [])]),
    ...labelsOf(info),
    ...(info.type === undefined ? {} : { type: info.type }),
    tasks: shown((task) => !isQueued(task)),
    queued_tasks: shown(isQueued),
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
    resources: amounts(task.resources ?? []),
    ...roleOf(task.resources ?? []),
    statuses: (task.statuses ?? []).map(statusJson),
    ...labelsOf(task),
    ...part("discovery", messageTypes.DiscoveryInfo, task.discovery),
    ...part("container", messageTypes.ContainerInfo, task.container),
    ...part("health_check", messageTypes.HealthCheck, task.health_check),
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
      : part("container_status", messageTypes.ContainerStatus, container)),
    ...(healthy === undefined ? {} : { healthy }),
  };
}

function limitsJson(limits: NonNullable<Task["limits"]>): Json {
  return Object.fromEntries(
    Object.entries(limits).map(([name, { value }]) => [name, Number.isFinite(value) ? value : "Infinity"]),
  );
}

function byRole<Shown>(
  resources: readonly Resource[],
  show: (own: readonly Resource[]) => Shown,
): Readonly<Record<string, Shown>> {
  const roles = new Set(resources.flatMap((each) => reservedRole(each) ?? []));
  return Object.fromEntries(
    [...roles].map((role) => [role, show(resources.filter((each) => reservedRole(each) === role))]),
  );
}

/** Also sets the legacy `role` field, unless the reservation is refined. */
function fullResource(resource: Resource): Json {
  const { reservations = [] } = resource;
  const [only] = reservations;
  const shown = JSON.parse(encodeJson(messageTypes.Resource, resource)) as Json;
  if (reservations.length > 1) return shown;
  return { ...shown, role: only?.role ?? resource.role ?? "*" };
}

function attributeValue({ type, scalar, text, ranges, set }: Attribute): unknown {
  if (type === "SCALAR") return scalar?.value ?? 0;
  if (type === "TEXT") return text?.value ?? "";
  if (type === "SET") return `{${(set?.item ?? []).join(", ")}}`;
  return `[${(ranges?.range ?? []).map(({ begin, end }) => `${begin}-${end}`).join(", ")}]`;
}

/** Renders a message as a JSON field in the v1 API's encoding; an empty object if the message is undefined. */
function part<Message>(name: string, type: MessageType<Message>, message: Message | undefined): Json {
  return message === undefined ? {} : { [name]: JSON.parse(encodeJson(type, message)) as unknown };
}
