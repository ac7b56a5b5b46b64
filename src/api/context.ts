// The context that every API handler receives, and the leadership checks that the handlers share.

import { ERROR_CODE_HEADER, NO_LEADER, OUTCOME_UNKNOWN } from "../contract/calls/election-errors.ts";
import type { BackupStatus } from "../contract/metrics/backup-status.ts";
import type { DiskStatus } from "../contract/metrics/disk-pressure.ts";
import type { Trust } from "../http/client.ts";
import type { FileSource } from "../http/file-source.ts";
import type { TcpProber } from "../http/reachability.ts";
import type { Verbosity } from "../http/verbosity.ts";
import type { MemberId, StreamId } from "../kernel/ids.ts";
import { asId } from "../kernel/ids.ts";
import { randomUuid } from "../kernel/random.ts";
import type { Outcome } from "../master/types.ts";
import type { Command, Rejection } from "../state/commands.ts";
import type { Expiry } from "../state/health/expiries.ts";
import type { RestoreAdmission } from "./admission/restores.ts";
import type { ReturningAgents } from "./agents/returning-agents.ts";
import type { CallObserver, Gate } from "./auth/gate.ts";
import type { StateAge } from "./auth/state-age.ts";
import type { VolumeBackupParts } from "./backups/volume-backups.ts";
import type { BaseContext } from "./base-context.ts";
import type { NamespaceWaiters } from "./endpoints/tepui/namespaces/waiters.ts";
import type { LiveUpdates } from "./endpoints/ui/live-updates.ts";
import type { ResponseCache } from "./endpoints/ui/response-cache.ts";
import type { Backlog } from "./http/backlog.ts";
import { badRequest, empty, type Reply, redirect, text } from "./http/reply.ts";
import type { ImageHolders } from "./images/holders.ts";
import type { LeaderReports } from "./leader-reports.ts";
import type { BuildResult } from "./lists/build-queue.ts";
import type { Reads } from "./lists/reads.ts";
import type { MasterMetrics } from "./metrics/metrics.ts";
import type { AgentLinks } from "./network/agent-links.ts";
import type { Downloads } from "./proxy/downloads.ts";
import type { TerminalSessions } from "./proxy/terminal-sessions.ts";
import type { Tickets } from "./proxy/tickets.ts";
import type { SecretBox } from "./store/secrets.ts";
import type { StoreWatchers } from "./store/watchers.ts";
import type { StoreKeys } from "./store-keys/store-keys.ts";
import type { ApiOptions, CertificateSigner, OwnCertificate, SignInProvider, UiFiles } from "./types.ts";
import type { UsageAgents } from "./usage/agents.ts";
import type { UsageCache } from "./usage/cache.ts";

export interface ApiContext extends BaseContext {
  readonly agentLinks: AgentLinks;
  /** Sends the members to the agents that have an older list. */
  announceMasters(): void;
  readonly imageHolders: ImageHolders;
  readonly returningAgents: ReturningAgents;
  readonly usageAgents: UsageAgents;
  readonly usageCache: UsageCache;
  readonly restoreAdmission: RestoreAdmission;
  readonly volumeBackups: VolumeBackupParts;
  /** Serves cluster-wide list queries. */
  readonly reads: Reads;
  /** Tracks the unsent bytes of all clients. */
  readonly backlog: Backlog;
  readonly metrics: MasterMetrics;
  readonly verbosity: Verbosity;
  /** The files that the files API serves: the master's log, if it is written to a file. */
  readonly files: FileSource;
  /** The path of the log file, or null. */
  readonly logFile: string | null;
  /** Authenticates and authorizes requests. */
  readonly gate: Gate;
  readonly stateAge: StateAge;
  /** Why unauthenticated clients have full access, or null if they do not. */
  readonly insecureReason: string | null;
  readonly dns: ApiOptions["dns"];
  /** Certificates and tokens that expire soon. */
  expiries(): readonly Expiry[];
  /** Null if this master has no scheduled backups. */
  backup(): BackupStatus | null;
  /** The free space of the data directory, or null if it is unknown. */
  disk(): DiskStatus | null;
  readonly ui: UiFiles;
  readonly leaderReports: LeaderReports;
  readonly namespaceWaiters: NamespaceWaiters;
  /** The web UI's terminal sessions in containers. */
  readonly sessions: TerminalSessions;
  readonly downloads: Downloads;
  readonly tickets: Tickets;
  readonly prober: TcpProber;
  /** The TLS settings for requests that are proxied for the web UI. Null for plain HTTP. */
  trust(): Trust | null;
  /** This master's certificate and key. Null for plain HTTP. */
  ownCertificate(): OwnCertificate | null;
  /** Null if this master does not serve history. */
  readonly history: { readonly cache: ResponseCache; readonly liveUpdates: LiveUpdates } | null;
  /** The single sign-on provider, or null if none is configured. */
  readonly signIn: SignInProvider | null;
  /** Null if an external CA issues the certificates. */
  readonly signer: CertificateSigner | null;
  /** Null if no encryption key for secrets is configured. */
  readonly secrets: SecretBox | null;
  readonly storeKeys: StoreKeys;
  readonly watchers: StoreWatchers;
  /** Observes each call for metrics. Null if calls are not measured. */
  readonly observeCall: CallObserver | null;
}

export function newStreamId(context: BaseContext): StreamId {
  return asId<StreamId>(randomUuid(context.random));
}

/**
 * Returns null if this master is the leader and ready for commands, otherwise the redirect or error to send. This check
 * precedes all others.
 */
export function rejectUnlessLeader(context: BaseContext, path: string): Reply | null {
  if (context.isLeading()) return null;
  const { role, ready, leader, self } = context.master.status();
  if (role === "leader") return ready ? null : noLeader("Master has not finished recovery");
  return redirectTo(context, leader === self ? null : leader, path);
}

/** @param path includes the query string; "" for the root */
export function redirectTo(context: BaseContext, leader: MemberId | null, path: string): Reply {
  const address = leader === null ? null : context.memberApiAddress(leader);
  return address === null ? noLeader("No leader elected") : redirect(`//${address}${path}`);
}

function noLeader(reason: string): Reply {
  return text(503, reason, [ERROR_CODE_HEADER, NO_LEADER]);
}

/** Replies with a built response if its read was confirmed. */
export async function replyIfConfirmed<Value>(
  context: ApiContext,
  built: BuildResult<Value> | null,
  reply: (value: Value) => Reply,
  path: string,
): Promise<Reply> {
  return built !== null && (await built.confirmed) ? reply(built.value) : unconfirmedReply(context, path);
}

export function unconfirmedReply(context: BaseContext, path: string): Reply {
  return rejectUnlessLeader(context, path) ?? noLeader("Leadership could not be confirmed");
}

/**
 * Holds back a reply that depends on the live state, including a rejection, until that state is committed and
 * leadership is confirmed. Otherwise a deposed leader could report uncommitted changes, or miss changes that the new
 * leader has committed.
 * @param path includes the query string, for redirects
 */
export async function confirmReply<Json = never>(
  context: BaseContext,
  reply: Reply<Json>,
  path: string,
): Promise<Reply<Json>> {
  return (await context.master.confirmRead()) ? reply : unconfirmedReply(context, path);
}

/**
 * Converts a command's outcome to a reply.
 * @param done the reply on success
 */
export async function replyToOutcome<Json = never>(
  context: BaseContext,
  outcome: Outcome,
  done: Reply<Json>,
  path: string,
): Promise<Reply<Json>> {
  switch (outcome.kind) {
    case "done":
      return done;
    case "rejected":
      return confirmReply(context, replyToRejection(outcome.rejection), path);
    case "not-leader":
      return redirectTo(context, outcome.leader, path);
    case "overloaded":
      return text(503, "Too many calls are waiting to be committed");
    case "unknown":
      return text(503, "Leadership was lost before the call was committed: it may or may not take effect", [
        ERROR_CODE_HEADER,
        OUTCOME_UNKNOWN,
      ]);
  }
}

/** @param done the reply on success */
export async function submitCommand<Json = never>(
  context: BaseContext,
  command: Command,
  path: string,
  done: Reply<Json> = empty(200),
): Promise<Reply<Json>> {
  return await replyToOutcome(context, await context.master.submit(command), done, path);
}

function replyToRejection({ code, message }: Rejection): Reply {
  switch (code) {
    case "framework-unknown":
    case "framework-removed":
      return badRequest("Framework cannot be found");
    case "framework-not-connected":
      return text(403, "Framework is not subscribed");
    case "masters-too-old":
      return text(503, message);
    case "operation-conflict":
    case "namespace-conflict":
    case "network-conflict":
    case "store-conflict":
    case "claim-refused":
      return text(409, message);
    case "store-outcome-unknown":
      return text(410, message);
    case "store-full":
      return text(413, message);
    case "agent-not-found":
    case "namespace-unknown":
    case "network-unknown":
    case "store-unknown":
    case "volume-unknown":
    case "image-unknown":
    case "pool-unknown":
    case "token-unknown":
      return text(404, message);
    case "agent-state-conflict":
    case "machine-down":
    case "maintenance-refused":
    case "subscription-invalid":
    case "agent-unknown":
    case "agent-gone":
    case "agent-refused":
    case "disk-copied":
    case "disk-in-doubt":
    case "agent-not-admitted":
    case "operation-invalid":
    case "weights-refused":
    case "quota-refused":
    case "quota-beyond-capacity":
    case "token-refused":
    case "certificate-refused":
      return badRequest(message);
  }
}
