// `tepui agent`: one agent of a cluster.
import { Command, InvalidArgumentError } from "commander";
import { readAllowedHosts } from "../contract/page-guard.ts";
import { configuredResources, parseAttributes } from "../host/agent-resources.ts";
import { readDomain } from "../host/domain.ts";
import { toldIp } from "../host/host-ip.ts";
import type { LogLevel } from "../host/log-levels.ts";
import { nodeClock } from "../host/node-clock.ts";
import { createTracer } from "../host/pino-tracer.ts";
import {
  DEFAULT_CONTAINERD_ADDRESS,
  DEFAULT_HOSTS_FOLDER,
  type RunningAgent,
  runAgent,
} from "../host/run-agent.ts";
import { joinFrom } from "../host/tls/join.ts";
import { verbosityOf } from "../host/verbosity.ts";
import { type AgentAccessFlags, agentAccessOf, agentAccessSettings } from "./access-settings.ts";
import {
  allowedHostsSetting,
  dialedMastersSetting,
  domainSetting,
  logFileSetting,
  logSettings,
  parseHost,
  parsePort,
} from "./common-settings.ts";
import { type FetcherFlags, fetcherCacheOf, fetcherSettings } from "./fetcher-settings.ts";
import { type IsolationFlags, isolationOf, isolationSettings } from "./isolation-settings.ts";
import { type NetworkFlags, networkSettings, networksOf } from "./network-settings.ts";
import { wholeNumber } from "./setting-values.ts";
import { checked, type Setting, withSettings } from "./settings.ts";
import { shownOfAgent } from "./shown-flags.ts";
import { watchShutdown } from "./shutdown.ts";
import { apiTlsOf, type TlsSettings, tlsSettings } from "./tls-settings.ts";

const settings: readonly Setting[] = [
  dialedMastersSetting,
  {
    flags: "--port <port>",
    description: "port of the agent's HTTP side, for executors and files",
    default: 5051,
    parse: parsePort,
  },
  {
    flags: "--listen <host>",
    description: "address to listen on, also told to tasks and frameworks unless --ip says another",
    default: "127.0.0.1",
    parse: parseHost,
  },
  ...tlsSettings,
  {
    flags: "--ip <address>",
    description: "address that tasks and frameworks are told",
    defaultText: "that of --listen",
    parse: parseHost,
  },
  { flags: "--hostname <name>", description: "name that offers show", defaultText: "the machine's" },
  {
    flags: "--work-dir <path>",
    description: "folder for checkpoints and sandboxes; kept between starts",
    default: "tepui-agent",
  },
  {
    flags: "--runtime <runtime>",
    description: "what runs tasks",
    default: "process",
    choices: ["process", "containerd"],
  },
  {
    flags: "--containerd-address <path>",
    description: "containerd's socket",
    default: DEFAULT_CONTAINERD_ADDRESS,
  },
  { flags: "--containerd-namespace <name>", description: "namespace in containerd", default: "tepui" },
  {
    flags: "--containerd-snapshotter <name>",
    description: "snapshotter of containerd",
    defaultText: "overlayfs where it works, else native",
  },
  {
    flags: "--registry-hosts <path>",
    description:
      "folder with containerd's hosts.toml files: mirrors, plain HTTP and certificates of registries",
    default: DEFAULT_HOSTS_FOLDER,
  },
  {
    flags: "--docker-config <path>",
    description: "Docker's config.json, with the logins for registries",
    defaultText: "$DOCKER_CONFIG/config.json or ~/.docker/config.json, if it is there",
  },
  {
    flags: "--image-disk-headroom <share>",
    description:
      "images that nothing uses are removed when less of the disk under --image-dir is free, such as 0.1; they come back " +
      "when a task needs them",
    defaultText: "they stay",
    parse: share,
  },
  {
    flags: "--image-dir <path>",
    formerName: "image-folder",
    description: "where containerd keeps its images",
    default: "/var/lib/containerd",
  },
  ...networkSettings,
  ...fetcherSettings,
  {
    flags: "--enforce-container-disk-quota",
    description: "end tasks that take more of the disk than they were given, sandbox and image together",
  },
  {
    flags: "--container-disk-watch-interval <seconds>",
    description: "how often that is looked for",
    default: 15,
    parse: wholeNumber(1, 86_400),
  },
  {
    flags: "--resources <text>",
    description:
      'resources to offer, such as "cpus:4;mem:8192;disk:20000;ports:[31000-32000]"; mem and disk in MB',
    defaultText: "what the machine has",
    joint: ";",
    file: "lines",
    parse: (text) => checked(text, configuredResources),
  },
  domainSetting,
  {
    flags: "--attributes <text>",
    description: 'attributes, such as "rack:r1;zone:z1"',
    default: "",
    joint: ";",
    file: "lines",
    parse: (text) => checked(text, parseAttributes),
  },
  ...isolationSettings,
  ...agentAccessSettings,
  allowedHostsSetting,
  ...logSettings,
  logFileSetting,
];

/** Between two looks at how full their disk is. */
const IMAGES_LOOKED_AT_MS = 60_000;

interface AgentFlags extends NetworkFlags, IsolationFlags, FetcherFlags, AgentAccessFlags, TlsSettings {
  readonly master: readonly string[];
  readonly port: number;
  readonly listen: string;
  readonly ip?: string;
  readonly hostname?: string;
  readonly workDir: string;
  readonly runtime: "process" | "containerd";
  readonly containerdAddress: string;
  readonly containerdNamespace: string;
  readonly containerdSnapshotter?: string;
  readonly registryHosts: string;
  readonly dockerConfig?: string;
  readonly imageDiskHeadroom?: number;
  readonly imageDir: string;
  readonly enforceContainerDiskQuota?: boolean;
  readonly containerDiskWatchInterval: number;
  readonly resources?: string;
  readonly attributes: string;
  readonly domain?: string;
  readonly allowedHosts?: readonly string[];
  readonly logLevel: LogLevel;
  readonly logFormat: string;
  readonly externalLogFile?: string;
}

export function agentCommand(): Command {
  const command = new Command("agent").description(
    "run one agent in the foreground; SIGTERM leaves its tasks running, SIGUSR1 kills them and leaves the cluster",
  );
  return withSettings(command, settings).action(run);
}

async function run(flags: AgentFlags): Promise<void> {
  // Listened for from the first moment: a signal that comes during the start is not lost.
  const leaveAsked = untilLeaveAsked();
  const shutdown = watchShutdown();
  const tracer = await createTracer({
    level: flags.logLevel,
    name: `agent ${flags.port}`,
    pretty: flags.logFormat === "text",
  });
  const fetcherCache = fetcherCacheOf(flags);
  const { join: invitation, workDir, hostname, ip } = flags;
  const joined = invitation === undefined ? null : await joinFrom(workDir, invitation, { hostname, ip });
  joined?.keepUp(tracer);
  const agent = await runAgent({
    masters: joined?.masters ?? flags.master,
    listenHost: flags.listen,
    port: flags.port,
    ip: await toldIp(flags.ip, flags.listen),
    hostname: flags.hostname ?? null,
    workDirectory: flags.workDir,
    runtime: runtimeOf(flags),
    networks: networksOf(flags),
    fetcherCache,
    diskWatchMs: flags.enforceContainerDiskQuota === true ? flags.containerDiskWatchInterval * 1_000 : null,
    resources: flags.resources ?? null,
    attributes: parseAttributes(flags.attributes),
    domain: flags.domain === undefined ? null : readDomain(flags.domain),
    allowedHosts: readAllowedHosts(flags.allowedHosts ?? []),
    access: agentAccessOf(flags),
    tls: joined === null ? apiTlsOf(flags) : { paths: joined.tls, isOptional: flags.tlsOptional === true },
    tracer,
    logFile: flags.externalLogFile ?? null,
    flags: shownOfAgent({
      // The former name of --image-dir, for clients that read it from /flags.
      imageFolder: flags.imageDir,
      ...flags,
      fetcherCacheDir: fetcherCache.folder,
      ...(joined === null ? {} : { join: "***" }),
    }),
    verbosity: verbosityOf(tracer.setLevel, flags.logLevel, nodeClock),
  });
  await end(agent, await Promise.race([leaveAsked, shutdown.requested()]));
  shutdown.exit();
}

/** The signal may come more than once. */
function untilLeaveAsked(): Promise<"leave"> {
  return new Promise((resolve) => process.on("SIGUSR1", () => resolve("leave")));
}

async function end(agent: RunningAgent, cause: string): Promise<void> {
  // Whoever started us is gone without a word: its tasks have no owner any more.
  if (cause === "leave" || cause === "orphaned") await agent.shutdown();
  else await agent.stop();
}

function runtimeOf(flags: AgentFlags): Parameters<typeof runAgent>[0]["runtime"] {
  if (flags.runtime === "process") return { kind: "process" };
  return {
    kind: "containerd",
    address: flags.containerdAddress,
    namespace: flags.containerdNamespace,
    snapshotter: flags.containerdSnapshotter ?? null,
    registryHosts: flags.registryHosts,
    dockerConfig: flags.dockerConfig ?? null,
    isolation: isolationOf(flags),
    collection:
      flags.imageDiskHeadroom === undefined
        ? null
        : {
            headroom: flags.imageDiskHeadroom,
            folder: flags.imageDir,
            intervalMs: IMAGES_LOOKED_AT_MS,
            excluded: [],
          },
  };
}

function share(text: string): number {
  const value = Number(text);
  if (text.trim() === "" || !(value > 0 && value < 1))
    throw new InvalidArgumentError("a share between 0 and 1.");
  return value;
}
