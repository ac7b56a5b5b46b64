// Builds a ContainerSpec (command, environment, user, image, limits) from a TaskInfo or an ExecutorInfo. Unlike Mesos,
// the agent adds no resources to a command task, because it runs no executor process for it.

import { durationMs, durationText } from "../contract/durations.ts";
import type {
  CommandInfo,
  ContainerInfo,
  ExecutorInfo,
  FrameworkInfo,
  Resource,
  TaskInfo,
} from "../contract/types.ts";
import { addressText } from "../kernel/address.ts";
import type { ContainerId } from "../kernel/ids.ts";
import type { SupervisorSettings } from "./core.ts";
import { EXECUTOR_BACKOFF_MS_MAX, EXECUTOR_RECOVERY_MS, EXECUTOR_SHUTDOWN_GRACE_MS } from "./limits.ts";
import { limitsOfExecutor, limitsOfTask } from "./limits-of-tasks.ts";
import { sharedNetwork } from "./networks/joined-spec.ts";
import { networkAsked } from "./networks/wishes.ts";
import { type ContainerRecord, kindOf } from "./records.ts";
import { isBounded } from "./resizing.ts";
import type { ContainerLimits, ContainerSpec } from "./runtime.ts";
import { imageOf, wantsPull } from "./unsupported.ts";
import { mountsInSandbox } from "./volume-parents.ts";
import { wordsOf } from "./wishes/command.ts";
import { TERMINAL_VARIABLES, terminalOf } from "./wishes/terminal.ts";
import type { LinuxWishes } from "./wishes/types.ts";
import type { Sandboxes } from "./wishes/volumes.ts";
import { type Wishes, wishesOf } from "./wishes/wishes.ts";

export const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Where a container runs: the context that task and executor specs both need. */
export interface Placement {
  readonly settings: SupervisorSettings;
  readonly agentId: string;
  readonly containerId: ContainerId;
  readonly framework: FrameworkInfo;
  readonly frameworkId: string;
  /** Sandbox path, relative to the work directory. */
  readonly sandbox: string;
  /** The parent container, if any. */
  readonly pod?: ContainerRecord;
}

/** A pod has a sandbox but no process, so mounts outside the sandbox, rlimits and capabilities do not apply. */
export function podSpec(
  placement: Placement,
  executor: ExecutorInfo,
  limits: ContainerLimits,
): ContainerSpec {
  const user = userOf(executor.command ?? {}, placement.framework);
  const { network } = networkAsked(executor.container, null);
  const wishes = wishesOf({}, executor.container, true, sandboxesOf(placement));
  const { sharesIpc, shmBytes } = wishes.linux;
  // Retained for tasks that share their parent's IPC namespace.
  const ipc = {
    ...(sharesIpc === undefined ? {} : { sharesIpc }),
    ...(shmBytes === undefined ? {} : { shmBytes }),
  };
  const mounts = wishes.mounts.filter(({ target }) => !target.startsWith("/"));
  return {
    id: placement.containerId,
    argv: [],
    environment: {},
    ...(user === null ? {} : { user }),
    sandbox: placement.settings.absoluteSandbox(placement.sandbox),
    sandboxMount: placement.settings.sandboxMount,
    ...(network === undefined ? {} : { network }),
    ...(mounts.length === 0 ? {} : { mounts }),
    ...(Object.keys(ipc).length === 0 ? {} : { linux: ipc }),
    limits,
  };
}

/** @param executorId the pod's executor id for a task in a pod; otherwise the task id */
export function commandSpec(
  placement: Placement,
  task: TaskInfo,
  executorId: string = task.task_id.value,
  limits: ContainerLimits = limitsOfTask(task),
): ContainerSpec {
  const command = task.command ?? {};
  const environment = {
    ...baseEnvironment(placement, executorId, task.container),
    ...allocationRole(task.resources, placement.framework),
    MESOS_TASK_ID: task.task_id.value,
  };
  return specOf(placement, command, task.container, environment, limits);
}

/**
 * Includes the environment variables that Mesos guarantees to executors.
 * @param tasks the executor's initial tasks
 */
export function executorSpec(
  placement: Placement,
  executor: ExecutorInfo,
  tasks: readonly TaskInfo[],
): ContainerSpec {
  const command = executor.command ?? {};
  const grace = durationMs(executor.shutdown_grace_period, EXECUTOR_SHUTDOWN_GRACE_MS);
  const environment = {
    ...baseEnvironment(placement, executor.executor_id.value, executor.container),
    MESOS_HTTP_COMMAND_EXECUTOR: "0",
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: durationText(grace),
    ...recoveryEnvironment(placement.framework),
  };
  return specOf(placement, command, executor.container, environment, limitsOfExecutor(executor, tasks));
}

/** The user that a container runs as; null for the agent's own. */
export function userOf(command: CommandInfo, framework: FrameworkInfo): string | null {
  return command.user ?? (framework.user === "" ? null : framework.user);
}

/** Returns the container's own network or its pod's; undefined for the host network. */
function networkOf({ pod }: Placement, container: ContainerInfo | undefined): ContainerSpec["network"] {
  return networkAsked(container, null).network ?? (pod === undefined ? undefined : sharedNetwork(pod.spec));
}

/** Resolves a shared IPC namespace: it is the host's only if the parent itself uses the host's. */
function withIpcOf(around: ContainerRecord | undefined, linux: LinuxWishes): LinuxWishes {
  if (linux.sharesIpc !== true || around === undefined) return linux;
  const { sharesIpc, shmBytes, podIpc } = around.spec.linux ?? {};
  const isPod = kindOf(around) === "pod" && sharesIpc !== true;
  const shared = isPod
    ? { pod: around.containerId, ...(shmBytes === undefined ? {} : { shmBytes }) }
    : podIpc;
  if (shared === undefined) return linux;
  const { sharesIpc: _, ...others } = linux;
  return { ...others, podIpc: shared };
}

/** A container nested in a pod's container also counts against the pod's limits. */
function boundsOf(around: ContainerRecord | undefined): Pick<ContainerSpec, "group"> {
  if (around === undefined) return {};
  const group = kindOf(around) === "pod" && isBounded(around) ? around.containerId : around.spec.group;
  return group === undefined ? {} : { group };
}

/** @param agentEnvironment the variables that the agent sets; the command's variables override them */
export function specOf(
  placement: Placement,
  command: CommandInfo,
  container: ContainerInfo | undefined,
  given: Readonly<Record<string, string>>,
  limits: ContainerLimits,
): ContainerSpec {
  const { settings, containerId, framework, sandbox } = placement;
  const image = imageOf(container);
  const network = networkOf(placement, container);
  const terminal = terminalOf(container);
  const environment = terminal === null ? given : { ...TERMINAL_VARIABLES, ...given };
  const wishes = wishesOf(command, container, image !== undefined, sandboxesOf(placement));
  // As in Mesos, a Docker container ignores the framework's user.
  const user = wishes.user ?? (container?.type === "DOCKER" ? command.user : userOf(command, framework));
  return {
    id: containerId,
    ...wordsOf(command, container, wishes.entrypoint),
    environment: { ...environment, ...wishes.environment },
    ...(user == null ? {} : { user }),
    sandbox: settings.absoluteSandbox(sandbox),
    sandboxMount: settings.sandboxMount,
    ...(image === undefined ? {} : { image, agentVariables: agentVariables(environment, wishes) }),
    ...(image !== undefined && wantsPull(container) ? { pullAlways: true } : {}),
    ...(network === undefined ? {} : { network }),
    ...groupsOf({ ...wishes, linux: withIpcOf(placement.pod, wishes.linux) }),
    ...boundsOf(placement.pod),
    ...(terminal === null ? {} : { terminal }),
    limits: { ...limits, ...limitsOf(wishes) },
  };
}

function sandboxesOf({ settings, sandbox, pod }: Placement): Sandboxes {
  const own = settings.absoluteSandbox(sandbox);
  return pod === undefined ? { own } : { own, ...sandboxAround(settings, pod) };
}

/** Describes a container's sandbox for nested containers that mount parts of it. */
export function sandboxAround(
  settings: SupervisorSettings,
  { sandbox, spec }: ContainerRecord,
): Omit<Sandboxes, "own"> {
  return { parent: settings.absoluteSandbox(sandbox), parentMounts: mountsInSandbox(spec) };
}

function agentVariables(given: Readonly<Record<string, string>>, { environment }: Wishes): readonly string[] {
  return Object.keys(given).filter((name) => !Object.hasOwn(environment, name));
}

/** Omits empty options, to keep checkpoint records small. */
function groupsOf(wishes: Wishes): Pick<ContainerSpec, "mounts" | "linux" | "workingFolder" | "imageLogins"> {
  const { mounts, linux, workingFolder, imageLogins } = wishes;
  return {
    ...(mounts.length === 0 ? {} : { mounts }),
    ...(Object.keys(linux).length === 0 ? {} : { linux }),
    ...(workingFolder === undefined ? {} : { workingFolder }),
    ...(imageLogins === undefined ? {} : { imageLogins }),
  };
}

function limitsOf({ limits }: Wishes): Partial<ContainerLimits> {
  return limits.cpuQuotaMillis === undefined ? limits : { ...limits, cpuHard: true };
}

function baseEnvironment(
  placement: Placement,
  executorId: string,
  container: ContainerInfo | undefined,
): Record<string, string> {
  const { settings } = placement;
  const folder = settings.absoluteSandbox(placement.sandbox);
  const network = networkOf(placement, container);
  const agent = addressText({ host: settings.ip, port: settings.port });
  return {
    PATH: DEFAULT_PATH,
    // With its own network, the process must discover its address there.
    LIBPROCESS_IP: network === undefined ? settings.ip : "0.0.0.0",
    LIBPROCESS_PORT: "0",
    MESOS_AGENT_ENDPOINT: agent,
    ...(placement.pod !== undefined && network === undefined ? { MESOS_CONTAINER_IP: settings.ip } : {}),
    MESOS_CHECKPOINT: placement.framework.checkpoint === true ? "1" : "0",
    MESOS_DIRECTORY: folder,
    MESOS_EXECUTOR_ID: executorId,
    MESOS_FRAMEWORK_ID: placement.frameworkId,
    MESOS_SANDBOX: imageOf(container) === undefined ? folder : settings.sandboxMount,
    MESOS_SLAVE_ID: placement.agentId,
    MESOS_SLAVE_PID: `slave(1)@${agent}`,
  };
}

function recoveryEnvironment(framework: FrameworkInfo): Record<string, string> {
  if (framework.checkpoint !== true) return {};
  return {
    MESOS_RECOVERY_TIMEOUT: durationText(EXECUTOR_RECOVERY_MS),
    MESOS_SUBSCRIPTION_BACKOFF_MAX: durationText(EXECUTOR_BACKOFF_MS_MAX),
  };
}

/** The role that the resources were allocated to. */
function allocationRole(
  resources: readonly Resource[] | undefined,
  framework: FrameworkInfo,
): Record<string, string> {
  const allocated = resources?.find((resource) => resource.allocation_info?.role !== undefined);
  const role = allocated?.allocation_info?.role ?? framework.roles?.[0] ?? framework.role ?? "*";
  return { MESOS_ALLOCATION_ROLE: role };
}
