// Shows a service's task as a container.
import { DOCKER_SOCKET_PARAMETER } from "../../../../contract/container-options/docker-parameters.ts";
import type { AppDefinition } from "../../../services/public.ts";
import type { ContainerConfig, HostConfig } from "../../containers/api-types.ts";
import { mergeConfig } from "../../containers/request/config.ts";
import type { AgentSummary, ResolvedImage } from "../../engine.ts";
import type { Container, ContainerMount, Endpoint, Health } from "../../model.ts";
import type { Network } from "../../networks/model.ts";
import { appAt } from "../app-state.ts";
import type { SwarmTask, TaskContainer } from "../model.ts";
import { hostEntries } from "../spec/container.ts";
import { attachedNetworksOf } from "../spec/names.ts";
import type { Mount } from "../spec/types.ts";
import { containerIdOf } from "../tasks.ts";

export interface Surroundings {
  readonly agent: AgentSummary | undefined;
  readonly networks: readonly Network[];
  /** Undefined if the catalog lacks the image, because only agents have pulled it. */
  readonly image: ResolvedImage | undefined;
}

/** Undefined if the task has no container, or its agent is unreachable. */
export function containerOf(
  task: SwarmTask,
  { agent, networks, image }: Surroundings,
): TaskContainer | undefined {
  const { service, taskId, live, exitCode, since } = task;
  const isStarted = live?.startedAt !== undefined && live.containerId !== undefined;
  if (taskId === undefined || agent === undefined || (!isStarted && exitCode === undefined)) return undefined;
  const app = appAt(service, task.version);
  const endpoints = attachedNetworksOf(task.spec, networks).map(
    ({ network: { id, name, taskNetwork }, aliases }): Endpoint => ({
      networkId: id,
      name,
      taskNetwork,
      settings: { Aliases: aliases.length === 0 ? null : aliases },
    }),
  );
  const ipAddress = live?.ipAddresses[0]?.ipAddress;
  const health = healthOf(task, app);
  const container: Container = {
    id: containerIdOf(taskId),
    namespace: service.namespace,
    name: task.name,
    createdAt: live?.stagedAt ?? since,
    createdBy: null,
    definition: {
      imageId: image?.id ?? "",
      imageReference: app.container?.docker?.image ?? service.image,
      config: configOf(task, image),
      hostConfig: hostConfigOf(task, endpoints),
      mounts: (task.spec.TaskTemplate.ContainerSpec.Mounts ?? []).flatMap((mount) => mountOf(mount, app)),
      // The app decides this, and `authorizeEntry` checks the app.
      hasNoNewPrivileges: true,
    },
    endpoints,
    status: exitCode === undefined ? "running" : "exited",
    exitCode: exitCode ?? 0,
    error: "",
    isOomKilled: false,
    startedAt: live?.startedAt ?? since,
    ...(exitCode !== undefined && { finishedAt: since }),
    ...(health && { health }),
    restartCount: 0,
    ports: [],
    runs: [
      {
        taskId,
        frameworkId: service.state.frameworkId ?? "",
        agentId: agent.id,
        agentAddress: agent.address,
        ...(live?.containerId && { containerId: live.containerId }),
        ...(ipAddress && { ipAddress }),
      },
    ],
  };
  return { ...container, service: { name: service.name, app } };
}

function configOf(task: SwarmTask, image: ResolvedImage | undefined): ContainerConfig {
  const { service, spec, id, name, agentId = "" } = task;
  const { Image, Command, Args, Dir, TTY = false, ...own } = spec.TaskTemplate.ContainerSpec;
  const { Hostname = "", Env = [], User, StopSignal, Healthcheck, StopGracePeriod } = own;
  const given = {
    Image,
    Env,
    Tty: TTY,
    ...(Command && { Entrypoint: Command }),
    ...(Args && { Cmd: Args }),
    ...(Dir && { WorkingDir: Dir }),
    ...(User && { User }),
    ...(StopSignal && { StopSignal }),
    ...(Healthcheck && { Healthcheck }),
    ...(StopGracePeriod !== undefined && { StopTimeout: Math.ceil(StopGracePeriod / 1e9) }),
    Labels: {
      ...own.Labels,
      "com.docker.swarm.node.id": agentId,
      "com.docker.swarm.service.id": service.id,
      "com.docker.swarm.service.name": service.name,
      "com.docker.swarm.task": "",
      "com.docker.swarm.task.id": id,
      "com.docker.swarm.task.name": name,
    },
  };
  try {
    return mergeConfig(given, image?.config ?? {}, Hostname);
  } catch {
    // Only the agent knows the image's command.
    const unknown = {
      User: "",
      WorkingDir: "",
      Cmd: null,
      Entrypoint: null,
      OpenStdin: false,
      StdinOnce: false,
    };
    return { ...unknown, Hostname, ...given };
  }
}

function hostConfigOf({ spec: { TaskTemplate } }: SwarmTask, endpoints: readonly Endpoint[]): HostConfig {
  const { Mounts, CapabilityAdd, CapabilityDrop, ReadOnly, Sysctls, Init } = TaskTemplate.ContainerSpec;
  const { MemoryBytes, NanoCPUs, Pids } = TaskTemplate.Resources?.Limits ?? {};
  const { Groups, Hosts, DNSConfig = {}, Ulimits = [] } = TaskTemplate.ContainerSpec;
  const { Name, Options } = TaskTemplate.LogDriver ?? {};
  const optional = {
    // A service's output stays readable with the driver `none`.
    LogConfig: { Type: Name === "none" ? undefined : Name, Config: Options },
    Isolation: "default",
    Ulimits,
    GroupAdd: Groups,
    ExtraHosts: Hosts?.flatMap(hostEntries),
    Dns: DNSConfig.Nameservers,
    DnsSearch: DNSConfig.Search,
    DnsOptions: DNSConfig.Options,
    Mounts,
    Sysctls,
    Init,
    CapAdd: CapabilityAdd,
    CapDrop: CapabilityDrop,
    ReadonlyRootfs: ReadOnly,
    Memory: MemoryBytes,
    NanoCpus: NanoCPUs,
    PidsLimit: Pids,
  };
  return {
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
    AutoRemove: false,
    NetworkMode: endpoints[0]?.name ?? "bridge",
    RestartPolicy: { Name: "no", MaximumRetryCount: 0 },
    PortBindings: {},
    PublishAllPorts: false,
  };
}

function mountOf(
  { Type = "bind", Source, Target = "", ReadOnly }: Mount,
  app: AppDefinition,
): readonly ContainerMount[] {
  const common = { Source: "", Destination: Target, Mode: "", RW: !ReadOnly, Propagation: "" };
  if (Type === "tmpfs") return [{ ...common, Type }];
  if (Source === undefined) return [];
  if (Type === "volume") return [{ ...common, Type, Name: Source, Driver: "local" }];
  const isApiSocket = app.container?.docker?.parameters?.some(
    ({ key, value }) => key === DOCKER_SOCKET_PARAMETER && value === Target,
  );
  return [
    {
      ...common,
      Type: "bind",
      Source,
      Propagation: "rprivate",
      ...(isApiSocket && { options: { isApiSocket } }),
    },
  ];
}

function healthOf({ live }: SwarmTask, { healthChecks = [] }: AppDefinition): Health | undefined {
  if (live === undefined || (healthChecks.length === 0 && live.hasImageCheck !== true)) return undefined;
  const { health } = live;
  const status = health === undefined ? "starting" : health.isHealthy ? "healthy" : "unhealthy";
  return { status, failingStreak: health?.consecutiveFailures ?? 0, log: [] };
}
