// Generates the settings, certificates and systemd units for each machine of a new secured cluster.
import { type Address, addressText, DEFAULT_PORTS } from "../../kernel/address.ts";
import { issue, type KeyPair } from "../tls/authority.ts";

export interface Machine {
  readonly name: string;
  /** The API address. */
  readonly address: Address;
}

export interface ClusterPlan {
  readonly cluster: string;
  readonly masters: readonly Machine[];
  readonly agents: readonly Machine[];
  /** The initial members; null if the masters join an existing cluster. */
  readonly founders: readonly Machine[] | null;
}

export interface Authorities {
  /** The CA for masters, agents and clients. The masters also have its key. */
  readonly cluster: KeyPair;
  /** The CA for Raft connections only. Its key stays with the operator. */
  readonly masters: KeyPair;
  /** The key with which the masters encrypt secrets in stores. */
  readonly storeKey: string;
  /** The masters' `--credentials` file; null for a cluster that was set up without one. */
  readonly credentials: string | null;
}

/** File contents by path, relative to the machine's directory. */
export type Files = Readonly<Record<string, string>>;

const OWN_HOSTS = ["localhost", "127.0.0.1"];
/** The DNS port offsets from the API port, for masters that share a machine. */
const OWN_NAMES_PORTS = { dns: 3, http: 4 };

type Process = "master" | "agent" | "services";

/** A trial cluster runs on one machine. Each member then has its own ports and stores its data next to its settings. */
export function isThisMachine({ address: { host } }: Machine): boolean {
  return host === "localhost" || host === "::1" || host.startsWith("127.");
}

/**
 * The configuration directory. If a machine runs both a master and an agent, each gets its own, because their
 * certificates differ.
 */
export function folderOn(
  { masters, agents }: ClusterPlan,
  { address }: Machine,
  what: "master" | "agent",
): string {
  const others = what === "master" ? agents : masters;
  return others.some((other) => other.address.host === address.host) ? `/etc/tepui-${what}` : "/etc/tepui";
}

export async function masterFiles(
  plan: ClusterPlan,
  machine: Machine,
  { cluster, masters, storeKey, credentials }: Authorities,
  nowMs: number,
): Promise<Files> {
  const { name, address } = machine;
  const hosts = [...new Set([address.host, ...OWN_HOSTS])];
  const [tls, services, raft] = await Promise.all([
    issue(cluster, { name, hosts }, nowMs),
    // The same name on all machines, so that one principal owns the stores.
    issue(cluster, { name: "services", role: "framework", hosts }, nowMs),
    issue(masters, { name, hosts: [name] }, nowMs),
  ]);
  const settings = {
    id: name,
    cluster: plan.cluster,
    member: (plan.founders ?? [machine]).map(memberText),
    ...(plan.founders === null ? { join: true } : {}),
    ...(isThisMachine(machine)
      ? {
          listen: address.host,
          "dns-port": address.port + OWN_NAMES_PORTS.dns,
          "dns-http-port": address.port + OWN_NAMES_PORTS.http,
          "data-dir": "data",
        }
      : {
          listen: "0.0.0.0",
          "dns-port": 53,
          "dns-http-port": 8123,
          "data-dir": "/var/lib/tepui/master",
        }),
    ...TLS_SETTINGS,
    "tls-ca-key": "ca.key",
    "store-key": "store.key",
    ...(credentials === null ? {} : { credentials: "credentials" }),
    "raft-cert": "raft.pem",
    "raft-key": "raft.key",
    "raft-ca": "raft-ca.pem",
    "authenticate-http-readonly": true,
    "authenticate-http-readwrite": true,
    "authenticate-http-frameworks": true,
    "authenticate-agents": true,
  };
  return {
    ...tlsFiles(cluster, tls),
    "ca.key": cluster.key,
    "store.key": storeKey,
    ...(credentials === null ? {} : { credentials }),
    "raft.pem": raft.cert,
    "raft.key": raft.key,
    "raft-ca.pem": masters.cert,
    "master.json": jsonOf(settings),
    "tepui-master.service": unitOf("master", folderOn(plan, machine, "master"), MASTER_UNIT),
    "services.pem": services.cert,
    "services.key": services.key,
    "services.json": jsonOf(servicesSettings(plan, machine)),
    "tepui-services.service": unitOf("services", folderOn(plan, machine, "master"), SERVICES_UNIT),
  };
}

/** The services process runs next to each master, and one instance is active. */
function servicesSettings({ masters }: ClusterPlan, machine: Machine): object {
  const { address } = machine;
  return {
    master: masters.map((each) => addressText(each.address)),
    ...(isThisMachine(machine)
      ? { listen: address.host, port: address.port + DEFAULT_PORTS.services - DEFAULT_PORTS.api }
      : { listen: "0.0.0.0" }),
    hostname: address.host,
    "tls-cert": "services.pem",
    "tls-key": "services.key",
    "tls-ca": "ca.pem",
  };
}

export async function agentFiles(
  plan: ClusterPlan,
  machine: Machine,
  { cluster }: Authorities,
  nowMs: number,
): Promise<Files> {
  const { name, address } = machine;
  const hosts = [...new Set([address.host, ...OWN_HOSTS])];
  const settings = {
    master: plan.masters.map((each) => addressText(each.address)),
    listen: isThisMachine(machine) ? address.host : "0.0.0.0",
    port: address.port,
    ip: address.host,
    "work-dir": isThisMachine(machine) ? "data" : "/var/lib/tepui/agent",
    runtime: "process",
    ...TLS_SETTINGS,
    "authenticate-http-readonly": true,
    "authenticate-http-readwrite": true,
    "authenticate-http-executors": true,
  };
  return {
    ...tlsFiles(cluster, await issue(cluster, { name: `agent:${name}`, role: "agent", hosts }, nowMs)),
    "agent.json": jsonOf(settings),
    "tepui-agent.service": unitOf("agent", folderOn(plan, machine, "agent"), AGENT_UNIT),
  };
}

/**
 * The administrator's files. `env` is meant to be sourced by a shell.
 * @param dir where the files will be installed
 */
export async function adminFiles(
  { masters }: ClusterPlan,
  { cluster }: Authorities,
  folder: string,
  nowMs: number,
): Promise<Files> {
  const variables = {
    TEPUI_MASTER: masters.map(({ address }) => addressText(address)).join(","),
    TEPUI_CA: `${folder}/ca.pem`,
    TEPUI_CERT: `${folder}/tls.pem`,
    TEPUI_KEY: `${folder}/tls.key`,
  };
  const lines = Object.entries(variables).map(
    ([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'`,
  );
  return {
    ...tlsFiles(cluster, await issue(cluster, { name: "admin", role: "admin", hosts: [] }, nowMs)),
    env: `${lines.join("\n")}\n`,
  };
}

const TLS_SETTINGS = { "tls-cert": "tls.pem", "tls-key": "tls.key", "tls-ca": "ca.pem" };

function tlsFiles(authority: KeyPair, { cert, key }: KeyPair): Files {
  return { "ca.pem": authority.cert, "tls.pem": cert, "tls.key": key };
}

/** The Raft port has the same offset from the API port as with the default ports. */
export function raftAddressOf({ address }: Machine): string {
  return addressText({ ...address, port: address.port + DEFAULT_PORTS.raft - DEFAULT_PORTS.api });
}

function memberText(machine: Machine): string {
  return `${machine.name}=${raftAddressOf(machine)},${addressText(machine.address)}`;
}

function jsonOf(settings: object): string {
  return `${JSON.stringify(settings, null, 2)}\n`;
}

const MASTER_UNIT = [
  "# 70: the log is corrupt; 72: this member's state or log diverged from the leader's. Investigate before restarting.",
  "RestartPreventExitStatus=70 72",
];
export const SERVICES_VARIABLES = "TEPUI_CA=ca.pem TEPUI_CERT=services.pem TEPUI_KEY=services.key";
const SERVICES_UNIT = [
  "# The credentials with which it authenticates to the masters.",
  `Environment=${SERVICES_VARIABLES}`,
];
const AGENT_UNIT = [
  "# Tasks outlive the agent: systemd must stop the agent's own process only, and leave its cgroups alone.",
  "KillMode=process",
  "Delegate=yes",
];

function unitOf(what: Process, folder: string, lines: readonly string[]): string {
  return `[Unit]
Description=Tepui ${what}
After=network-online.target
Wants=network-online.target

[Service]
WorkingDirectory=${folder}
ExecStart=/usr/bin/env tepui ${what} --config ${what}.json
Restart=always
RestartSec=1
LimitNOFILE=131072
${lines.join("\n")}

[Install]
WantedBy=multi-user.target
`;
}
