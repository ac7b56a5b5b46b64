// What the host checks need to know about a master, an agent or a services process on this machine.

import type { NetworkSettings } from "../containers/networks.ts";
import type { AgentConfig } from "../daemons/run-agent.ts";
import type { TlsFlags, TlsPaths } from "../tls/files.ts";

export type DaemonKind = "master" | "agent" | "services";

export interface Listener {
  /** For messages, such as "the Raft port". */
  readonly name: string;
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  /** The bind address. */
  readonly host: string;
  /** The setting that changes the port. */
  readonly setting: string;
  /** Who connects to it: only the other masters, only users, or both. */
  readonly clients: "masters" | "users" | "all";
}

export interface Daemon {
  readonly kind: DaemonKind;
  /** The settings file, or null if the machine is not configured and the defaults are assumed. */
  readonly file: string | null;
  /** The host under which other machines reach it, if configured. */
  readonly advertisedHost: string | null;
  readonly listeners: readonly Listener[];
  /** Absolute. */
  readonly dataDirectory: string | null;
  /** `host:port` of the masters that it connects to, excluding itself. */
  readonly masterApis: readonly string[];
  readonly raftPeers: readonly string[];
  readonly certificates: readonly CertificateFiles[];
  readonly runtime: AgentRuntime | null;
}

export interface CertificateFiles {
  readonly flags: TlsFlags;
  /** Absolute. */
  readonly paths: TlsPaths;
  /** The member id that a Raft certificate must have. */
  readonly member: string | null;
}

export interface AgentRuntime {
  readonly config: AgentConfig["runtime"];
  /** Null for the process runtime. */
  readonly containerdAddress: string | null;
  readonly networks: NetworkSettings;
  /** The host ports that the agent offers to tasks. */
  readonly taskPorts: readonly { readonly begin: number; readonly end: number }[];
}

/** A problem is only a warning on a machine that is not configured, because its role is unknown. */
export function severityFor({ file }: Daemon): "warning" | "failure" {
  return file === null ? "warning" : "failure";
}
