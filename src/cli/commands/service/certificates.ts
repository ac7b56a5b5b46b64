// `tepui service renew`, and the wait for the ACME account of `tepui ingress --http`.
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { SiteList } from "../../../frameworks/services/api/handlers/ingress.ts";
import { formatTime } from "../../../frameworks/services/ingress/http/certificate-plan.ts";
import { HOSTS_WAIT_MS_MAX, PROXY_SYNC_MS } from "../../../frameworks/services/ingress/http/limits.ts";
import { HTTP_INGRESS_ID } from "../../../frameworks/services/ingress/http/proxy-spec.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { RejectedError } from "../../client/http.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { fetchSites } from "./hosts.ts";

interface RenewFlags extends ServiceFlags {
  readonly revoke?: boolean;
}

export function addRenew(parent: Command): void {
  withSettings(parent.command("renew"), serviceSettings)
    .description("order new certificates with new keys for a service's hosts now")
    .argument("<name>", "service name, such as shop/web")
    .argument("[host...]", "hosts of the service (default: all that get their certificates with ACME)")
    .option("--revoke", "the old keys have leaked: revoke their certificates once they are replaced")
    .action(renew);
}

async function renew(name: string, named: readonly string[], flags: RenewFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const query = new URLSearchParams({ revoke: String(flags.revoke === true) });
  for (const host of named) query.append("host", host.trim().toLowerCase().replace(/\.$/, ""));
  const { hosts } = await client.send("POST", `/v2/ingress/sites${id}/renew?${query}`);
  printNotice("waiting for the ACME server; the orders continue if you interrupt this command");
  const { sites } = await awaitRenewals(client, id, hosts);
  const revoked = flags.revoke === true ? "; the old one is revoked" : "";
  for (const { name: host, expiresAt = 0 } of sites[0]?.hosts ?? [])
    if (hosts.includes(host))
      print(`${host} has a new certificate, valid until ${formatTime(expiresAt)}${revoked}`);
}

async function awaitRenewals(
  client: ServicesClient,
  id: string,
  hosts: readonly string[],
): Promise<SiteList> {
  let readyAt: number | undefined;
  let waitsFor: string | undefined;
  for await (const list of newSiteLists(client, id)) {
    const [site] = list.sites;
    const lost = hosts.find((host) => !site?.hosts.some(({ name }) => name === host));
    if (lost !== undefined) throw new RejectedError(`${id} no longer has the host ${lost}`);
    const problems = site?.problems.filter(({ host = "" }) => hosts.includes(host)) ?? [];
    const failed = problems.find(({ severity }) => severity !== "pending");
    if (failed !== undefined) throw new RejectedError(failed.message);
    waitsFor = list.proxyProblems[0] ?? problems[0]?.message;
    const isRenewing = site?.hosts.some((each) => each.isRenewing && hosts.includes(each.name));
    if (!isRenewing) readyAt ??= list.time;
    if (readyAt !== undefined && list.loadedAt >= readyAt && list.proxyProblems.length === 0) return list;
  }
  throw new RejectedError(`timed out: ${waitsFor ?? "the proxies do not serve the new certificates yet"}`);
}

/**
 * An outage of the server is no error of the settings, so it fails only a change of the key.
 * @throws RejectedError if the server refuses the account
 */
export async function awaitAccount(client: ServicesClient, hasNewKey: boolean): Promise<void> {
  for await (const { acmeAccount } of newSiteLists(client, HTTP_INGRESS_ID)) {
    const { kind = "valid", message } = acmeAccount ?? {};
    if (kind === "pending") continue;
    if (kind === "valid") return hasNewKey ? print("the ACME account has a new key") : undefined;
    const text = `the proxies run, but the ACME account is not ready, and Tepui keeps trying: ${message}`;
    if (kind === "refused" || hasNewKey) throw new RejectedError(text);
    return printNotice(text);
  }
  throw new RejectedError("timed out: the ACME server has not confirmed the account");
}

/** Yields, until the timeout, the lists that the leader has begun after this call. */
async function* newSiteLists(client: ServicesClient, id: string): AsyncIterable<SiteList> {
  const deadlineMs = performance.now() + HOSTS_WAIT_MS_MAX;
  const times = new Set<number>();
  for (; performance.now() < deadlineMs; await sleep(PROXY_SYNC_MS)) {
    const list = await fetchSites(client, [id]);
    if (list.time !== 0 && times.add(list.time).size > 2) yield list;
  }
}
