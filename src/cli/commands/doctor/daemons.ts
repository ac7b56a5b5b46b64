// Finds the settings files of this machine's daemons, and reads them as the daemons do.

import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { access, constants, readdir, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { configuredResources } from "../../../host/config/agent-resources.ts";
import { isContainerdInstalled } from "../../../host/containers/installed.ts";
import type { CertificateFiles, Daemon, DaemonKind, Listener } from "../../../host/doctor/daemon.ts";
import { type Finding, finding, needsRoot } from "../../../host/doctor/finding.ts";
import { parseAddressOrThrow } from "../../../host/net/tcp-network.ts";
import { movedCertificateFile } from "../../../host/tls/agent-renewal.ts";
import { isValidFor } from "../../../host/tls/certificates.ts";
import { requireAllTlsPaths, type TlsFlags } from "../../../host/tls/files.ts";
import { parseInvitation } from "../../../host/tls/invitation.ts";
import { errorMessage, hasCode } from "../../../kernel/errors.ts";
import { parseMembers } from "../../flags/member-addresses.ts";
import { toOption } from "../../flags/setting-values.ts";
import { withoutHttps } from "../../flags/settings.ts";
import { readSettingsFile } from "../../flags/settings-file.ts";
import { type AgentFlags, settings as agentSettings, toRuntimeConfig } from "../daemons/agent.ts";
import { type MasterFlags, settings as masterSettings } from "../daemons/master.ts";
import { toNetworkSettings } from "../daemons/network-settings.ts";
import { type ServicesFlags, settings as servicesSettings } from "../daemons/services.ts";
import { type TlsSettings, toApiTls } from "../daemons/tls-settings.ts";

const SETTINGS = { master: masterSettings, services: servicesSettings, agent: agentSettings };
const KINDS = ["master", "services", "agent"] as const;
const DEFAULT_TASK_PORTS = [{ begin: 31_000, end: 32_000 }];
/** What a machine without settings files is checked against: the values of `tepui setup`, and containerd. */
const ASSUMED = {
  master: { listen: "0.0.0.0", dataDir: "/var/lib/tepui/master", dnsPort: 53, dnsHttpPort: 8_123 },
  services: { listen: "0.0.0.0" },
  agent: { listen: "0.0.0.0", workDir: "/var/lib/tepui/agent", runtime: "containerd" },
};

/** Returns the settings files under a path, by default /etc/tepui*, and the directories that cannot be listed. */
export async function findSettingsFiles(path: string | undefined): Promise<readonly string[]> {
  if (path !== undefined && !(await stat(path)).isDirectory()) return [resolve(path)];
  const dirs =
    path === undefined
      ? (await readdir("/etc")).filter((name) => name.startsWith("tepui")).map((name) => join("/etc", name))
      : [resolve(path)];
  const isDirectory = (dir: string) => statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  const found = dirs.filter(isDirectory).map((dir) =>
    access(dir, constants.X_OK).then(
      () => KINDS.map((kind) => join(dir, `${kind}.json`)).filter((file) => existsSync(file)),
      () => [dir],
    ),
  );
  const files = (await Promise.all(found)).flat();
  if (path !== undefined && files.length === 0)
    throw new Error(`${path} has no master.json, services.json or agent.json`);
  return files;
}

export async function readDaemons(
  files: readonly string[],
): Promise<{ readonly daemons: readonly Daemon[]; readonly findings: readonly Finding[] }> {
  const daemons: Daemon[] = [];
  const findings: Finding[] = [];
  for (const file of files) {
    try {
      await access(file, constants.R_OK);
      daemons.push(await readDaemon(file));
      findings.push(finding("settings", "ok", `read ${file}`));
    } catch (error) {
      findings.push(
        hasCode(error, "EACCES")
          ? needsRoot("settings", `reading ${file}`)
          : finding("settings", "failure", errorMessage(error), { fix: `Correct ${file}.` }),
      );
    }
  }
  if (files.length > 0) return { daemons, findings };
  const assumed = KINDS.map((kind) => ({
    ...toDaemon(kind, null, ASSUMED[kind]),
    advertisedHost: null,
    masterApis: [],
    raftPeers: [],
  }));
  const message =
    "no settings files were found, so the host is checked for a master and an agent with default settings";
  return { daemons: assumed, findings: [finding("settings", "skipped", message)] };
}

/** Resolves relative paths against the file's directory, which is the working directory of the systemd units. */
async function readDaemon(file: string): Promise<Daemon> {
  const previous = process.cwd();
  process.chdir(dirname(file));
  try {
    const named = KINDS.filter((kind) => basename(file).includes(kind));
    const errors: unknown[] = [];
    // If the name does not tell, the file belongs to the first daemon that knows all its keys.
    for (const kind of named.length > 0 ? named : (["master", "agent", "services"] as const)) {
      const values = await readSettingsFile(file, SETTINGS[kind]).catch(
        (error: unknown) => void errors.push(error),
      );
      if (values === undefined) continue;
      const flags = Object.fromEntries(values);
      // The agent's unit runs as root, whichever user runs this check.
      if (flags.runtime === "auto" && (await isContainerdInstalled())) flags.runtime = "containerd";
      return toDaemon(kind, file, flags);
    }
    throw errors[0];
  } finally {
    // After sudo -u, the user may be unable to enter the previous directory.
    await access(previous, constants.X_OK).then(
      () => process.chdir(previous),
      () => undefined,
    );
  }
}

function toDaemon(kind: DaemonKind, file: string | null, values: object): Daemon {
  const defaults = SETTINGS[kind]
    .map(toOption)
    .map((option) => [option.attributeName(), option.defaultValue]);
  const flags = { ...Object.fromEntries(defaults), ...values };
  const none = { kind, file, dataDirectory: null, raftPeers: [], runtime: null };
  return { ...none, ...{ master: fromMaster, agent: fromAgent, services: fromServices }[kind](flags) };
}

function fromMaster(flags: MasterFlags) {
  const members = parseMembers(flags.member);
  const self = members.find(({ id }) => id === flags.id.trim());
  if (self === undefined) throw new Error(`"member" has no entry for the id ${flags.id}`);
  const peers = members.filter((member) => member !== self);
  const [api, raft] = [parseAddressOrThrow(self.apiAddress), parseAddressOrThrow(self.raftAddress)];
  const { listen, dnsPort, dnsHttpPort, raftCert, raftKey, raftCa } = flags;
  const dns = tcp("the master's DNS port", listen, dnsPort, "dns-port", "users");
  return {
    advertisedHost: api.host,
    listeners: [
      ...tcp("the master's API port", listen, api.port, "member", "all"),
      ...tcp("the master's Raft port", listen, raft.port, "member", "masters"),
      ...tcp("the master's web UI port", listen, flags.uiPort, "ui-port", "users"),
      ...dns.flatMap((listener): readonly Listener[] => [{ ...listener, protocol: "udp" }, listener]),
      ...tcp("the master's DNS HTTP port", listen, dnsHttpPort, "dns-http-port", "users"),
    ],
    dataDirectory: resolve(flags.dataDir),
    masterApis: peers.map(({ apiAddress }) => apiAddress),
    raftPeers: peers.map(({ raftAddress }) => raftAddress),
    certificates: [
      ...certificateFiles("tls", flags),
      ...certificateFiles(
        "raft",
        { tlsCert: raftCert, tlsKey: raftKey, tlsCa: raftCa } as TlsSettings,
        self.id,
      ),
    ],
  };
}

function fromAgent(flags: AgentFlags) {
  const { listen, join: invitation } = flags;
  const dir = resolve(flags.workDir, "tls");
  const joined = { tlsCert: join(dir, "cert.pem"), tlsKey: join(dir, "key.pem"), tlsCa: join(dir, "ca.pem") };
  const ports = configuredResources(flags.resources ?? "").filter(({ name }) => name === "ports");
  const ranges = ports.flatMap(({ ranges }) => ranges?.range ?? []);
  return {
    advertisedHost: flags.ip ?? (["0.0.0.0", "::"].includes(listen) ? null : listen),
    listeners: tcp("the agent's API port", listen, flags.port, "port", "all"),
    dataDirectory: resolve(flags.workDir),
    masterApis: invitation === undefined ? flags.master : parseInvitation(invitation).masters,
    // An invited agent gets its certificate when it first starts.
    certificates: certificateFiles(
      "tls",
      invitation !== undefined && existsSync(joined.tlsCert) ? joined : withMovedCertificate(flags),
    ),
    runtime: {
      config: toRuntimeConfig({ ...flags, containerdAddress: resolve(flags.containerdAddress) }),
      containerdAddress: flags.runtime === "containerd" ? resolve(flags.containerdAddress) : null,
      networks: toNetworkSettings(flags),
      taskPorts:
        ports.length === 0
          ? DEFAULT_TASK_PORTS
          : ranges.map(({ begin, end }) => ({ begin: Number(begin), end: Number(end) })),
    },
  };
}

/** After a change of its address, an agent uses a certificate from the masters instead of the configured one. */
function withMovedCertificate(flags: AgentFlags): TlsSettings {
  try {
    const configured = readFileSync(flags.tlsCert ?? "");
    const file = movedCertificateFile(flags.workDir, configured);
    const hasMoved = !isValidFor(new X509Certificate(configured), flags.ip ?? flags.listen);
    return hasMoved && existsSync(file) ? { ...flags, tlsCert: file, tlsKey: file } : flags;
  } catch {
    return flags;
  }
}

function fromServices(flags: ServicesFlags) {
  return {
    advertisedHost: flags.hostname ?? null,
    listeners: tcp("the services API port", flags.listen, flags.port, "port", "users"),
    masterApis: flags.master.map(withoutHttps),
    certificates: certificateFiles("tls", flags),
  };
}

/** Empty if the listener is disabled or picks a free port. */
function tcp(
  name: string,
  host: string,
  port: number | undefined,
  setting: string,
  clients: Listener["clients"],
): readonly Listener[] {
  return port ? [{ name, protocol: "tcp", host, port, setting, clients }] : [];
}

function certificateFiles(
  flags: TlsFlags,
  settings: TlsSettings,
  member: string | null = null,
): readonly CertificateFiles[] {
  const paths = requireAllTlsPaths(toApiTls(settings).paths, flags);
  if (paths === null) return [];
  return [
    { flags, member, paths: { cert: resolve(paths.cert), key: resolve(paths.key), ca: resolve(paths.ca) } },
  ];
}
