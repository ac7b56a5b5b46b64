// Renders app tasks in Marathon's format.
import type { Condition, Health, Instance, InstanceTask, ServicesState, TaskFailure } from "../../model.ts";
import { instancesOf, specOf } from "./specs.ts";
import { toTimestamp } from "./timestamp.ts";

/** Tasks in other states are rendered without ports, times and version. */
const ACTIVE: ReadonlySet<string> = new Set([
  "TASK_STAGING",
  "TASK_STARTING",
  "TASK_RUNNING",
  "TASK_KILLING",
  "TASK_UNREACHABLE",
]);
const LAUNCHING: ReadonlySet<Condition> = new Set(["Scheduled", "Provisioned"]);

/** Instances are immutable and load balancers poll all of them, so their rendering is cached. */
const cache: WeakMap<Instance, readonly ReturnType<typeof renderTask>[]> = new WeakMap();

export function renderTasks(state: ServicesState, instance: Instance) {
  const cached = cache.get(instance);
  if (cached !== undefined) return cached;
  const tasks = instance.place === undefined ? [] : Object.values(instance.tasks);
  const all = tasks.map((task) => renderTask(state, instance, task));
  cache.set(instance, all);
  return all;
}

export function renderAppTasks(state: ServicesState, appId: string) {
  return instancesOf(state, appId).flatMap((instance) => renderTasks(state, instance));
}

export function renderTask(state: ServicesState, instance: Instance, task: InstanceTask) {
  const { id, specId, specVersion, place } = instance;
  const isActive = isActiveTask(instance, task);
  return {
    appId: specId,
    healthCheckResults: resultsOf(task).map((health) => renderHealth(id, health)),
    host: place?.host,
    id: task.id,
    ipAddresses: task.ipAddresses,
    ports: isActive ? task.hostPorts.filter((port) => port > 0) : [],
    servicePorts: [],
    slaveId: place?.agentId,
    state: taskStateOf(task),
    stagedAt: isActive ? optionalTime(task.stagedAt) : undefined,
    startedAt: isActive ? optionalTime(task.startedAt) : undefined,
    version: isActive ? specVersion : undefined,
    localVolumes: renderVolumes(instance),
    region: place?.region,
    zone: place?.zone,
    role: roleOf(state, instance),
    member: instance.member?.number,
  };
}

export function taskStateOf({ state = "TASK_STAGING" }: InstanceTask): string {
  return state;
}

export function isActiveTask({ condition }: Instance, task: InstanceTask): boolean {
  return condition !== "UnreachableInactive" && ACTIVE.has(taskStateOf(task));
}

export function isLaunching({ condition }: Instance): boolean {
  return LAUNCHING.has(condition);
}

export function roleOf(state: ServicesState, instance: Instance): string {
  return specOf(state, instance)?.definition.role ?? "*";
}

export function renderVolumes({ specId, place }: Instance): readonly object[] {
  return (place?.volumes ?? []).map(({ containerPath, persistenceId }) => ({
    runSpecId: specId,
    containerPath,
    uuid: persistenceId.slice(persistenceId.lastIndexOf("#") + 1),
    persistenceId,
  }));
}

export function optionalTime(wallMs: number | undefined): string | undefined {
  return wallMs === undefined ? undefined : toTimestamp(wallMs);
}

/** Empty before the first result, and afterwards one entry per check. */
function resultsOf({ checks, health }: InstanceTask): readonly Health[] {
  if (checks === undefined) return health === undefined ? [] : [health];
  return checks.map((each) => each ?? { isHealthy: false, consecutiveFailures: 0 });
}

function renderHealth(instanceId: string, health: Health) {
  return {
    alive: health.isHealthy,
    consecutiveFailures: health.consecutiveFailures,
    firstSuccess: optionalTime(health.firstSuccess),
    instanceId: `instance [${instanceId}]`,
    lastFailure: optionalTime(health.lastFailure),
    lastFailureCause: health.lastFailureCause,
    lastSuccess: optionalTime(health.lastSuccess),
  };
}

/** An exit with status 0 counts towards a crash loop, but Marathon does not report it as a failure. */
export function renderFailure(appId: string, failure: TaskFailure): object | undefined {
  if (failure.state === "TASK_FINISHED") return undefined;
  return {
    appId,
    host: failure.host,
    message: failure.message,
    state: failure.state,
    taskId: failure.taskId,
    timestamp: toTimestamp(failure.at),
    version: failure.specVersion,
    slaveId: failure.agentId,
  };
}
