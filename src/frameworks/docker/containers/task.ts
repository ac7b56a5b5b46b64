// Builds the task that runs a container once.

import { TIME_LIMIT_LABEL } from "../../../contract/batch-tasks.ts";
import { SHARED_PREFIX } from "../../../contract/container-options/network-spec.ts";
import { RUN_OPTIONS_PARAMETER } from "../../../contract/container-options/run-options.ts";
import { layerParameters } from "../../../contract/layers/request.ts";
import { isOnAgent, namedVolume, type VolumeRequest } from "../../../contract/named-volumes.ts";
import { FORWARD_LOGS_LABEL } from "../../../contract/task-logs.ts";
import type { CommandInfo, ContainerInfo, Labels, TaskInfo } from "../../../contract/types.ts";
import { architectureConstraint } from "../../../kernel/agents/architecture.ts";
import { BATCH_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { RESTART_GROUP_LABEL } from "../../../kernel/declarations/restart-group.ts";
import { CREATOR_LABEL, WORKLOAD_LABEL, workloadLabel } from "../../../kernel/declarations/workload.ts";
import {
  clusterNetworkConstraints,
  type Demand,
  gpuTypeConstraints,
  killPolicyWithGrace,
  poolConstraints,
} from "../../sdk/index.ts";
import { placementLabelFor } from "../../sdk/placement/label.ts";
import { restartGroupOf } from "../core/restarts.ts";
import type { Container, ContainerDefinition } from "../model.ts";
import { isOneOff, pathOfContainer } from "../model.ts";
import { taskNetworkFields } from "../networks/task-networks.ts";
import { ARCHITECTURE } from "../system/architecture.ts";
import { beforeUpload, secretFileVolumes } from "../uploads/mounts.ts";
import { clusterVolumeName } from "../volumes/names.ts";
import type { ContainerConfig } from "./api-types.ts";
import { STOP_SECONDS_DEFAULT, STOP_SECONDS_FOREVER } from "./limits.ts";
import { gpuTypeOf, type Requests, resourceLimits, resourceRequests } from "./resources.ts";
import { runOptionsOf } from "./run-options.ts";

const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The part of a container that determines its tasks. */
export type Launchable = Pick<
  Container,
  "id" | "namespace" | "name" | "createdBy" | "definition" | "endpoints"
>;

export interface TaskOptions {
  readonly taskId: string;
  /** The task only creates the writable layer. */
  readonly isLayerOnly: boolean;
  /** The launch fails if the agent does not have the writable layer. */
  readonly hasLayer: boolean;
  readonly networkTaskId?: string | undefined;
}

export function taskOf(
  container: Launchable,
  options: TaskOptions,
): Omit<TaskInfo, "agent_id" | "resources"> {
  const { config, hostConfig } = container.definition;
  const seconds = config.StopTimeout ?? STOP_SECONDS_DEFAULT;
  return {
    name: container.name,
    task_id: { value: options.taskId },
    command: commandOf(config),
    container: containerInfoOf(container, options),
    labels: labelsOf(container),
    limits: resourceLimits(hostConfig),
    kill_policy: killPolicyWithGrace(
      seconds < 0 ? STOP_SECONDS_FOREVER : Math.min(seconds, STOP_SECONDS_FOREVER),
    ),
  };
}

export function requestsOf({ definition }: Pick<Container, "definition">): Requests {
  return resourceRequests(definition.hostConfig);
}

/** The volumes that bind the container to an agent. The names are those of the masters' listing. */
export function volumeRequestsOf(
  container: Pick<Container, "namespace" | "definition">,
): readonly VolumeRequest[] {
  return mountedVolumes(container).filter(isOnAgent);
}

export function mountedVolumes({
  namespace,
  definition,
}: Pick<Container, "namespace" | "definition">): readonly VolumeRequest[] {
  return definition.mounts.flatMap(({ Name, Destination, RW, options }) =>
    Name === undefined
      ? []
      : { name: clusterVolumeName(namespace, Name), containerPath: Destination, readOnly: !RW, ...options },
  );
}

export function argvOf({ Entrypoint, Cmd }: ContainerConfig): readonly string[] {
  return [...(Entrypoint ?? []), ...(Cmd ?? [])];
}

/** Variables are secrets, which the masters encrypt in the log and show to nobody. */
function commandOf(config: ContainerConfig): CommandInfo {
  const argv = argvOf(config);
  const variables = [...environmentOf(config)].map(([name, value]) =>
    value === ""
      ? { name, value }
      : ({ name, type: "SECRET", secret: { type: "VALUE", value: { data: Buffer.from(value) } } } as const),
  );
  return {
    shell: false,
    value: argv[0] ?? "",
    arguments: argv,
    environment: { variables },
    ...(config.User === "" ? {} : { user: config.User }),
  };
}

/** An entry without `=` unsets the variable. The runtime adds HOME, and TERM for a terminal. */
function environmentOf({ Env, Hostname }: ContainerConfig): ReadonlyMap<string, string> {
  const variables = new Map([["PATH", DEFAULT_PATH]]);
  if (Hostname !== "") variables.set("HOSTNAME", Hostname);
  for (const entry of Env ?? []) {
    const at = entry.indexOf("=");
    if (at < 0) variables.delete(entry);
    else variables.set(entry.slice(0, at), entry.slice(at + 1));
  }
  return variables;
}

function containerInfoOf(
  container: Launchable,
  { isLayerOnly, hasLayer, networkTaskId }: TaskOptions,
): ContainerInfo {
  const { id, namespace, definition } = container;
  const { config, imageReference } = definition;
  const mounts = isLayerOnly ? beforeUpload(definition.mounts) : definition.mounts;
  const { network, network_infos } = taskNetworkFields(container);
  return {
    type: "DOCKER",
    docker: {
      image: imageReference,
      network,
      ...(definition.hostConfig.Privileged === true && { privileged: true }),
      run_options: runOptionsOf(definition),
      parameters: [
        { key: "bare", value: "true" },
        RUN_OPTIONS_PARAMETER,
        ...(networkTaskId === undefined ? [] : [{ key: "net", value: SHARED_PREFIX + networkTaskId }]),
        ...layerParameters({ id, mustExist: hasLayer, isLayerOnly }),
      ],
    },
    volumes: [
      ...mountedVolumes({ namespace, definition: { ...definition, mounts } }).map(namedVolume),
      ...secretFileVolumes(definition),
    ],
    ...(network === "USER" ? { network_infos } : {}),
    ...(config.Hostname === "" ? {} : { hostname: config.Hostname }),
    ...terminalOf(definition),
  };
}

function terminalOf({ config, hostConfig }: ContainerDefinition): Pick<ContainerInfo, "tty_info"> {
  if (!config.Tty) return {};
  const [rows = 0, columns = 0] = hostConfig.ConsoleSize ?? [];
  return { tty_info: rows > 0 && columns > 0 ? { window_size: { rows, columns } } : {} };
}

/** The variable counts as it does in other workloads, although a container's environment is not in its task's command. */
function forwardLogsOf({ config, hostConfig }: ContainerDefinition): string | undefined {
  if (hostConfig.LogConfig?.Type === "none") return "false";
  const prefix = `${FORWARD_LOGS_LABEL}=`;
  const variable = config.Env?.findLast((each) => each.startsWith(prefix))?.slice(prefix.length);
  return config.Labels[FORWARD_LOGS_LABEL] ?? variable;
}

function labelsOf(container: Launchable): Labels {
  const { id, createdBy, definition } = container;
  const { Labels: labels } = definition.config;
  const entries = Object.entries({
    [WORKLOAD_LABEL]: workloadLabel({ kind: "container", path: pathOfContainer(container) }).value,
    [CREATOR_LABEL]: createdBy ?? undefined,
    [BATCH_LABEL.key]: isOneOff(container) ? BATCH_LABEL.value : undefined,
    [TIME_LIMIT_LABEL]: labels[TIME_LIMIT_LABEL],
    [FORWARD_LOGS_LABEL]: forwardLogsOf(definition),
    [RESTART_GROUP_LABEL]: restartGroupOf(container),
    "tepui.docker.container": id,
    "tepui.docker.created-by": createdBy ?? undefined,
    "com.docker.compose.project": labels["com.docker.compose.project"],
    "com.docker.compose.service": labels["com.docker.compose.service"],
  });
  const own = entries.flatMap(([key, value]) => (value === undefined ? [] : { key, value }));
  const selectsAgents =
    (definition.agentIds ?? gpuTypeOf(definition.hostConfig) ?? poolOf(container)) !== undefined;
  if (!selectsAgents && volumeRequestsOf(container).length === 0) return { labels: own };
  return { labels: [...own, placementLabelFor(describeContainer(container))] };
}

function poolOf({ definition }: Launchable): string | undefined {
  return definition.config.Labels.TEPUI_POOL?.trim() || undefined;
}

/** What the container's tasks need on any agent. */
export function describeContainer(container: Launchable): Demand {
  const { definition } = container;
  const { hostConfig, agentIds } = definition;
  const networks = container.endpoints.map(({ taskNetwork }) => taskNetwork);
  // A builder has no image in the catalog. It runs the programs of base images, which are pulled for the engine's architecture.
  const isBuilder = definition.isInternal === true && definition.imageId === "";
  const ofBuilder = isBuilder ? [architectureConstraint((each) => each === ARCHITECTURE)] : [];
  return {
    resources: { ...requestsOf(container) },
    namedVolumes: volumeRequestsOf(container),
    constraints: [
      [
        ...clusterNetworkConstraints(networks),
        ...gpuTypeConstraints(gpuTypeOf(hostConfig)),
        ...poolConstraints(poolOf(container)),
        ...ofBuilder,
      ],
    ],
    networks,
    containerImages: [definition.imageReference],
    ...(agentIds && { agentIds }),
  };
}
