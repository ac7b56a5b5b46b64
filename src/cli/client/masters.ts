// Requests to masters: finds the leader, and retries while the cluster elects a new one.

import { setTimeout as sleep } from "node:timers/promises";
import {
  HISTORY_LOADING,
  NO_LEADER,
  OUTCOME_UNKNOWN,
  withUnknownOutcome,
} from "../../contract/calls/election-errors.ts";
import { type Call, type Output, type RouteName, routeRequest } from "../../contract/calls/route-request.ts";
import { currentMembers, knownMasters } from "../../contract/known-masters.ts";
import type { View, ViewPath } from "../../host/history-views.ts";
import { NewLeaderError, requestWatched, trackerFor } from "./elections.ts";
import {
  AccessDeniedError,
  displayUrl,
  expectOk,
  type HttpResponse,
  isAccessDenied,
  isConnectionRefused,
  isTimeout,
  RejectedError,
  type RequestOptions,
  Retry,
  request,
  retryUntil,
} from "./http.ts";
import type { MasterStatus } from "./master-status.ts";

const STATUS_PATH = "/tepui/v1/status";
const OPERATOR_PATH = "/api/v1";
/** A host that is down does not refuse connections, so the next master is tried after this delay instead of the timeout. */
const HEDGE_MS = 250;
/** Shorter than the default, because members that are down are expected here. */
const MEMBER_TIMEOUT_MS = 3_000;
/** On slow machines, a member gets this multiple of the time that the first status request took. */
const MEMBER_TIMEOUT_FACTOR = 3;
/** Requests are hedged, so the long response timeout does not delay the next master. */
const ANY_STATUS_TIMEOUTS = { connectTimeoutMs: 5_000, timeoutMs: 20_000 };
/** A read may have to wait for the master's read replica, which takes seconds to start in a large cluster. */
export const READ_TIMEOUT_MS = 30_000;

/** Longer than Raft's longest election timeout. */
const ELECTION_MS = 4_000;
/** Raft's shortest election timeout. */
const STALL_MS = 300;

export interface ClusterTarget {
  readonly masters: readonly string[];
  /** When to stop waiting for a leader, on the `performance.now()` clock. */
  readonly deadlineMs: number;
  /** Limits the list of tasks. */
  readonly namespace?: string | undefined;
}

/** @param flags `timeout` is in seconds */
export function clusterTarget(flags: {
  readonly master: readonly string[];
  readonly timeout: number;
  readonly namespace?: string;
}): ClusterTarget {
  const scope = flags.namespace === undefined ? {} : { namespace: flags.namespace };
  return { ...scope, masters: flags.master, deadlineMs: performance.now() + flags.timeout * 1_000 };
}

/** For a command's auxiliary reads: waits for an election, but not for a lost quorum. */
export function electionTarget(masters: readonly string[]): ClusterTarget {
  return { masters, deadlineMs: performance.now() + ELECTION_MS };
}

/** A master responds, but needs a leader to verify the token. */
export class UnverifiedError extends Error {}

/** The status of the first master that responds. @throws AccessDeniedError, or Error if no master responds */
export async function fetchAnyStatus(masters: readonly string[]): Promise<MasterStatus> {
  const known = knownMasters(masters);
  const mastersByFailure = new Map<string, string[]>();
  const errors: Error[] = [];
  const done = new AbortController();
  const pending = new Set<Promise<MasterStatus | undefined>>();
  const attempt = (master: string): void => {
    const status = fetchStatus(master, { ...ANY_STATUS_TIMEOUTS, signal: done.signal }).then(
      (result) => {
        const { self, leader, members } = result;
        known.learn(currentMembers(members, self, leader?.id), master);
        return result;
      },
      (error: Error) => {
        if (error instanceof AccessDeniedError) throw error;
        errors.push(error);
        // Without the address, masters that fail in the same way share one entry.
        const reason = error.message
          .replace(`${displayUrl(`http://${master}${STATUS_PATH}`)}: `, "")
          .replace(` ${master}`, "")
          .trim();
        mastersByFailure.set(reason, [...(mastersByFailure.get(reason) ?? []), master]);
        pending.delete(status);
        return undefined;
      },
    );
    pending.add(status);
  };
  try {
    for (const untried = mastersToTry(masters); untried.length + pending.size > 0;) {
      const next = untried.shift();
      if (next !== undefined) attempt(next);
      const hedge = untried.length === 0 ? [] : [sleep(HEDGE_MS, undefined, { ref: false })];
      const status = await Promise.race([...pending, ...hedge]);
      if (status !== undefined) return status;
    }
  } finally {
    done.abort();
  }
  const reasons = [...mastersByFailure].map(([reason, failed]) => `${failed.join(", ")}: ${reason}`);
  if (errors.some((error) => error instanceof UnverifiedError)) throw new UnverifiedError(reasons.join("; "));
  const ifSilent = errors.some(isTimeout) ? "list all masters in case one hangs, or " : "";
  const hint = errors.some(isConnectionRefused) ? "check that one has started, or " : ifSilent;
  throw new Error(
    `cannot reach a master (${reasons.join("; ")}); ${hint}set its address with --master host:port`,
  );
}

function mastersToTry(masters: readonly string[]): string[] {
  const { leader, candidates } = trackerFor(masters);
  return [...new Set([[leader ?? []], candidates, knownMasters(masters).addresses].flat(2))];
}

/** Null if the master does not respond. */
export function fetchMemberStatus(
  master: string,
  timeoutMs = MEMBER_TIMEOUT_MS,
): Promise<MasterStatus | null> {
  return fetchStatus(master, { timeoutMs }).catch(() => null);
}

async function fetchStatus(master: string, options: RequestOptions): Promise<MasterStatus> {
  return parseStatus(await request(`http://${master}${STATUS_PATH}`, options));
}

function parseStatus({ status, text }: HttpResponse): MasterStatus {
  if (status === 200) return JSON.parse(text) as MasterStatus;
  if (status === 503) throw new UnverifiedError(`HTTP ${status} ${text}`);
  throw isAccessDenied(status) ? new AccessDeniedError(text) : new Error(`HTTP ${status} ${text}`);
}

/** `host:port` of the leader's API, or null if the master knows no leader. */
export function leaderApi(status: MasterStatus): string | null {
  return status.leader?.apiAddress ?? null;
}

/** `host:port` of the leader's API. @throws Error if no master responds, or no leader is elected in time */
export function findLeader({ masters, deadlineMs }: ClusterTarget): Promise<string> {
  return retryUntil(deadlineMs, async () => {
    const startMs = performance.now();
    const status = await fetchAnyStatus(masters).catch((error: Error) => {
      if (error instanceof UnverifiedError) return new Retry(error.message);
      throw error;
    });
    if (status instanceof Retry) return status;
    const timeoutMs = Math.max(MEMBER_TIMEOUT_MS, MEMBER_TIMEOUT_FACTOR * (performance.now() - startMs));
    const candidates = new Set([
      leaderApi(status) ?? "",
      ...knownMasters(masters).addresses,
      ...status.members.map(({ apiAddress }) => apiAddress),
    ]);
    candidates.delete("");
    // During an election, watch from the previous term, because the current one may still get a leader.
    const term = { term: status.term - (status.leader === null ? 1 : 0), groupId: status.groupId };
    for (const master of candidates) {
      const own = await requestWatched(masters, { master, term }, STATUS_PATH, { timeoutMs })
        .then(parseStatus)
        .catch((error: Error) => error);
      if (own instanceof NewLeaderError) return new Retry(own.message);
      if (own instanceof Error || !own.ready) continue;
      trackerFor(masters).found(master, own);
      const mayBeDeposed = status.members.length > 1 && performance.now() - startMs >= STALL_MS;
      if (!mayBeDeposed || !(await isDeposed(masters, master, timeoutMs))) return master;
    }
    return new Retry(
      "the cluster has no leader: a majority of the voters must be up and able to reach each other (see tepui state)",
    );
  });
}

/** After a stall, a master reports that it leads until it hears of its successor. A write to it would have an unknown outcome. */
function isDeposed(masters: readonly string[], master: string, timeoutMs: number): Promise<boolean> {
  return requestWatched(masters, { master }, "/tepui/v1/committed", { timeoutMs }).then(
    hasLostLeadership,
    (error) => error instanceof NewLeaderError,
  );
}

/**
 * Sends a request to the current leader until `handle` returns something other than Retry.
 * @param handle gets null if the request failed or timed out
 */
export function retryOnLeader<T>(
  target: ClusterTarget,
  path: string,
  options: RequestOptions,
  handle: (response: HttpResponse | null) => T | Retry,
): Promise<T> {
  return retryUntil(target.deadlineMs, async () => {
    const master = await findLeader(target);
    return handle(await requestWatched(target.masters, { master }, path, options).catch(() => null));
  });
}

/** A history query is still running. The message has its progress. */
export class StillLoadingError extends Error {}

/** A read-only request, retried across leader changes. @throws StillLoadingError, or as `findLeader` and `expectOk` */
export function queryLeader<Path extends ViewPath>(
  path: `/tepui/v1/history/${Path}`,
  target: ClusterTarget,
): Promise<View<Path>>;
export function queryLeader(path: string, target: ClusterTarget, body?: object): Promise<unknown>;
export async function queryLeader(path: string, target: ClusterTarget, body?: object): Promise<unknown> {
  return JSON.parse(await readLeader(path, target, body));
}

function readLeader(path: string, target: ClusterTarget, body?: object): Promise<string> {
  return retryOnLeader(target, path, { body, timeoutMs: READ_TIMEOUT_MS }, (response) => {
    if (response?.errorCode === HISTORY_LOADING) throw new StillLoadingError(response.text);
    return response === null || hasLostLeadership(response)
      ? new Retry("the leader is not responding")
      : expectOk(response);
  });
}

export interface LeaderRequestOptions extends RequestOptions {
  readonly method: string;
  /** Default: true for GET. A repeated PUT or DELETE would undo what another client has changed in between. */
  readonly idempotent?: boolean;
}

/**
 * Repeats the request on the next leader if it had no effect, or is idempotent.
 * @throws as `findLeader` and `request`
 */
export function requestLeader(
  target: ClusterTarget,
  path: string,
  options: LeaderRequestOptions,
): Promise<HttpResponse> {
  const { method, idempotent = method === "GET" } = options;
  return retryUntil(target.deadlineMs, async () => {
    const master = await findLeader(target);
    const response = await requestWatched(target.masters, { master }, path, options).catch((error: Error) => {
      if (idempotent || isConnectionRefused(error)) return new Retry(error.message);
      throw new Error(withUnknownOutcome(error.message), { cause: error.cause });
    });
    if (response instanceof Retry) return response;
    if (hadNoEffect(response)) return NOT_ACCEPTED;
    return idempotent && response.errorCode === OUTCOME_UNKNOWN ? new Retry(response.text) : response;
  });
}

function hadNoEffect(response: HttpResponse | null): boolean {
  return response?.status === 307 || response?.errorCode === NO_LEADER;
}

/** Returns the response body. @throws as `requestLeader` and `expectOk` */
export async function sendToLeader(
  target: ClusterTarget,
  method: string,
  path: string,
  body?: object,
): Promise<string> {
  return expectOk(await requestLeader(target, path, { method, body }));
}

/** Calls one of Tepui's own routes on the leader. @throws as `queryLeader` for a GET, and otherwise as `sendToLeader` */
export async function callLeader<Name extends RouteName>(
  target: ClusterTarget,
  ...call: Call<Name>
): Promise<Output<Name>> {
  const { method, path, body, read } = routeRequest<Name>(...call);
  return read(await (method === "GET" ? readLeader(path, target) : sendToLeader(target, method, path, body)));
}

/** A read-only call of Mesos' operator API. */
export function operatorQuery(call: object, target: ClusterTarget): Promise<unknown> {
  return queryLeader(OPERATOR_PATH, target, call);
}

/**
 * A call of Mesos' operator API that changes the state. If the leader is lost before it responds, the call is retried only if it is idempotent.
 * @param checkWith the command that shows whether the change was applied
 * @throws RejectedError with the master's message, or Error
 */
export function operatorUpdate(
  call: object,
  target: ClusterTarget,
  { idempotent, checkWith }: { readonly idempotent: boolean; readonly checkWith: string },
): Promise<void> {
  return retryOnLeader(target, OPERATOR_PATH, { body: call }, (response) => {
    if (response?.status === 200 || response?.status === 202) return undefined;
    if (response !== null && !hasLostLeadership(response)) throw new RejectedError(response.text);
    if (!hadNoEffect(response) && !idempotent) throw unknownOutcomeError(checkWith);
    return NOT_ACCEPTED;
  });
}

export const NOT_ACCEPTED: Retry = new Retry("timed out waiting for a leader to accept the request");

export function unknownOutcomeError(checkWith: string): Error {
  return new Error(
    `the leader was lost before it confirmed the change; check with \`${checkWith}\` and retry if needed`,
  );
}

/** The master is no longer the leader, or a majority did not confirm its response. */
export function hasLostLeadership({ status }: HttpResponse): boolean {
  return status === 307 || status === 503;
}
