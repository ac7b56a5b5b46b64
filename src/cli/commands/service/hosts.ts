// Waits until the proxies serve a service's hosts, so that the exit code 0 means that the site works.
import { setTimeout as sleep } from "node:timers/promises";
import type { SiteList } from "../../../frameworks/services/api/handlers/ingress.ts";
import { isRouteLabel } from "../../../frameworks/services/discovery/site-labels.ts";
import { HOSTS_WAIT_MS_MAX, PROXY_SYNC_MS } from "../../../frameworks/services/ingress/http/limits.ts";
import { CERTIFICATE_LABEL } from "../../../frameworks/services/ingress/http/proxy-spec.ts";
import { NO_PROXY_TEXT } from "../../../frameworks/services/ingress/http/status.ts";
import type { KVLabels } from "../../../frameworks/shared/definitions/types.ts";
import { RejectedError } from "../../client/http.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { HostFlags } from "../../flags/host-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { undefinedIfNotFound } from "./progress.ts";

export function fetchSites(client: ServicesClient, ids: readonly string[]): Promise<SiteList> {
  const query = ids.length === 1 ? (`?${new URLSearchParams({ id: ids.join() })}` as const) : "";
  return client.get(`/v2/ingress/sites${query}`);
}

export function hasNewRoutes(before: KVLabels = {}, after: KVLabels = {}): boolean {
  const isOfRoutes = (label: string) => isRouteLabel(label) || label === CERTIFICATE_LABEL;
  return Object.keys({ ...before, ...after }).some(
    (label) => isOfRoutes(label) && before[label] !== after[label],
  );
}

/**
 * Labels may be meant for a Traefik that Tepui does not know, so only `--host` requires a proxy.
 * @throws RejectedError if a site is not served
 */
export async function awaitSites(
  client: ServicesClient,
  ids: readonly string[],
  flags: HostFlags,
): Promise<void> {
  if (ids.length === 0) return;
  const first = await fetchSites(client, ids);
  if (!first.hasIngress && flags.host === undefined) return;
  // The services track no proxy until an upgrade is finalized.
  if (!first.hasIngress && first.time === 0)
    return printNotice(`cannot check whether a proxy serves ${ids.join()}`);
  if (!first.hasIngress && !first.hasProxy) throw notServed(ids.join(), NO_PROXY_TEXT);
  report(await awaitLoaded(first, ids, () => fetchSites(client, ids)), ids);
}

/**
 * For a change that leaves the routes alone: waits until the proxies can use the new instances. Other problems of a site are
 * not this change's.
 * @throws RejectedError if a proxy has no usable instance
 */
export async function awaitBackends(client: ServicesClient, ids: readonly string[]): Promise<void> {
  const first = ids.length === 0 ? undefined : await undefinedIfNotFound(fetchSites(client, ids));
  if (!first?.loadedAt || !first.sites.some(({ id }) => ids.includes(id))) return;
  await awaitLoaded(first, ids, async () => {
    const list = await fetchSites(client, ids);
    const sites = list.sites.map((site) => ({
      ...site,
      problems: site.problems.filter((each) => each.isUnreachable),
    }));
    return { ...list, sites };
  });
}

async function awaitLoaded(
  first: SiteList,
  ids: readonly string[],
  fetchList: () => Promise<SiteList>,
): Promise<SiteList> {
  const deadlineMs = performance.now() + HOSTS_WAIT_MS_MAX;
  // The leader may have begun the next status before the change.
  const times = new Set([0, first.time]);
  let readyAt: number | undefined;
  for (let waitsFor = "the proxies have not loaded its routes"; ; await sleep(PROXY_SYNC_MS)) {
    if (performance.now() > deadlineMs) throw notServed(ids.join(), waitsFor);
    const list = await fetchList();
    if (times.add(list.time).size < 4) continue;
    const pending = pendingOf(list, ids);
    if (pending !== undefined && pending !== waitsFor) printNotice(pending);
    waitsFor = pending ?? waitsFor;
    readyAt = pending === undefined ? (readyAt ?? list.time) : undefined;
    if (readyAt !== undefined && (!list.hasIngress || list.loadedAt >= readyAt)) return list;
  }
}

function problemsOf({ sites }: SiteList, ids: readonly string[]) {
  return sites.flatMap(({ id, problems }) =>
    ids.includes(id) ? problems.map((each) => ({ id, ...each })) : [],
  );
}

/** @throws RejectedError if waiting is of no use */
function pendingOf(list: SiteList, ids: readonly string[]): string | undefined {
  const problems = problemsOf(list, ids);
  const failed = problems.find(({ severity }) => severity === "critical");
  if (failed !== undefined) throw notServed(failed.id, failed.message);
  const [proxyProblem] = list.proxyProblems;
  if (list.loadedAt === 0 && proxyProblem !== undefined) throw notServed(ids.join(), proxyProblem);
  return problems.find(({ severity }) => severity === "pending")?.message;
}

function report(list: SiteList, ids: readonly string[]): void {
  for (const text of [...problemsOf(list, ids).map(({ message }) => message), ...list.proxyProblems])
    printNotice(text);
}

function notServed(id: string, cause: string): RejectedError {
  return new RejectedError(`${id} is deployed, but its site is not served: ${cause}. See tepui why ${id}`);
}
