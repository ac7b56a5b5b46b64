// The options of the agent's HTTP server, and the context that its handlers receive.
import type { IncomingMessage } from "node:http";
import type { Need } from "../../access/gate.ts";
import { type FileShelf, loneFile, shelfOf } from "../../contract/file-shelf.ts";
import type { TlsPort } from "../../contract/http-server.ts";
import { CallTimes } from "../../contract/metrics/call-times.ts";
import { Exposer } from "../../contract/metrics/exposition.ts";
import type { AllowedHost } from "../../contract/page-guard.ts";
import { UNCHANGING, type Verbosity } from "../../contract/verbosity.ts";
import type { Tracer } from "../../kernel/ports.ts";
import type { Agent } from "../agent-types.ts";
import type { ContainerPath } from "../container-orders.ts";
import { containerEnds } from "./container-ends.ts";
import { type AgentAccess, sandboxSubject, type Visitor } from "./entrance.ts";
import { type MaySee, sandboxShelf } from "./files.ts";

export interface AgentHttpOptions {
  readonly agent: Agent;
  readonly version: string;
  readonly tracer: Tracer;
  /** Address to listen on. */
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Plain HTTP if left out. */
  readonly tls?: TlsPort;
  /** The agent's work directory, from which sandbox files are served. */
  readonly workDirectory: string;
  /** Path of the agent's log file, if it has one. Served as AGENT_LOG_PATH. */
  readonly logFile?: string;
  /** The configured addresses of the agent and its masters, as `host` or `host:port`. */
  readonly ownNames?: readonly string[];
  /** Additional hosts that are accepted in the Host and Origin headers: `--allowed-hosts`. */
  readonly allowedHosts?: readonly AllowedHost[];
  /** The agent's flags by name, as served to authorized clients; none if omitted. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Authentication and authorization. If omitted, every request is allowed. */
  readonly access?: AgentAccess;
  /** Controls the log level. If omitted, the level cannot be changed. */
  readonly verbosity?: Verbosity;
}

export interface AgentApi extends AgentHttpOptions {
  readonly flags: Readonly<Record<string, string>>;
  readonly verbosity: Verbosity;
  /** The files that the client may read. */
  readonly files: FileShelf;
  readonly exposer: Exposer;
  readonly calls: CallTimes;
  /** The requesting client; null if access control is disabled. */
  readonly visitor: Visitor | null;
  /** Returns a signal that aborts when the container exits. */
  endOf(path: ContainerPath): AbortSignal;
  /** Wall clock. */
  readonly startedMs: number;
  /** Exempts a streaming request from the request timeout. */
  letLast(request: IncomingMessage): void;
}

/** The virtual path of the agent's log in the files API. */
export const OWN_LOG = "/slave/log";

export function apiOf(options: AgentHttpOptions, letLast: AgentApi["letLast"]): AgentApi {
  const files = filesFor(options, true, () => true);
  const rest = {
    files,
    visitor: null,
    exposer: new Exposer(),
    calls: new CallTimes(),
    endOf: containerEnds(options.agent),
    startedMs: Date.now(),
    letLast,
  };
  return { flags: {}, verbosity: UNCHANGING, ...options, ...rest };
}

/** Returns the context for one admitted client, restricted to the files that it may read. */
export function apiFor(api: AgentApi, visitor: Visitor): AgentApi {
  const may = (permission: Need["permission"], subject: Need["subject"]): boolean =>
    visitor.refusal([{ permission, subject }]) === null;
  const maySee: MaySee = (place) => may("access_sandboxes", sandboxSubject(api.agent.facts, place));
  return { ...api, visitor, files: filesFor(api, may("access_mesos_logs", {}), maySee) };
}

function filesFor({ logFile, workDirectory }: AgentHttpOptions, seesLog: boolean, maySee: MaySee): FileShelf {
  const own = logFile === undefined || !seesLog ? [] : [loneFile(OWN_LOG, logFile)];
  return shelfOf([...own, sandboxShelf(workDirectory, maySee)]);
}
