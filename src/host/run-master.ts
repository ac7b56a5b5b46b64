// One master as a process: real clock, disk and network under the loop, the HTTP api beside it.
import { randomUUID } from "node:crypto";
import { Pacer } from "../access/rates.ts";
import { expiriesOfCallers } from "../api/expiries.ts";
import {
  type Advertised,
  type Api,
  accessGate,
  type CertificateSigner,
  createApi,
  pacedGate,
  type SecretBox,
  warmUp,
} from "../api/index.ts";
import type { Trust } from "../contract/cluster-request.ts";
import type { AllowedHost } from "../contract/page-guard.ts";
import type { Verbosity } from "../contract/verbosity.ts";
import type { MemberId } from "../kernel/ids.ts";
import type { Tracer } from "../kernel/ports.ts";
import { createDecider, type FatalCause, type MasterMember } from "../master/master.ts";
import type { Master } from "../master/types.ts";
import type { Settings } from "../state/commands.ts";
import type { Policy } from "../state/policy.ts";
import type { AccessFiles } from "./access-files.ts";
import { type ConsensusLink, startConsensus } from "./consensus-link.ts";
import { EXIT } from "./exit-codes.ts";
import { certificateFiles, type ExpiryWatch, watchExpiries } from "./expiries.ts";
import { noteFailure, openFailures } from "./failures.ts";
import { lockFolder, sayHowLocked } from "./folder-lock.ts";
import { type HistoryReader, historyReader } from "./history.ts";
import { ipOfHost } from "./host-ip.ts";
import { endRevokedConnections } from "./known-certificates.ts";
import { type MasterAccessConfig, OPEN_TO_ALL, openMasterAccess, registerOf } from "./master-access.ts";
import {
  addressesToListenOn,
  type NamesConfig,
  namesContact,
  type RunningNames,
  startNames,
} from "./names.ts";
import { nodeClock } from "./node-clock.ts";
import { nodeHash } from "./node-hash.ts";
import { nodeRandom } from "./node-random.ts";
import { opennessOf, warnIfOpen } from "./openness.ts";
import type { LoggingOptions } from "./pino-tracer.ts";
import { type Pulse, startPulse } from "./pulse.ts";
import type { RedisExport } from "./redis-export.ts";
import { openStoreKey } from "./store-key.ts";
import { parseAddress } from "./tcp-network.ts";
import { type ApiTls, type OpenTls, openApiTls } from "./tls/api-tls.ts";
import type { TlsPaths } from "./tls/files.ts";
import { refusingRevoked } from "./tls/revoked-servers.ts";
import { openSigner } from "./tls/signer.ts";
import { uiFiles } from "./ui-files.ts";
import { packageVersion } from "./version.ts";
import { type Whitelist, watchWhitelist } from "./whitelist.ts";

export interface MasterConfig {
  readonly self: MemberId;
  /** The founders, this one among them; of a member that joins an existing cluster only its own entry is used. */
  readonly members: readonly MasterMember[];
  readonly joining: boolean;
  readonly clusterName: string;
  readonly dataDirectory: string;
  /** Address on which the api and Raft listen; their ports are those of the member. */
  readonly listenHost: string;
  /** Certificate, key and authority of Raft's connections; none for plain TCP on this machine. */
  readonly raftTls: Partial<TlsPaths>;
  /** Plain TCP also beyond this machine. */
  readonly insecureRaft: boolean;
  readonly apiTls: ApiTls;
  /** File of the key with which agents' certificates are signed, or null. */
  readonly signingKey: string | null;
  readonly settings: Settings;
  /** What is set about offers, but for the whitelist. */
  readonly policy: Policy;
  /** A file of hosts, or null: see whitelist.ts. */
  readonly whitelistPath?: string | null;
  readonly snapshotIntervalEntries: number;
  /** Bounds of the archive of old log segments: bytes (0 keeps none), and milliseconds. */
  readonly archive: { readonly bytesMax: number; readonly ageMsMax: number };
  /** A redis:// URL, or null. */
  readonly exportRedis: string | null;
  /** How it answers for names; it does not if left out. */
  readonly names?: NamesConfig | null;
  /** See `--allowed-hosts` and `--allow-jsonp`. */
  readonly allowedHosts?: readonly AllowedHost[];
  readonly allowJsonp?: boolean;
  /** Who may call; everybody if left out. */
  readonly access?: MasterAccessConfig;
  /** Path of the key for secrets in stores; null if there is none. */
  readonly storeKey?: string | null;
  /** Path of the file that the log lines go to; null if there is none. */
  readonly logFile?: string | null;
  /** Without it the log says always as much. */
  readonly verbosity?: Verbosity;
  readonly flags: Readonly<Record<string, string>>;
  readonly tracer: Tracer;
  /** How the thread of Raft and the log writes its lines. */
  readonly logging: LoggingOptions;
}

export interface RunningMaster {
  stop(): Promise<void>;
}

/** @throws FolderInUse, LogDamage, or Error if a port is taken, `self` is no member, or the Raft port would be open to strangers */
export async function runMaster(config: MasterConfig): Promise<RunningMaster> {
  const own = config.members.find(({ id }) => id === config.self);
  if (own === undefined)
    throw new Error(`--id ${config.self} is not among the members: give it with --member`);
  const access = await openMasterAccess(config.access ?? OPEN_TO_ALL, config.tracer);
  const whitelist = await watchWhitelist(config.whitelistPath ?? null, config.tracer);
  const ip = ipOfHost(parseAddress(own.apiAddress).host);
  const tls = await openApiTls(config.apiTls, config.tracer);
  const signer = await signerOf(config, tls, () => master);
  const secrets = config.storeKey == null ? null : await openStoreKey(config.storeKey);
  const lock = await lockFolder(config.dataDirectory);
  sayHowLocked(lock, config.dataDirectory, config.tracer);
  const member = await startMember(config, own).catch(async (error: unknown) => {
    access.stop();
    whitelist.stop();
    await lock.release();
    throw error;
  });
  const master = deciderOf(config, own, policySource(config.policy, whitelist), member);
  const { host, port } = parseAddress(own.apiAddress);
  const pulse = startPulse();
  const address = { host, port, ...(await ip) };
  const { dataDirectory, logging, tracer } = config;
  const history = historyReader({ dataDirectory, logging }, master, tracer);
  const expiries = await expiriesOf(config, master);
  const api = apiOf(config, { master, access, address, pulse, tls, signer, secrets, history, expiries });
  master.attach(api);
  try {
    await api.listen(config.listenHost, port);
    await master.start();
  } catch (error) {
    access.stop();
    whitelist.stop();
    await master.stop();
    await member.end();
    await api.close();
    await lock.release();
    throw error;
  }
  warmUp(nodeClock);
  const stopLooking = tls === null ? () => undefined : endRevokedConnections(master, tls.port);
  const exporting = await exportOf(config, master);
  const names = await namesOf(config, master);
  config.tracer.info("master started", { id: config.self, api: own.apiAddress, raft: own.raftAddress });
  return {
    async stop() {
      stopLooking();
      expiries.stop();
      access.stop();
      whitelist.stop();
      pulse.stop();
      exporting?.close();
      // Awaited last: its thread cannot end during a host name lookup, and the leadership transfer must not wait for that.
      const namesStopped = names?.stop();
      await history.stop();
      await master.stop();
      await member.end();
      await api.close();
      await lock.release();
      await namesStopped;
    },
  };
}

function startMember(config: MasterConfig, own: MasterMember): Promise<ConsensusLink> {
  const { self, joining, clusterName, dataDirectory, archive, snapshotIntervalEntries, logging } = config;
  const members = config.joining ? [own] : config.members;
  const raft = { listenHost: config.listenHost, tls: config.raftTls, insecure: config.insecureRaft };
  return startConsensus(
    { self, members, joining, clusterName, dataDirectory, raft, archive, snapshotIntervalEntries, logging },
    (reason) => endProcess(config, reason, "bug"),
  );
}

function deciderOf(
  config: MasterConfig,
  own: MasterMember,
  policy: () => Policy,
  { channel, opened }: ConsensusLink,
): Master {
  const { self, joining, settings, tracer, snapshotIntervalEntries } = config;
  return createDecider(
    {
      self,
      members: joining ? [own] : config.members,
      joining,
      settings,
      policy,
      clock: nodeClock,
      random: nodeRandom(),
      tracer,
      newHash: nodeHash,
      onFatal: (reason, cause) => endProcess(config, reason, cause),
      tuning: { snapshotIntervalEntries },
    },
    channel,
    opened,
  );
}

/** Another object only when the file of hosts has changed. */
function policySource(flags: Policy, whitelist: Whitelist): () => Policy {
  let policy = { ...flags, whitelist: whitelist.hosts() };
  return () => {
    const hosts = whitelist.hosts();
    if (hosts !== policy.whitelist) policy = { ...flags, whitelist: hosts };
    return policy;
  };
}

async function signerOf(
  { signingKey }: MasterConfig,
  tls: OpenTls | null,
  master: () => Master,
): Promise<CertificateSigner | null> {
  if (signingKey === null) return null;
  if (tls === null) throw new Error("--tls-ca-key goes with --tls-cert, --tls-key and --tls-ca");
  const hosts = () =>
    master()
      .members()
      .flatMap(({ apiAddress }) => (apiAddress ? [parseAddress(apiAddress).host] : []));
  return await openSigner(signingKey, tls.files, hosts);
}

interface ApiParts {
  readonly master: Master;
  readonly access: AccessFiles;
  readonly address: Pick<Advertised, "host" | "port" | "ip">;
  readonly pulse: Pulse;
  readonly tls: OpenTls | null;
  readonly signer: CertificateSigner | null;
  readonly secrets: SecretBox | null;
  readonly history: HistoryReader;
  readonly expiries: ExpiryWatch;
}

/** Those of callers are said by the leader alone. */
function expiriesOf({ apiTls, raftTls, tracer }: MasterConfig, master: Master): Promise<ExpiryWatch> {
  const files = { ...certificateFiles(apiTls.paths, "tls"), ...certificateFiles(raftTls, "raft") };
  const ofCallers = () =>
    master.status().ready ? expiriesOfCallers(master.state(), master.now(), Date.now()) : [];
  return watchExpiries(files, ofCallers, tracer);
}

function apiOf(config: MasterConfig, parts: ApiParts): Api {
  const { master, access, address, pulse, tls, signer, secrets, history, expiries } = parts;
  const { asks, signIn } = config.access ?? OPEN_TO_ALL;
  const { names } = config;
  const openness = { what: "master", listenHost: config.listenHost, asks, closing: "--credentials" } as const;
  warnIfOpen(openness, config.tracer);
  const gate = accessGate({
    register: registerOf(access, master, signIn, config.tracer),
    acls: access.acls,
    asks,
  });
  const isPaced = config.access?.paths.rateLimits !== undefined;
  return createApi({
    gate: isPaced ? pacedGate(gate, new Pacer(access.rateLimits), nodeClock) : gate,
    openness: opennessOf(openness),
    expiries: expiries.soon,
    master,
    clock: nodeClock,
    random: nodeRandom(),
    tracer: config.tracer,
    advertised: {
      id: randomUUID(),
      ...address,
      version: packageVersion(),
      ...(config.settings.domain === undefined ? {} : { domain: config.settings.domain }),
      ...(names == null ? {} : { names: () => namesContact(names, master, address.host) }),
    },
    memberApiAddress: (id) => master.members().find((member) => member.id === id)?.apiAddress || null,
    flags: config.flags,
    allowedHosts: config.allowedHosts ?? [],
    allowJsonp: config.allowJsonp === true,
    watched: pulse,
    dataFolder: config.dataDirectory,
    logFile: config.logFile ?? null,
    ...(config.verbosity === undefined ? {} : { verbosity: config.verbosity }),
    ...(tls === null ? {} : { tls: tls.port, trust: () => trustOf(tls, master) }),
    ...(signer === null ? {} : { signer }),
    ...(secrets === null ? {} : { secrets }),
    ...(signIn === undefined ? {} : { signIn }),
    history,
    lists: history,
    ui: uiFiles(),
    failures: openFailures(config.dataDirectory),
  });
}

/** By what the cluster is known, without what this master is known by. */
function trustOf({ files }: OpenTls, master: Master): Trust {
  const isRevoked = (id: string) => master.state().revokedCertificates.has(id);
  return { ca: files.current().ca, checkServerIdentity: refusingRevoked(isRevoked) };
}

async function exportOf(config: MasterConfig, master: Master): Promise<RedisExport | null> {
  const { exportRedis: url, clusterName, self, tracer } = config;
  if (url === null) return null;
  const { startRedisExport } = await import("./redis-export.ts");
  return startRedisExport({ url, clusterName, self, master, tracer });
}

async function namesOf(config: MasterConfig, master: Master): Promise<RunningNames | null> {
  const { names, listenHost, allowedHosts = [], logging, tracer } = config;
  if (names == null) return null;
  const hosts = await addressesToListenOn(listenHost);
  const settings = { ...names, hosts, allowedHosts, version: packageVersion() };
  return startNames({ settings, logging }, master, tracer);
}

/** What failed may have failed in the middle of anything: nothing is closed, the log's recovery is made for that. */
function endProcess({ dataDirectory }: MasterConfig, reason: string, cause: FatalCause): void {
  noteFailure(dataDirectory, cause);
  process.stderr.write(`tepui: this master must stop: ${reason}\n`);
  process.exit(FATAL_EXITS[cause]);
}

const FATAL_EXITS = { disk: EXIT.diskFailed, diverged: EXIT.diverged, bug: EXIT.bug } as const;
