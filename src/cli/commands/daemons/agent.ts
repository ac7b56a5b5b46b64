// `tepui agent`: runs an agent.

import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Command, InvalidArgumentError } from "commander";
import { relaxUmask } from "../../../files/umask.ts";
import { configuredResources, parseAttributes, withPool } from "../../../host/config/agent-resources.ts";
import { readConfigDrive, withInstance } from "../../../host/config/config-drive.ts";
import { AGENT_DEFAULTS } from "../../../host/config/defaults.ts";
import { parseDomain } from "../../../host/config/domain.ts";
import { retirementFile } from "../../../host/daemons/retirement.ts";
import {
  DEFAULT_CONTAINERD_ADDRESS,
  DEFAULT_HOSTS_DIR,
  type RunningAgent,
  runAgent,
} from "../../../host/daemons/run-agent.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { createLogger } from "../../../host/logging/pino-logger.ts";
import { createVerbosity } from "../../../host/logging/verbosity.ts";
import { detectAgentAddress } from "../../../host/net/agent-address.ts";
import { advertisedIp, describeLoopbackHostname, isLoopback } from "../../../host/net/host-ip.ts";
import { blockMetadataService } from "../../../host/net/metadata-block.ts";
import { rememberMasters } from "../../../host/net/saved-masters.ts";
import { nodeClock } from "../../../host/node/clock.ts";
import { withRenewal } from "../../../host/tls/agent-renewal.ts";
import { MastersUnavailable } from "../../../host/tls/certificate-requests.ts";
import { parseInvitation, rejectLastingInvitation } from "../../../host/tls/invitation.ts";
import { type Joined, joinWithInvitation } from "../../../host/tls/join.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { parseAllowedHosts } from "../../../http/origin-guard.ts";
import { NAME_ATTRIBUTE } from "../../../kernel/agents/name.ts";
import { POOL_MACHINE_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import type { Logger } from "../../../kernel/ports.ts";
import {
  allowedHostsSetting,
  blockMetadataSetting,
  domainSetting,
  insecureApiSetting,
  logFileSetting,
  loggingOf,
  logSettings,
  masterAddressesSetting,
  parseHostFlag,
  parsePort,
} from "../../flags/common-settings.ts";
import { parsePoolName } from "../../flags/pool-flags.ts";
import { wholeNumber } from "../../flags/setting-values.ts";
import { type FlagsOf, type Setting, validated, withSettings } from "../../flags/settings.ts";
import { agentAccessSettings, toAgentAccessConfig } from "./auth-settings.ts";
import { fetcherSettings, toFetcherCache } from "./fetcher-settings.ts";
import { isolationSettings, toIsolation } from "./isolation-settings.ts";
import { networkSettings, toNetworkSettings } from "./network-settings.ts";
import { oversubscriptionSettings, revocablePercent } from "./oversubscription-setting.ts";
import { reportedFlags } from "./reported-flags.ts";
import { resolveRuntime, runtimeSetting } from "./runtime-setting.ts";
import { type Shutdown, watchShutdown } from "./shutdown.ts";
import { preferStateDirectory } from "./state-directory.ts";
import { taskLogSettings, toLogRotation } from "./task-log-flags.ts";
import { tlsSettings, toApiTls } from "./tls-settings.ts";

export const settings = [
  masterAddressesSetting,
  {
    flags: "--port <port>",
    description: "port of the agent's HTTP API",
    default: 5051,
    parse: parsePort,
  },
  {
    flags: "--listen <host>",
    description: "address to listen on; also advertised to tasks and frameworks unless --ip is set",
    default: "127.0.0.1",
    parse: parseHostFlag,
  },
  insecureApiSetting,
  ...tlsSettings,
  {
    flags: "--ip <address>",
    description: "address to advertise to tasks and frameworks",
    defaultText: "the --listen address; for a wildcard, the address on the route to the masters",
    parse: parseHostFlag,
  },
  {
    flags: "--hostname <name>",
    description: "hostname to report in offers",
    defaultText: "the system's hostname",
  },
  {
    flags: "--name <name>",
    description: "name to show and accept for this agent, if it shares its host with others",
    defaultText: "the hostname",
  },
  {
    flags: "--work-dir <path>",
    description: "directory for checkpoints and sandboxes; must persist across restarts",
    default: "tepui-agent",
  },
  {
    flags: "--stay-registered",
    description:
      "on SIGUSR1, kill the tasks but keep the agent's ID; also take over what the work directory has from earlier IDs",
  },
  {
    flags: "--leave-exit-code <code>",
    description:
      "exit code after tepui leave, SIGUSR1 or a drain that marks the agent gone, so that a supervisor knows not to restart the agent",
    default: 0,
    parse: wholeNumber(0, 255),
  },
  runtimeSetting,
  {
    flags: "--no-switch-user",
    description: "run tasks without an image as the agent's user, whichever user they request",
  },
  {
    flags: "--containerd-address <path>",
    description: "path of the containerd socket",
    default: DEFAULT_CONTAINERD_ADDRESS,
  },
  { flags: "--containerd-namespace <name>", description: "containerd namespace", default: "tepui" },
  {
    flags: "--containerd-snapshotter <name>",
    description: "containerd snapshotter",
    defaultText: "overlayfs if supported, otherwise native",
  },
  {
    flags: "--registry-hosts <path>",
    description:
      "directories, separated by colons, with the certificates and containerd hosts.toml files of registries",
    default: DEFAULT_HOSTS_DIR,
  },
  {
    flags: "--docker-config <path>",
    description: "Docker config.json with registry credentials",
    defaultText: "$DOCKER_CONFIG/config.json or ~/.docker/config.json, if it exists",
  },
  {
    flags: "--image-disk-headroom <share>",
    description:
      "remove unused images to keep at least this fraction of the space and inodes under --image-dir free; they are pulled again " +
      "when needed; 0 disables it",
    default: AGENT_DEFAULTS.imageDiskHeadroom,
    parse: parseFraction,
  },
  {
    flags: "--image-dir <path>",
    description: "directory in which containerd stores images",
    default: "/var/lib/containerd",
  },
  ...networkSettings,
  ...fetcherSettings,
  ...taskLogSettings,
  ...oversubscriptionSettings,
  {
    flags: "--gc-disk-headroom <share>",
    description:
      "remove caches and the sandboxes and uploads of finished tasks, oldest first, when the free fraction of the space or inodes under --work-dir is below this; 0 disables it",
    default: 0.1,
    parse: parseFraction,
  },
  {
    flags: "--enforce-container-disk-quota",
    description:
      "kill tasks that exceed their disk allocation, counting both sandbox and image, or the size of a volume, and on a nearly full disk the task that is filling it",
    default: AGENT_DEFAULTS.enforceContainerDiskQuota,
  },
  {
    flags: "--container-disk-watch-interval <seconds>",
    description: "interval between disk usage checks",
    default: 15,
    parse: wholeNumber(1, 86_400),
  },
  {
    flags: "--resources <text>",
    description:
      'resources to offer, such as "cpus:4;mem:8G;disk:20G;ports:[31000-32000]"; plain sizes are in MB',
    defaultText: "detected from the host",
    joiner: ";",
    file: "lines",
    parse: (text) => validated(text, configuredResources),
  },
  domainSetting,
  {
    flags: "--attributes <text>",
    description: 'agent attributes, such as "rack:r1;zone:z1"',
    default: "",
    joiner: ";",
    file: "lines",
    parse: (text) => validated(text, parseAttributes),
  },
  {
    flags: "--pool <name>",
    description: "the pool that the agent belongs to; sets the attribute tepui.pool",
    parse: parsePoolName,
  },
  {
    flags: "--config-drive <path>",
    description:
      'OpenStack config drive that supplies the attributes zone and instance_id: a device, a directory, or "none"',
    defaultText: "the device with the label config-2, if there is one",
  },
  {
    flags: "--region <name>",
    description:
      "the masters' region; with the config drive's availability zone it forms the default --domain",
    defaultText: "the region in the invitation",
  },
  blockMetadataSetting,
  ...isolationSettings,
  ...agentAccessSettings,
  allowedHostsSetting,
  ...logSettings,
  logFileSetting,
] as const satisfies readonly Setting[];

/** Interval between checks of the free space on the image disk. */
const IMAGE_GC_INTERVAL_MS = 60_000;

const JOIN_RETRY_MS_MIN = 500;
const JOIN_RETRY_MS_MAX = 15_000;

export type AgentFlags = FlagsOf<typeof settings>;

export function agentCommand(): Command {
  const command = new Command("agent").description(
    "Run an agent in the foreground. SIGTERM stops the agent and leaves its tasks running. SIGUSR1 kills the tasks and removes the agent from the cluster.",
  );
  return withSettings(command, settings).hook("preAction", preferStateDirectory("workDir")).action(run);
}

async function run(flags: AgentFlags): Promise<void> {
  relaxUmask();
  // Install the handlers first, so that a signal during startup is not lost.
  const leaveRequested = waitForLeaveSignal();
  const shutdown = watchShutdown();
  const logger = await createLogger(loggingOf(flags, `agent ${flags.port}`));
  if (existsSync(retirementFile(flags.workDir))) {
    logger.error(`this agent was drained and marked gone; to join, remove ${retirementFile(flags.workDir)}`);
    process.exit(flags.leaveExitCode || EXIT.failed);
  }
  connections.configure({ logger });
  const runtime = await resolveRuntime(flags.runtime);
  if (flags.runtime === "auto" && runtime === "process")
    logger.warn("this agent cannot run images", { reason: "that needs containerd and root" });
  const fetcherCache = toFetcherCache(flags);
  rejectLastingInvitation(process.argv);
  if (flags.blockMetadataService === true) await blockMetadataService(logger);
  const joined = flags.join === undefined ? null : await joinWithRetries(flags.join, flags, logger, shutdown);
  const masters = joined?.masters ?? flags.master;
  rememberMasters(masters, flags.workDir);
  const ip =
    (await advertisedIp(flags.ip, flags.listen)) ??
    (await detectAgentAddress(flags.workDir, masters, logger));
  // A slow lookup must not delay the start.
  if (!isLoopback(ip))
    void describeLoopbackHostname(flags.hostname).then((text) => text && logger.warn(text));
  const tls = { ...toApiTls(flags), ...(joined && { paths: joined.tls }) };
  const agent = await runAgent({
    masters,
    listenHost: flags.listen,
    insecureApi: flags.insecureApi === true,
    port: flags.port,
    ip,
    hostname: flags.hostname ?? null,
    workDirectory: flags.workDir,
    staysRegistered: flags.stayRegistered === true,
    leaveExitCode: flags.leaveExitCode,
    runtime: toRuntimeConfig({ ...flags, runtime }),
    switchUser: flags.switchUser,
    networks: toNetworkSettings(flags),
    fetcherCache,
    logRotation: toLogRotation(flags),
    gcDiskHeadroom: flags.gcDiskHeadroom,
    oversubscription: revocablePercent(flags),
    diskWatchMs: flags.enforceContainerDiskQuota ? flags.containerDiskWatchInterval * 1_000 : null,
    resources: flags.resources ?? null,
    ...(await toPlacement(flags, joined, logger)),
    allowedHosts: parseAllowedHosts(flags.allowedHosts ?? []),
    access: toAgentAccessConfig(flags),
    tls: await withRenewal(tls, {
      masters,
      logger,
      workDirectory: flags.workDir,
      isInvited: joined !== null,
      address: ip,
      overrides: { hostname: flags.hostname, ip: flags.ip },
    }),
    logger,
    logFile: flags.externalLogFile ?? null,
    flags: reportedFlags({
      ...flags,
      runtime,
      fetcherCacheDir: fetcherCache.dir,
      ...(joined === null ? {} : { join: "***" }),
    }),
    verbosity: createVerbosity(logger.setLevel, flags.logLevel, nodeClock),
  });
  await stopAgent(agent, await Promise.race([leaveRequested, shutdown.requested()]));
  shutdown.exit();
}

/** The machines of a new cluster boot in any order, so the agent waits for the masters. */
async function joinWithRetries(
  invitation: string,
  { workDir, hostname, ip }: AgentFlags,
  logger: Logger,
  shutdown: Shutdown,
): Promise<Joined> {
  for (let delayMs = JOIN_RETRY_MS_MIN; ; delayMs = Math.min(2 * delayMs, JOIN_RETRY_MS_MAX)) {
    try {
      return await joinWithInvitation(workDir, invitation, { hostname, ip });
    } catch (error) {
      if (!(error instanceof MastersUnavailable)) throw error;
      logger.warn("waiting for the masters", { reason: error.message, delayMs });
    }
    if ((await Promise.race([sleep(delayMs), shutdown.requested()])) !== undefined) shutdown.exit();
  }
}

async function toPlacement(
  flags: AgentFlags,
  joined: Joined | null,
  logger: Logger,
): Promise<ReturnType<typeof withInstance>> {
  const invitation = flags.join === undefined ? undefined : parseInvitation(flags.join);
  const own = withPool(withPool(parseAttributes(flags.attributes), flags.pool), invitation?.pool);
  const optional = (name: string, value: string | undefined) =>
    value ? [{ name, type: "TEXT", text: { value } } as const] : [];
  const configured = {
    attributes: [
      ...own,
      ...optional(POOL_MACHINE_ATTRIBUTE, joined?.machine),
      ...optional(NAME_ATTRIBUTE, flags.name?.trim()),
    ],
    domain: flags.domain === undefined ? null : parseDomain(flags.domain),
  };
  const region = flags.region?.trim() || invitation?.region;
  return withInstance(configured, await readConfigDrive(flags.configDrive, logger), region);
}

/** Uses `on` rather than `once`, because the signal may be repeated. */
function waitForLeaveSignal(): Promise<"leave"> {
  return new Promise((resolve) => process.on("SIGUSR1", () => resolve("leave")));
}

async function stopAgent(agent: RunningAgent, cause: string): Promise<void> {
  // If the parent process has died, nothing else would clean up the tasks.
  if (cause === "leave" || cause === "orphaned") await agent.shutdown();
  else await agent.stop();
}

export function toRuntimeConfig(flags: AgentFlags): Parameters<typeof runAgent>[0]["runtime"] {
  if (flags.runtime === "process") return { kind: "process" };
  return {
    kind: "containerd",
    address: flags.containerdAddress,
    namespace: flags.containerdNamespace,
    snapshotter: flags.containerdSnapshotter ?? null,
    registryHosts: flags.registryHosts,
    dockerConfig: flags.dockerConfig ?? null,
    isolation: toIsolation(flags),
    imageGc:
      flags.imageDiskHeadroom === 0
        ? null
        : {
            headroom: flags.imageDiskHeadroom,
            dir: flags.imageDir,
            intervalMs: IMAGE_GC_INTERVAL_MS,
            excluded: [],
          },
  };
}

function parseFraction(text: string): number {
  if (Number.parseFloat(text) === 0) return 0;
  const value = Number(text);
  if (text.trim() === "" || !(value > 0 && value < 1))
    throw new InvalidArgumentError("It must be a fraction between 0 and 1.");
  return value;
}
