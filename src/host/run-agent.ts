// Runs an agent process: wires the supervisor to the real clock, disk, network and container runtime, and starts the
// HTTP server.
import { chmod, mkdir } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { join, resolve } from "node:path";
import { type Agent, createAgent } from "../agents/agent.ts";
import type { AgentOptions, AgentStatus } from "../agents/agent-types.ts";
import { networkProbes } from "../agents/checks/network-probes.ts";
import { type DetectedMachine, detectMachine } from "../agents/edge/detect.ts";
import { type AgentHttp, startAgentHttp } from "../agents/edge/http.ts";
import { folderSandboxes } from "../agents/edge/sandboxes.ts";
import { folderVolumes } from "../agents/edge/volumes.ts";
import { createFetcher } from "../agents/fetcher/fetcher.ts";
import { HostResolver } from "../agents/networks/host-resolver.ts";
import { createNetworks, type NetworkSettings } from "../agents/networks/networks.ts";
import type { NameServers } from "../agents/ports.ts";
import type { PlaceRecord } from "../agents/records.ts";
import type { Runtime } from "../agents/runtime.ts";
import { runtimeByImage } from "../agents/runtimes/by-image.ts";
import { DEFAULT_CDI_FOLDERS } from "../agents/runtimes/containerd/address.ts";
import type { Isolation } from "../agents/runtimes/containerd/isolation.ts";
import { createProcessRuntime } from "../agents/runtimes/process/process-runtime.ts";
import type { AllowedHost } from "../contract/page-guard.ts";
import type { Attribute } from "../contract/types.ts";
import type { Verbosity } from "../contract/verbosity.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { FaultDomain } from "../state/model.ts";
import { type AgentAccessConfig, type OpenedAgentAccess, openAgentAccess } from "./agent-access.ts";
import { agentResources } from "./agent-resources.ts";
import { openContainerNames } from "./container-names.ts";
import { domainInfo } from "./domain.ts";
import { EXIT } from "./exit-codes.ts";
import { certificateFiles, watchExpiries } from "./expiries.ts";
import { lockFolder, sayHowLocked } from "./folder-lock.ts";
import { collectImages, type ImageCollection } from "./image-collector.ts";
import { nodeClock } from "./node-clock.ts";
import { createNodeDisk } from "./node-disk.ts";
import { nodeRandom } from "./node-random.ts";
import { warnIfOpen } from "./openness.ts";
import { ownPlace } from "./own-place.ts";
import { objectionTo } from "./restart-check.ts";
import { openSteadyClock } from "./steady-clock.ts";
import { type ApiTls, type OpenTls, openApiTls } from "./tls/api-tls.ts";
import { createUpgradeDialer } from "./upgrade-network.ts";
import { packageVersion } from "./version.ts";

export { DEFAULT_CONTAINERD_ADDRESS, DEFAULT_HOSTS_FOLDER } from "../agents/runtimes/containerd/address.ts";

export interface AgentConfig {
  /** `host:port` of the masters. */
  readonly masters: readonly string[];
  /** Address to listen on. */
  readonly listenHost: string;
  readonly port: number;
  /** The address advertised to tasks, executors and frameworks; detected if null. */
  readonly ip: string | null;
  readonly hostname: string | null;
  readonly workDirectory: string;
  readonly runtime: RuntimeConfig;
  /** If false, tasks without an image run as the agent's user. */
  readonly switchUser: boolean;
  readonly networks: NetworkSettings;
  /** The fetcher cache's absolute path and size limit. Defaults to a directory in the work directory. */
  readonly fetcherCache?: { readonly folder: string; readonly bytesMax: number };
  /** Text of `--resources`; detected when null. */
  readonly resources: string | null;
  readonly attributes: readonly Attribute[];
  /** How often the containers' disk usage is checked; null if disk limits are not enforced. */
  readonly diskWatchMs?: number | null;
  /** The machine's fault domain, if any. */
  readonly domain?: FaultDomain | null;
  readonly tls: ApiTls;
  /** See `--allowed-hosts`. */
  readonly allowedHosts?: readonly AllowedHost[];
  /** Authentication and authorization; disabled if omitted. */
  readonly access?: AgentAccessConfig;
  readonly tracer: Tracer;
  /** The log file, if clients may read it. */
  readonly logFile?: string | null;
  /** The settings by name, without secrets, as served by `/flags`. */
  readonly flags?: Readonly<Record<string, string>>;
  readonly verbosity?: Verbosity;
}

export type RuntimeConfig =
  | { readonly kind: "process" }
  | {
      readonly kind: "containerd";
      readonly address: string;
      readonly namespace: string;
      readonly snapshotter: string | null;
      /** The directory of containerd's hosts.toml files. */
      readonly registryHosts: string;
      /** The path or content of Docker's config.json; null for Docker's default path. */
      readonly dockerConfig: string | null;
      readonly isolation?: Isolation;
      /** Null disables image garbage collection. */
      readonly collection?: ImageCollection | null;
    };

export interface RunningAgent {
  /** Tasks keep running. */
  stop(): Promise<void>;
  /** Kills the tasks and leaves the cluster permanently. */
  shutdown(): Promise<void>;
}

const EXECUTOR_PATH = /^(\/slave\(1\))?\/api\/v1\/executor(?:[/?]|$)/;
/** Where the sandbox is mounted in a container with an image. */
const SANDBOX_MOUNT = "/mnt/mesos/sandbox";

/** @throws AgentRefused, DirInUse, RuntimeFailure if the runtime is unusable, or Error if a port is in use */
export async function runAgent(config: AgentConfig): Promise<RunningAgent> {
  const workDirectory = resolve(config.workDirectory);
  const tls = await openApiTls(config.tls, config.tracer, isExecutors);
  const meta = join(workDirectory, "meta");
  await mkdir(meta, { recursive: true });
  // The checkpoints contain the tasks' secrets.
  await chmod(meta, 0o700);
  const lock = await lockFolder(workDirectory);
  sayHowLocked(lock, workDirectory, config.tracer);
  const gpus = await findGpus(config);
  const isOffering =
    config.runtime.kind === "containerd" && config.runtime.isolation?.cdiFolders !== undefined;
  const machine = { ...(await detectMachine(workDirectory)), gpus: isOffering ? gpus.length : 0 };
  const runtime = await runtimeOf(config, join(workDirectory, "runtime"));
  const place = await ownPlace();
  const steadyMs = await openSteadyClock(workDirectory, place.bootId);
  const access = await accessOf(config, workDirectory, tls, () => agent.status());
  const network = createUpgradeDialer({
    authorization: access.authorization,
    tls: tls?.files ?? null,
    isRevoked: access.isRevoked,
  });
  const { tokenOf } = access;
  const names = await openContainerNames(join(workDirectory, "names.json"), config.tracer);
  const hostResolver = new HostResolver(join(workDirectory, "resolv.conf"), names);
  await hostResolver.resume();
  const agent = agentOf(config, {
    ...{ machine, gpus, workDirectory, runtime, place, steadyMs, network, tokenOf },
    nameServers: names,
    hostResolver,
    onNames: (told) => names.told(told),
    onRevoked: access.onRevoked,
  });
  const http = await startAgentHttp({
    agent,
    version: packageVersion(),
    tracer: config.tracer,
    host: config.listenHost,
    port: config.port,
    workDirectory,
    ownNames: [machine.hostname, config.hostname ?? "", config.ip ?? "", ...config.masters].filter(Boolean),
    allowedHosts: config.allowedHosts ?? [],
    ...(access.access === null ? {} : { access: access.access }),
    ...(tls === null ? {} : { tls: tls.port }),
    ...(config.logFile == null ? {} : { logFile: resolve(config.logFile) }),
    ...(config.flags === undefined ? {} : { flags: config.flags }),
    ...(config.verbosity === undefined ? {} : { verbosity: config.verbosity }),
  });
  try {
    await agent.start();
  } catch (error) {
    await http.close();
    await lock.release();
    throw error;
  }
  const collection = config.runtime.kind === "containerd" ? (config.runtime.collection ?? null) : null;
  const endCollection =
    collection === null ? () => undefined : collectImages(collection, agent, nodeClock, config.tracer);
  const expiries = await watchExpiries(certificateFiles(config.tls.paths, "tls"), () => [], config.tracer);
  config.tracer.info("agent started", { port: http.port, runtime: config.runtime.kind });
  return {
    async stop() {
      endCollection();
      expiries.stop();
      names.close();
      access.stop();
      await stop(agent, http);
      await lock.release();
    },
    shutdown: () => shutdown(agent, http).then(lock.release),
  };
}

const ASKS_NOBODY = { readonly: false, readwrite: false, executor: false };

async function accessOf(
  { access, masters, tracer, listenHost }: AgentConfig,
  workDirectory: string,
  tls: OpenTls | null,
  status: () => AgentStatus,
): Promise<OpenedAgentAccess> {
  const asks = access?.asks ?? ASKS_NOBODY;
  warnIfOpen({ what: "agent", listenHost, asks, closing: "--credential" }, tracer);
  return await openAgentAccess(
    { paths: {}, ...access, asks },
    {
      addresses: masters,
      agentId: () => status().agentId,
      leader: () => (status().link.registered ? status().link.master : null),
      trust: () => tls?.files.current() ?? null,
    },
    workDirectory,
    tracer,
    (isRevoked) => tls?.port.endRevoked(isRevoked),
  );
}

interface AgentParts extends Pick<AgentOptions, "runtime" | "network" | "tokenOf" | "onNames" | "onRevoked"> {
  readonly nameServers: NameServers;
  readonly hostResolver: HostResolver;
  readonly machine: DetectedMachine;
  readonly gpus: readonly string[];
  readonly workDirectory: string;
  readonly place: PlaceRecord;
  readonly steadyMs: () => number;
}

function agentOf(
  config: AgentConfig,
  { machine, gpus, workDirectory, place, steadyMs, nameServers, hostResolver, ...parts }: AgentParts,
): Agent {
  const resources = agentResources(machine, config.resources);
  return createAgent({
    clock: nodeClock,
    steadyMs,
    random: nodeRandom(),
    ...parts,
    disk: createNodeDisk(join(workDirectory, "meta")),
    sandboxes: folderSandboxes(workDirectory),
    volumes: folderVolumes(workDirectory),
    fetcher: createFetcher({
      cacheFolder: config.fetcherCache?.folder ?? join(workDirectory, "fetched"),
      ...(config.fetcherCache === undefined ? {} : { cacheBytesMax: config.fetcherCache.bytesMax }),
    }),
    networks: createNetworks({
      folder: join(workDirectory, "networks"),
      settings: config.networks,
      nameServers,
      hostResolver,
      tracer: config.tracer,
    }),
    probes: networkProbes,
    tracer: config.tracer,
    masters: config.masters,
    version: packageVersion(),
    settings: {
      info: {
        hostname: config.hostname ?? machine.hostname,
        port: config.port,
        resources,
        ...(config.attributes.length === 0 ? {} : { attributes: config.attributes }),
        ...(config.domain == null ? {} : { domain: domainInfo(config.domain) }),
      },
      ip: config.ip ?? machine.ip,
      port: config.port,
      place,
      sandboxMount: SANDBOX_MOUNT,
      gpus,
      ...(config.diskWatchMs == null ? {} : { diskWatchMs: config.diskWatchMs }),
    },
    objection: (work) => objectionTo(work, { resources, port: config.port }),
    onEnd: ({ reason, failed, refused }) => {
      if (refused === true) config.tracer.error("agent rejected by the master", { reason });
      else config.tracer.info("agent stopped", { reason });
      process.exit(failed ? EXIT.diskFailed : refused === true ? EXIT.failed : EXIT.done);
    },
  });
}

/** Mesos executors use plain HTTP, from the same machine. */
function isExecutors({ url = "" }: IncomingMessage): boolean {
  return EXECUTOR_PATH.test(url);
}

/** Returns the names of the GPUs that containers can use. */
async function findGpus({ runtime, tracer }: AgentConfig): Promise<readonly string[]> {
  if (runtime.kind === "process") return [];
  const { cdiGpus } = await import("../agents/runtimes/containerd/cdi.ts");
  const { gpus, faults } = await cdiGpus(runtime.isolation?.cdiFolders ?? DEFAULT_CDI_FOLDERS);
  for (const fault of faults) tracer.warn("runtime.cdi-file-unreadable", { fault });
  return gpus;
}

async function runtimeOf(config: AgentConfig, directory: string): Promise<Runtime> {
  const { runtime, tracer, switchUser } = config;
  const plain = createProcessRuntime({
    directory: join(directory, "process"),
    tracer,
    clock: nodeClock,
    switchUser,
  });
  if (runtime.kind === "process") return plain;
  const { createContainerdRuntime } = await import("../agents/runtimes/containerd/containerd-runtime.ts");
  const images = createContainerdRuntime({
    address: runtime.address,
    namespace: runtime.namespace,
    ...(runtime.snapshotter === null ? {} : { snapshotter: runtime.snapshotter }),
    ...(runtime.isolation === undefined ? {} : { isolation: runtime.isolation }),
    registries: { hostsFolder: runtime.registryHosts, dockerConfig: runtime.dockerConfig },
    directory: join(directory, "containerd"),
    tracer,
    clock: nodeClock,
  });
  return runtimeByImage(images, plain);
}

async function stop(agent: Agent, http: AgentHttp): Promise<void> {
  await agent.stop();
  await http.close();
}

async function shutdown(agent: Agent, http: AgentHttp): Promise<void> {
  await agent.shutdown();
  await http.close();
}
