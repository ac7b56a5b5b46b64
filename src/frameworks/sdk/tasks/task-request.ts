// A task description for framework authors, and its conversion to a Mesos TaskInfo.

import { RESOLVE_TAG_LABEL } from "../../../contract/image-labels.ts";
import {
  isOnAgent,
  namedVolume,
  type VolumeRequest,
  volumeRequests,
} from "../../../contract/named-volumes.ts";
import { PRIORITY_LABEL } from "../../../contract/priority-label.ts";
import { DEMAND_LABEL, GANG_LABEL, PREEMPTIBLE_LABEL } from "../../../contract/queue-labels.ts";
import type {
  CommandInfo,
  CommandInfoURI,
  ContainerInfo,
  DurationInfo,
  KillPolicy,
  Offer,
  Resource,
  TaskInfo,
} from "../../../contract/types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { BATCH_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { restartGroupLabel } from "../../../kernel/declarations/restart-group.ts";
import { creatorLabels, type Workload, workloadLabel } from "../../../kernel/declarations/workload.ts";
import { choosePorts } from "../../../placement/resources/ports.ts";
import { gpuTypeConstraints, type OfferConstraint, poolConstraints } from "../scheduler/offer-preferences.ts";
import { placementLabel } from "../scheduler/placement-label.ts";
import { type TaskHealthCheck, toCommandInfo, toHealthCheck } from "./health-check.ts";
import { networkInfos } from "./networks.ts";
import { type PublishedPort, portsResource, requestedPorts } from "./ports.ts";

/** A task to run, for `taskInfo` and `runTasks`. */
export interface TaskRequest {
  /** The task id, unique within the framework. `runTasks` appends `.2`, `.3` and so on for retries. */
  readonly id: string;
  /** The display name. Default: the id. */
  readonly name?: string;
  /** The number of CPUs, with a precision of 0.001. */
  readonly cpus: number;
  /** Memory, in MB. */
  readonly mem: number;
  /** The number of GPUs. The framework needs the option `gpus`. Default: 0. */
  readonly gpus?: number;
  /** Words of the GPUs' model, such as `a100`. `runTasks` selects the agents by them. Default: any model. */
  readonly gpuType?: string;
  /** `runTasks` uses only the agents of this pool, even if it is reserved. Default: any agent outside reserved pools. */
  readonly pool?: string;
  /** `runTasks` uses only the agents that satisfy all of these. */
  readonly constraints?: readonly OfferConstraint[];
  /** A command line for /bin/sh, or an argument vector. An empty array runs the image's default command. */
  readonly command: string | readonly string[];
  /** The container image: a reference, or the path of an OCI archive on the agent. Requires the containerd runtime. */
  readonly image?: string;
  /** Runs the image that the tag points to in the registry now. By default, an agent that has the tag runs its copy. */
  readonly resolvesTag?: boolean;
  /**
   * The network to join: `host`, `bridge`, `none` (loopback only), `cluster`, a named network, or a CNI network of the
   * agent. Default: `bridge` if the task publishes ports, otherwise `host`.
   */
  readonly network?: string;
  /** Further networks to join with the same address: `cluster` or named networks. */
  readonly networks?: readonly string[];
  /** Names that resolve to the task for the other members of its networks. Implies `cluster` if no network is given. */
  readonly aliases?: readonly string[];
  /**
   * Service names such as `db.shop`. While the task is ready, it receives connections to the virtual address of
   * `db.shop.svc.mesos`. Implies `cluster` if no network is given.
   */
  readonly serviceNames?: readonly string[];
  /** The suffix for short service names: with `shop`, `db` resolves to `db.shop`. Implies `cluster` if no network is given. */
  readonly scope?: string;
  /** Container ports to publish on the agent. */
  readonly ports?: readonly PublishedPort[];
  /** Named volumes to mount. `runTasks` launches the task on their agent. */
  readonly namedVolumes?: readonly VolumeRequest[];
  /** Additional ContainerInfo fields. */
  readonly container?: Partial<ContainerInfo>;
  /** Resource limits above the requested amounts, for example `{ mem: { value: 512 } }` (in MB). */
  readonly limits?: NonNullable<TaskInfo["limits"]>;
  /** The user whose usage the task counts toward in `tepui usage`. Default: the framework's principal. */
  readonly createdBy?: string;
  /** The Unix user that runs the command. Default: the framework's user. */
  readonly user?: string;
  /** Environment variables of the command. */
  readonly environment?: Readonly<Record<string, string>>;
  /**
   * Environment variables whose values the master reads from secrets at launch. Each value is `STORE/KEY` for an entry in
   * one of the principal's stores, or `secret:shop/token` for a secret of the namespace `shop`.
   */
  readonly secrets?: Readonly<Record<string, string>>;
  /**
   * Files to fetch into the sandbox before the command starts; archives are extracted. Each is an HTTP or HTTPS URL, an
   * absolute path on the agent, or a Mesos `CommandInfo.URI`.
   */
  readonly uris?: readonly (string | CommandInfoURI)[];
  /** Seconds from SIGTERM to SIGKILL when the task is killed. Default: the agent's setting, normally 3. */
  readonly killGraceSeconds?: number;
  /** A health check that the agent runs. Without one, a running task counts as healthy. */
  readonly healthCheck?: TaskHealthCheck;
  /** An integer. Higher priorities are launched first, are preempted last, and may preempt lower ones in their role. Default: 0. */
  readonly priority?: number;
  /** The `id` of the demand that the task belongs to. */
  readonly demandId?: string;
  /** The `id` of the task's gang, whose tasks are preempted together. */
  readonly gangId?: string;
  /** The agent kills the task after it has run for this long. It then ends as TASK_FAILED. */
  readonly timeLimitSeconds?: number;
  /** Lets another role's fair share preempt the task within its time limit. Default: false. */
  readonly preemptible?: boolean;
  /** The task ends by itself, so a drain can wait for it, and its namespace's time limits apply. Default: true with a time limit, in a gang and in `runTasks`. */
  readonly batch?: boolean;
  /** What the task belongs to. `tepui why`, the web UI and the history name the task after it. */
  readonly workload?: Workload;
  /** Marks a long-running task. When it ends, its resources are held for the next task of this group. See `Restart`. */
  readonly restartGroup?: string;
}

/** The location of a task's sandbox. */
export interface SandboxAddress {
  /** `host:port` of the agent. */
  readonly agent: string;
  /** The sandbox's virtual path in the agent's files API. */
  readonly path: string;
}

/**
 * Builds a TaskInfo for the offer's agent and role.
 * @throws Error if the offer lacks the ports that the task publishes
 */
export function taskInfo(taskId: string, request: TaskRequest, offer: Offer): TaskInfo {
  const offered = (offer.resources ?? []).filter(({ name }) => name === "ports");
  const hostPorts = choosePorts(
    requestedPorts(request.ports),
    offered.map(({ ranges }) => ranges?.range ?? []),
    () => 0,
  );
  if (hostPorts === null) throw new Error(`the offer does not have the ports that "${taskId}" publishes`);
  const role = offer.allocation_info?.role;
  const allocation = role === undefined ? {} : { allocation_info: { role } };
  const scalar = (name: string, value: number): Resource => ({
    name,
    type: "SCALAR",
    scalar: { value },
    ...allocation,
  });
  const resources = [
    scalar("cpus", request.cpus),
    scalar("mem", request.mem),
    ...(request.gpus ? [scalar("gpus", request.gpus)] : []),
    ...(hostPorts.length === 0 ? [] : [{ ...portsResource(hostPorts), ...allocation }]),
  ];
  return taskInfoWith(taskId, request, offer, { resources, hostPorts });
}

export interface Allocated {
  readonly resources: readonly Resource[];
  /** One for each of the request's ports. */
  readonly hostPorts: readonly number[];
}

export function taskInfoWith(
  taskId: string,
  request: TaskRequest,
  offer: Offer,
  { resources, hostPorts }: Allocated,
): TaskInfo {
  return {
    name: request.name ?? request.id,
    task_id: { value: taskId },
    agent_id: offer.agent_id,
    resources,
    command: commandInfo(request),
    ...containerFields(request, hostPorts),
    ...labelFields(request),
    ...(request.limits === undefined ? {} : { limits: request.limits }),
    ...(request.killGraceSeconds === undefined
      ? {}
      : { kill_policy: killPolicyWithGrace(request.killGraceSeconds) }),
    ...(request.timeLimitSeconds === undefined
      ? {}
      : { max_completion_time: durationOf(request.timeLimitSeconds) }),
    ...(request.healthCheck === undefined ? {} : { health_check: toHealthCheck(request.healthCheck) }),
  };
}

/** Returns the task's named volumes, including those in its `container`. The masters reject invalid ones at launch. */
export function volumesOf({ namedVolumes = [], container }: TaskRequest): readonly VolumeRequest[] {
  const own = namedVolumes.filter(isOnAgent);
  if (container === undefined) return own;
  const requests = volumeRequests({ type: "MESOS", ...container });
  return requests.ok ? [...own, ...requests.value] : own;
}

/** @param graceSeconds time from SIGTERM to SIGKILL */
export function killPolicyWithGrace(graceSeconds: number): KillPolicy {
  return { grace_period: durationOf(graceSeconds) };
}

function durationOf(seconds: number): DurationInfo {
  return { nanoseconds: BigInt(Math.round(seconds * 1_000_000_000)) };
}

function labelFields({
  priority = 0,
  workload,
  restartGroup,
  createdBy,
  demandId,
  gangId,
  gpuType,
  pool,
  preemptible,
  image,
  resolvesTag,
  timeLimitSeconds,
  batch = timeLimitSeconds !== undefined || gangId !== undefined,
}: TaskRequest): Pick<TaskInfo, "labels"> {
  const constraints = [...gpuTypeConstraints(gpuType), ...poolConstraints(pool)];
  const labels = [
    ...(priority === 0 ? [] : [{ key: PRIORITY_LABEL, value: String(priority) }]),
    ...(workload === undefined ? [] : [workloadLabel(workload)]),
    ...(restartGroup === undefined ? [] : [restartGroupLabel(restartGroup)]),
    ...creatorLabels(createdBy),
    ...(demandId === undefined ? [] : [{ key: DEMAND_LABEL, value: demandId }]),
    ...(gangId === undefined ? [] : [{ key: GANG_LABEL, value: gangId }]),
    ...(preemptible === true ? [{ key: PREEMPTIBLE_LABEL, value: "true" }] : []),
    ...(resolvesTag === true && image?.includes("@") === false
      ? [{ key: RESOLVE_TAG_LABEL, value: "true" }]
      : []),
    ...(batch ? [BATCH_LABEL] : []),
    ...(constraints.length === 0 ? [] : [placementLabel({ constraints: [constraints] })]),
  ];
  return labels.length === 0 ? {} : { labels: { labels } };
}

function containerFields(request: TaskRequest, hostPorts: readonly number[]): Pick<TaskInfo, "container"> {
  const { image, container, namedVolumes = [] } = request;
  const infos = networkInfos(request, hostPorts);
  if (image === undefined && infos.length === 0 && container === undefined && namedVolumes.length === 0)
    return {};
  const mesos =
    image === undefined ? {} : { mesos: { image: { type: "DOCKER", docker: { name: image } } } as const };
  const networks = infos.length === 0 ? {} : { network_infos: infos };
  const volumes =
    namedVolumes.length === 0
      ? {}
      : { volumes: [...(container?.volumes ?? []), ...namedVolumes.map(namedVolume)] };
  return { container: { type: "MESOS", ...mesos, ...networks, ...container, ...volumes } };
}

function commandInfo(request: TaskRequest): CommandInfo {
  const { command } = request;
  const variables = [
    ...Object.entries(request.environment ?? {}).map(([name, value]) => ({ name, value })),
    ...Object.entries(request.secrets ?? {}).map(
      ([name, source]) =>
        ({ name, type: "SECRET", secret: { type: "REFERENCE", reference: { name: source } } }) as const,
    ),
  ];
  const uris = (request.uris ?? []).map((uri) => (typeof uri === "string" ? { value: uri } : uri));
  return {
    ...toCommandInfo(command),
    ...(uris.length === 0 ? {} : { uris }),
    ...(request.user === undefined ? {} : { user: request.user }),
    ...(variables.length === 0 ? {} : { environment: { variables } }),
  };
}

/** Returns undefined if the offer has no agent address. A command task's executor id equals its task id. */
export function sandboxAddress(offer: Offer, taskId: string): SandboxAddress | undefined {
  const address = offer.url?.address;
  if (address?.port === undefined) return undefined;
  return {
    agent: formatAddress({ host: address.ip ?? address.hostname ?? offer.hostname, port: address.port }),
    path: `/frameworks/${offer.framework_id.value}/executors/${taskId}/runs/latest`,
  };
}
