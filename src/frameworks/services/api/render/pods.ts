// Renders pod statuses, for `/v2/pods/ID::status` and for pods in groups.

import { maxOf } from "../../../../kernel/lists.ts";
import { renderPodDefinition } from "../../definitions/index.ts";
import type {
  Endpoint,
  HealthCheck,
  PodContainer,
  PodDefinition,
  Resources,
} from "../../definitions/types.ts";
import type { Condition, Instance, InstanceTask, ServicesState, TaskFailure } from "../../model.ts";
import { instancesOf, renderImageDigests, specOf } from "./specs.ts";
import { isActiveTask, optionalTime, renderVolumes, roleOf, taskStateOf } from "./tasks.ts";
import { toTimestamp } from "./timestamp.ts";

/** Default resources of a pod's executor. */
const DEFAULT_EXECUTOR_RESOURCES: Required<Resources> = { cpus: 0.1, mem: 32, disk: 10, gpus: 0 };
const PRE_RUNNING_STATES: ReadonlySet<string> = new Set(["TASK_STAGING", "TASK_STARTING"]);

type PodInstanceState = "PENDING" | "STAGING" | "STABLE" | "DEGRADED" | "TERMINAL";

const STATES: Readonly<Partial<Record<Condition, PodInstanceState>>> = {
  Scheduled: "PENDING",
  Provisioned: "PENDING",
  Staging: "STAGING",
  Starting: "STAGING",
  Running: "STABLE",
  Unreachable: "DEGRADED",
  UnreachableInactive: "DEGRADED",
};

export interface PodView {
  readonly state: ServicesState;
  readonly nowMs: number;
}

/** @param spec the rendered definition */
export function renderPodStatus(
  { state, nowMs }: PodView,
  pod: PodDefinition,
  spec: object = renderPodDefinition(pod),
) {
  const all = instancesOf(state, pod.id);
  const placed = all.filter((instance) => instance.place !== undefined);
  const instances = placed.map((instance) => renderInstanceStatus(state, instance));
  const since = placed.length === 0 ? nowMs : maxOf(placed.map((instance) => instance.since));
  const failure = state.lastFailures.get(pod.id);
  return {
    id: pod.id,
    spec,
    ...renderImageDigests(state, pod),
    status: podState(state, pod, instances),
    statusSince: toTimestamp(since),
    instances,
    terminationHistory: failure === undefined ? [] : terminationsOf(all, failure),
    lastUpdated: toTimestamp(nowMs),
    lastChanged: toTimestamp(since),
  };
}

function podState(
  state: ServicesState,
  { id, scaling }: PodDefinition,
  instances: readonly { readonly status: PodInstanceState }[],
): string {
  const actions = [...state.deployments.values()].flatMap(({ steps }) => steps.flat());
  if (actions.some(({ action, specId }) => action === "StopPod" && specId === id)) return "TERMINAL";
  const stable = instances.filter(({ status }) => status === "STABLE").length;
  return stable >= scaling.instances ? "STABLE" : "DEGRADED";
}

function renderInstanceStatus(state: ServicesState, instance: Instance) {
  const spec = specOf(state, instance);
  const pod = spec?.kind === "pod" ? spec.definition : undefined;
  const containers = Object.entries(instance.tasks).map(([name, task]) =>
    renderContainer(
      instance,
      task,
      name,
      pod?.containers.find((each) => each.name === name),
    ),
  );
  const isUnhealthy = containers.some(({ conditions }) => conditions.some(({ value }) => value === "false"));
  const since = toTimestamp(instance.since);
  return {
    id: instance.id,
    ...statusOf(instance, isUnhealthy),
    statusSince: since,
    conditions: [],
    agentHostname: instance.place?.host,
    agentId: instance.place?.agentId,
    agentRegion: instance.place?.region,
    agentZone: instance.place?.zone,
    resources: sumOf(
      pod,
      containers.flatMap(({ resources }) => resources ?? []),
    ),
    networks: networksOf(instance, pod),
    containers,
    specReference: `/v2/pods${instance.specId}::versions/${instance.specVersion}`,
    localVolumes: renderVolumes(instance),
    lastUpdated: since,
    lastChanged: since,
    role: roleOf(state, instance),
  };
}

function statusOf(
  { condition }: Instance,
  isUnhealthy: boolean,
): { readonly status: PodInstanceState; readonly message?: string } {
  const status = STATES[condition] ?? "TERMINAL";
  if (status === "DEGRADED") return { status, message: "pod instance has become unreachable" };
  if (status === "STABLE" && isUnhealthy)
    return { status: "DEGRADED", message: "at least one container is not healthy" };
  return { status };
}

function renderContainer(
  instance: Instance,
  task: InstanceTask,
  name: string,
  container: PodContainer | undefined,
) {
  const isActive = isActiveTask(instance, task);
  const since = toTimestamp(task.startedAt ?? task.stagedAt ?? instance.since);
  return {
    name,
    status: taskStateOf(task),
    statusSince: since,
    conditions: healthOf(task, since, container?.healthCheck),
    containerId: task.id,
    endpoints: isActive
      ? (container?.endpoints ?? []).map((each, at) => renderEndpoint(each, at, task, container))
      : [],
    resources: isActive && container !== undefined ? withResourceDefaults(container.resources) : undefined,
    lastUpdated: since,
    lastChanged: since,
  };
}

function renderEndpoint(
  { name, hostPort }: Endpoint,
  at: number,
  { hostPorts, health }: InstanceTask,
  container: PodContainer | undefined,
): object {
  const { http, tcp } = container?.healthCheck ?? {};
  const isChecked = (http ?? tcp)?.endpoint === name;
  return {
    name,
    allocatedHostPort: hostPort === undefined ? undefined : hostPorts[at],
    healthy: isChecked ? health?.isHealthy : undefined,
  };
}

function healthOf(task: InstanceTask, since: string, check: HealthCheck | undefined) {
  if (check === undefined || PRE_RUNNING_STATES.has(taskStateOf(task))) return [];
  const reason = task.health === undefined ? "health-unreported-by-mesos" : "health-reported-by-mesos";
  const value = String(task.health?.isHealthy ?? false);
  return [{ name: "healthy", lastChanged: since, lastUpdated: since, value, reason }];
}

function withResourceDefaults({ cpus, mem, disk = 0, gpus = 0 }: Resources): Required<Resources> {
  return { cpus, mem, disk, gpus };
}

function sumOf(pod: PodDefinition | undefined, parts: readonly Required<Resources>[]): Required<Resources> {
  const start = { ...DEFAULT_EXECUTOR_RESOURCES, ...pod?.executorResources };
  return parts.reduce(
    (sum, part) => ({
      cpus: sum.cpus + part.cpus,
      mem: sum.mem + part.mem,
      disk: sum.disk + part.disk,
      gpus: sum.gpus + part.gpus,
    }),
    start,
  );
}

/** All containers of a pod share its networks. */
function networksOf({ tasks }: Instance, pod: PodDefinition | undefined): readonly object[] {
  const addresses = Object.values(tasks).flatMap(({ ipAddresses }) =>
    ipAddresses.map(({ ipAddress }) => ipAddress),
  );
  if (addresses.length === 0) return [];
  return [
    { name: pod?.networks?.find(({ name }) => name !== undefined)?.name, addresses: [...new Set(addresses)] },
  ];
}

/** Reports only the latest failure, and only while its instance still lists the failed task. */
function terminationsOf(instances: readonly Instance[], failure: TaskFailure): readonly object[] {
  for (const { id, tasks } of instances) {
    const task = Object.values(tasks).find((each) => each.id === failure.taskId);
    if (task === undefined) continue;
    return [
      {
        instanceID: id,
        startedAt: optionalTime(task.startedAt ?? task.stagedAt ?? failure.at),
        terminatedAt: toTimestamp(failure.at),
        message: failure.message,
        containers: [{ containerId: task.id, lastKnownState: failure.state }],
      },
    ];
  }
  return [];
}
