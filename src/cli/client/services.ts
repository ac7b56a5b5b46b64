// Client for the services API. Its address comes from `--services` or is discovered through the masters.

import { setTimeout as sleep } from "node:timers/promises";
import { withUnknownOutcome } from "../../contract/calls/election-errors.ts";
import { ASK_OTHERS_AFTER_MS } from "../../contract/election/limits.ts";
import { formatErrorResponse, type NameField, type ServicesClient } from "../../host/definitions/client.ts";
import { SETUP_PRINCIPAL } from "../../kernel/built-in/frameworks.ts";
import type { ServiceFlags } from "../flags/client-settings.ts";
import {
  AccessDeniedError,
  DEFAULT_TIMEOUT_MS,
  type HttpResponse,
  isAccessDenied,
  isConnectionRefused,
  isTimeout,
  RejectedError,
  type RequestOptions,
} from "./http.ts";
import { type ClusterTarget, callLeader, queryLeader } from "./masters.ts";
import { ReplacedError, requestUnlessReplaced, respondsToPing } from "./services-failover.ts";

/** A write is never retried, so a shorter timeout would not speed up a failover. */
const WRITE_TIMEOUT_MS = 60_000;
/** Slightly shorter than the first response timeout, so that a host that is down does not count as slow. */
const CONNECT_TIMEOUT_MS = DEFAULT_TIMEOUT_MS - 500;
/** How long to wait for a standby to take over. That is slowest when the leading master fails at the same time. */
const TAKEOVER_MS = 30_000;
const POLL_MS = 300;
/** How long after a master's start the services may still be starting. */
const START_SECONDS_MAX = 30;
const UPTIME = "master/uptime_secs";
/** The framework name under which services run. */
export const SERVICES_FRAMEWORK = "marathon";

export type { ServicesClient };

/** @param intervalMs how often to look for the successor of a silent services process */
export async function createServicesClient(
  flags: ServiceFlags,
  nameField?: NameField,
  intervalMs = ASK_OTHERS_AFTER_MS,
): Promise<ServicesClient & { address(): string }> {
  let addresses = flags.services ?? [await discoverAddress(flags.master)];
  let active = 0;
  const current = () => addresses[active % addresses.length] ?? "";
  // Any process of a list passes requests on, but only the masters can tell that a write will get no response.
  const find = async (isRead: boolean): Promise<string | undefined> => {
    if (flags.services === undefined) return await discoverAddress(flags.master);
    const others = isRead ? addresses.filter((each) => each !== current()) : [];
    return await Promise.any(
      others.map(async (each) => ((await respondsToPing(each)) ? each : Promise.reject())),
    );
  };
  const requestActive = (path: string, options: RequestOptions) =>
    requestUnlessReplaced(current(), path, options, {
      find: () => find(options.method === undefined),
      intervalMs,
    });
  // The timeout doubles for each URL that exceeds it. A standby has another URL, so it starts with the default.
  const timeouts = new Map<string, number>();
  const attempt = (path: string): Promise<HttpResponse | Error> => {
    const url = `${current()}${path}`;
    const timeoutMs = timeouts.get(url) ?? DEFAULT_TIMEOUT_MS;
    return requestActive(path, { timeoutMs, connectTimeoutMs: CONNECT_TIMEOUT_MS }).catch((error: Error) => {
      if (isTimeout(error)) timeouts.set(url, Math.min(2 * timeoutMs, TAKEOVER_MS));
      return error;
    });
  };
  const get = async (path: string): Promise<HttpResponse> => {
    let deadlineMs: number | undefined;
    for (;;) {
      const response = await attempt(path);
      if (!(response instanceof Error) && response.status !== 503) return response;
      deadlineMs ??= performance.now() + TAKEOVER_MS;
      if (response instanceof ReplacedError && performance.now() < deadlineMs) {
        if (flags.services === undefined) addresses = [response.successor];
        active = addresses.indexOf(response.successor);
        continue;
      }
      active++;
      // If the discovered host is down, a standby takes over within seconds and the masters report its address.
      const mayFailOver = flags.services === undefined && !isConnectionRefused(response);
      const mayRecover = mayFailOver || isTimeout(response);
      const hasTriedAll = response instanceof Error && active === addresses.length && !mayRecover;
      if (performance.now() > deadlineMs || hasTriedAll) throw unreachableError(response);
      await sleep(POLL_MS);
      if (flags.services === undefined)
        addresses = await discoverAddress(flags.master).then(
          (address) => [address],
          () => addresses,
        );
    }
  };
  return {
    address: current,
    get: async <T>(path: string) => parseResponse<T>(await get(path)),
    async send<T>(method: "POST" | "PUT" | "DELETE", path: string, body?: unknown) {
      await get("/ping");
      const response = await requestActive(path, { method, body, timeoutMs: WRITE_TIMEOUT_MS }).catch(
        (error: Error) => {
          throw isConnectionRefused(error)
            ? error
            : new Error(withUnknownOutcome(error.message), { cause: error.cause });
        },
      );
      // After a 502 the outcome is unknown, because a standby has lost the leader's response.
      if (response.status === 502) throw new Error(withUnknownOutcome(formatErrorResponse(response.text)));
      return parseResponse<T>(response, nameField);
    },
  };
}

/** Only a refused connection shows that the process is not running. After a timeout or a 503, it may be stuck. */
function unreachableError(response: HttpResponse | Error): Error {
  const cause = response instanceof Error ? response.message : response.text;
  const hint = isConnectionRefused(response)
    ? "start it with tepui services"
    : "check the log of tepui services";
  return new Error(
    `cannot reach the services API (${cause}); ${hint}, or set its address with --services host:port`,
  );
}

interface FrameworksResponse {
  readonly frameworks: readonly {
    readonly name: string;
    readonly principal?: string;
    readonly active: boolean;
    readonly webui_url?: string;
  }[];
}

/** Unlike discovery, this does not wait for services that may be starting. */
export async function hasServicesFramework(target: ClusterTarget): Promise<boolean> {
  const { frameworks } = (await queryLeader("/state-summary", target)) as FrameworksResponse;
  return frameworks.some(({ name }) => name === SERVICES_FRAMEWORK);
}

/** Masters that do not respond at all still fail the command at once. */
const ELECTION_WAIT_MS = 8_000;

export async function discoverAddress(masters: readonly string[]): Promise<string> {
  for (;;) {
    const target = { masters, deadlineMs: performance.now() + ELECTION_WAIT_MS };
    const { frameworks } = (await queryLeader("/frameworks", target)) as FrameworksResponse;
    const named = frameworks.filter(({ name }) => name === SERVICES_FRAMEWORK);
    const urls = (await withoutNamesakes(named, target)).toSorted((a, b) => +b.active - +a.active);
    const url = urls[0]?.webui_url ?? "";
    if (URL.canParse(url)) return new URL(url).host;
    if (!(await isRecentlyStarted(target))) {
      await throwIfAccessDenied(target);
      throw new Error("the services API is not running in this cluster; start it with tepui services");
    }
    await sleep(POLL_MS);
  }
}

/** Any framework can register under the services' name, and would then receive the user's credentials. */
async function withoutNamesakes(
  named: FrameworksResponse["frameworks"],
  target: ClusterTarget,
): Promise<FrameworksResponse["frameworks"]> {
  const fromSetup = named.filter(({ principal }) => principal === SETUP_PRINCIPAL);
  if (fromSetup.length > 0) return fromSetup;
  if (named.every(({ principal }) => principal === undefined)) return named;
  const owners = (await callLeader(target, "GET /tepui/v1/networks").catch(() => null))?.servicesOwners ?? [];
  const isOpen = owners.length === 0 || owners.includes("");
  return named.filter(({ principal = "" }) => isOpen || owners.includes(principal));
}

/**
 * `/frameworks` omits the services framework if the user may not view it. The services API's own error names the ACL.
 * @throws AccessDeniedError
 */
async function throwIfAccessDenied(target: ClusterTarget): Promise<void> {
  await queryLeader("/tepui/v1/pass/services/v2/deployments", target).catch((error: unknown) => {
    if (error instanceof AccessDeniedError) throw new AccessDeniedError(formatErrorResponse(error.message));
  });
}

/** Whether the leader started so recently that the services may not have registered yet. */
async function isRecentlyStarted(target: ClusterTarget): Promise<boolean> {
  const metrics = await queryLeader("/metrics/snapshot", target).catch(() => ({}));
  const { [UPTIME]: seconds = Number.POSITIVE_INFINITY } = metrics as Readonly<Record<string, number>>;
  return seconds < START_SECONDS_MAX;
}

/** The app, pod, group, job or version does not exist. */
export class NotFoundError extends Error {}

function parseResponse<T>({ status, text }: HttpResponse, nameField?: NameField): T {
  if (status < 300) return (text === "" ? undefined : JSON.parse(text)) as T;
  if (isAccessDenied(status)) throw new AccessDeniedError(formatErrorResponse(text));
  const message = formatErrorResponse(text, nameField);
  // Like Marathon, the API responds with 500 to an unknown route, such as one of a newer release.
  throw status === 404 || message === "URI not found"
    ? new NotFoundError(message)
    : new RejectedError(message);
}
