// `tepui master`: runs a master.

import { Command } from "commander";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { parseAgentRemovalLimit } from "../../../host/config/agent-removal-limit.ts";
import { MASTER_DEFAULTS } from "../../../host/config/defaults.ts";
import { parseDomain } from "../../../host/config/domain.ts";
import { parseInitialWeights } from "../../../host/config/initial-weights.ts";
import { ELECTION_TIMEOUT_MS, runMaster } from "../../../host/daemons/run-master.ts";
import { createLogger } from "../../../host/logging/pino-logger.ts";
import { createVerbosity } from "../../../host/logging/verbosity.ts";
import { nodeClock } from "../../../host/node/clock.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { parseAllowedHosts } from "../../../http/origin-guard.ts";
import { asId, type MemberId } from "../../../kernel/ids.ts";
import { BYTES_PER_MB } from "../../../kernel/text/sizes.ts";
import type { Settings } from "../../../state/commands.ts";
import {
  allowedHostsSetting,
  domainSetting,
  insecureApiSetting,
  logFileSetting,
  loggingOf,
  logSettings,
  parseHostFlag,
} from "../../flags/common-settings.ts";
import { parseMembers } from "../../flags/member-addresses.ts";
import { type FlagsOf, type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { wholeSize } from "../../flags/sizes.ts";
import { masterAccessSettings, toMasterAccessConfig } from "./auth-settings.ts";
import { backupSettings, toBackupSettings } from "./backup-settings.ts";
import { clusterNetworkSettings, toNetworkSettings } from "./cluster-network-settings.ts";
import { dnsSettings, toDnsConfig } from "./dns-settings.ts";
import { offerSettings, policyFromFlags } from "./offer-settings.ts";
import { reportedFlags } from "./reported-flags.ts";
import { watchShutdown } from "./shutdown.ts";
import { preferStateDirectory } from "./state-directory.ts";
import { caKeySetting, tlsSettings, toApiTls } from "./tls-settings.ts";

const SECONDS_MAX = 10_000_000;

export const settings = [
  { flags: "--id <name>", description: "unique member id of this master", default: "m1" },
  {
    flags: "--member <name=raft,api>",
    description:
      "a member of the cluster: its id and the host:port of its Raft and API listeners, as the other members reach them; " +
      "repeat the flag or separate members with semicolons, and use the same list on every master",
    default: ["m1=127.0.0.1:5052,127.0.0.1:5050"],
    defaultText: "m1=127.0.0.1:5052,127.0.0.1:5050",
    separator: ";",
  },
  {
    flags: "--cluster <name>",
    description: "cluster name; masters with a different name are rejected",
    default: "tepui",
  },
  {
    flags: "--data-dir <path>",
    description: "directory for the replicated log and snapshots; must persist across restarts",
    default: "tepui-master",
  },
  {
    flags: "--listen <host>",
    description: "bind address of the API and Raft listeners; 127.0.0.1 accepts only local connections",
    default: "127.0.0.1",
    parse: parseHostFlag,
  },
  {
    flags: "--raft-cert <file>",
    description:
      "PEM certificate for Raft connections; its common name or one of its DNS names must be this master's id",
  },
  { flags: "--raft-key <file>", description: "PEM private key for --raft-cert" },
  {
    flags: "--raft-ca <file>",
    description:
      "PEM certificate of the CA for Raft connections; this CA must sign only the masters' certificates",
  },
  {
    flags: "--insecure-raft",
    description:
      "allow Raft without TLS on a non-loopback address, and for other local users; any client that can reach the port can then impersonate a member",
  },
  insecureApiSetting,
  ...tlsSettings,
  caKeySetting,
  {
    flags: "--store-key <file>",
    description:
      "file with the key that encrypts the secrets stored in the cluster; must be the same on every master and at " +
      "least 32 characters long (generate one with openssl rand -base64 32); reloaded within 5 seconds of a change",
  },
  {
    flags: "--join",
    description:
      "wait to be added to an existing cluster (tepui members add) instead of bootstrapping a new one; only this " +
      "master's own --member entry is used",
  },
  {
    flags: "--agent-reconnect-timeout <seconds>",
    description: "time after which a disconnected agent is marked unreachable",
    default: MASTER_DEFAULTS.agentReconnectTimeout,
    parse: wholeNumber(1, SECONDS_MAX),
  },
  {
    flags: "--agent-removal-rate-limit <agents/duration>",
    description:
      "maximum rate at which agents are marked unreachable, such as 1/10mins, or none; the default is 1/10secs, " +
      "and applies only while at least three agents and more than half of all agents are lost; " +
      "by default, removals also pause for five minutes when most agents disconnect at once",
  },
  {
    flags: "--framework-reconnect-timeout <seconds>",
    description: "minimum time that frameworks have to resubscribe after a leader change",
    default: MASTER_DEFAULTS.frameworkReconnectTimeout,
    parse: wholeNumber(1, SECONDS_MAX),
  },
  ...offerSettings,
  domainSetting,
  {
    flags: "--require-agent-domain",
    description:
      "reject agents without a fault domain; by default they count as being in the masters' region",
  },
  {
    flags: "--weights <role=weight>",
    description:
      "initial role weights, such as dev=2.5,web=1; all are ignored once any weight has been set through the " +
      "API",
    separator: ",",
    file: "lines",
  },
  {
    flags: "--election-timeout <milliseconds>",
    description: "minimum time for which the leader may be silent before an election; set it on every master",
    default: ELECTION_TIMEOUT_MS.min,
    parse: wholeNumber(ELECTION_TIMEOUT_MS.min, ELECTION_TIMEOUT_MS.max),
  },
  {
    flags: "--snapshot-interval <entries>",
    description: "number of log entries between snapshots; must be the same on every master",
    default: 20_000,
    parse: wholeNumber(10, 100_000_000),
  },
  {
    flags: "--disk-reserve <megabytes>",
    description:
      "space that a file in the data directory holds, so that the master keeps running when the disk is full",
    default: MASTER_DEFAULTS.diskReserve,
    parse: wholeSize(BYTES_PER_MB, 65_536),
  },
  {
    flags: "--log-archive-bytes <bytes>",
    description:
      "maximum size of the archive of compressed log segments and their snapshots; 0 disables the archive",
    default: 4 * 1024 ** 3,
    defaultText: "4294967296, or 4 GiB",
    parse: wholeSize(1, Number.MAX_SAFE_INTEGER),
  },
  {
    flags: "--log-archive-age <seconds>",
    description: "maximum age of archived log segments",
    default: 365 * 86_400,
    defaultText: "31536000, or one year",
    parse: wholeNumber(0, 1_000_000_000),
  },
  ...backupSettings,
  {
    flags: "--export-redis <url>",
    description:
      "also write every committed event to the Redis stream tepui:<cluster>:events at this redis:// URL",
  },
  ...masterAccessSettings,
  ...dnsSettings,
  ...clusterNetworkSettings,
  allowedHostsSetting,
  {
    flags: "--ui-port <port>",
    description:
      "also serve the web UI and the API on this port, for an API port that browsers block, such as 5060",
    defaultText: "none",
    parse: wholeNumber(1, 65_535),
  },
  {
    flags: "--allow-jsonp",
    description:
      "support ?jsonp= on Mesos' v0 endpoints; any website open in a user's browser can then read them",
  },
  ...logSettings,
  logFileSetting,
] as const satisfies readonly Setting[];

export type MasterFlags = FlagsOf<typeof settings>;

export function masterCommand(): Command {
  const command = new Command("master").description("run a master in the foreground");
  return withSettings(command, settings)
    .hook("preAction", preferStateDirectory("dataDir"))
    .hook("preAction", preferStateDirectory("backupDir", "TEPUI_BACKUP_STATE_DIRECTORY"))
    .action(run);
}

async function run(flags: MasterFlags): Promise<void> {
  const shutdown = watchShutdown();
  const logging = loggingOf(flags, `master ${flags.id}`);
  const logger = await createLogger(logging);
  connections.configure({ logger });
  logger.info("v8 settings", { flags: process.execArgv.join(" ") });
  const master = await runMaster({
    self: asId<MemberId>(flags.id.trim()),
    members: parseMembers(flags.member),
    joining: flags.join === true,
    clusterName: flags.cluster,
    dataDirectory: flags.dataDir,
    listenHost: flags.listen,
    insecureApi: flags.insecureApi === true,
    raftTls: omitUndefined({ cert: flags.raftCert, key: flags.raftKey, ca: flags.raftCa }),
    insecureRaft: flags.insecureRaft === true,
    apiTls: toApiTls(flags),
    signingKey: flags.tlsCaKey ?? null,
    storeKey: flags.storeKey ?? null,
    settings: settingsFromFlags(flags),
    policy: policyFromFlags(flags),
    whitelistPath: flags.whitelist ?? null,
    electionTimeoutMs: flags.electionTimeout,
    snapshotIntervalEntries: flags.snapshotInterval,
    reserveBytes: flags.diskReserve * 1024 ** 2,
    archive: { bytesMax: flags.logArchiveBytes, ageMsMax: flags.logArchiveAge * 1000 },
    backups: toBackupSettings(flags),
    exportRedis: flags.exportRedis ?? null,
    dns: toDnsConfig(flags),
    dnsDomain: flags.dnsDomain,
    allowedHosts: parseAllowedHosts(flags.allowedHosts ?? []),
    allowJsonp: flags.allowJsonp === true,
    uiPort: flags.uiPort,
    access: toMasterAccessConfig(flags),
    flags: reportedFlags(flags),
    logger,
    logFile: flags.externalLogFile ?? null,
    verbosity: createVerbosity(logger.setLevel, flags.logLevel, nodeClock),
    logging,
  });
  await shutdown.requested();
  await master.stop();
  shutdown.exit();
}

export function settingsFromFlags(flags: MasterFlags): Settings {
  return {
    agentReconnectMs: flags.agentReconnectTimeout * 1000,
    agentRemovalLimit: parseAgentRemovalLimit(flags.agentRemovalRateLimit),
    frameworkReconnectMs: flags.frameworkReconnectTimeout * 1000,
    initialWeights: parseInitialWeights(flags.weights ?? []),
    ...(flags.domain === undefined ? {} : { domain: parseDomain(flags.domain) }),
    requireAgentDomain: flags.requireAgentDomain === true,
    ...toNetworkSettings(flags),
  };
}
