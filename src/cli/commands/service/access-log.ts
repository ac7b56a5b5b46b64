// `tepui logs NAME --access`: prints the requests that the HTTP ingress has routed to a service.
import { setTimeout as sleep } from "node:timers/promises";
import type { AccessLogEntry } from "../../../frameworks/services/ingress/traefik/access-log.ts";
import type { AccessLogPage } from "../../../frameworks/services/ingress/traefik/access-log-reader.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { RejectedError } from "../../client/http.ts";
import { createServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import type { LogFlags } from "../../flags/log-flags.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { fetchSites } from "./hosts.ts";

const POLL_MS = 1_000;

export async function printAccessLog(
  name: string,
  flags: ServiceFlags & LogFlags & { readonly follow?: boolean },
): Promise<void> {
  if (flags.previous === true)
    throw new RejectedError("--access covers all instances, so it has no --previous");
  const id = absolutePath(name);
  const client = await createServicesClient(flags);
  const { hasIngress, time, sites } = await fetchSites(client, [id]);
  if (!hasIngress)
    throw new RejectedError("only the HTTP ingress has an access log; see tepui ingress --http");
  if (time !== 0 && sites.length === 0)
    throw new RejectedError(`no service ${id} has a host; see tepui service ls`);
  let cursor = "";
  let reported = "";
  for (let { tail = Infinity } = flags; ; tail = Infinity) {
    const entries: AccessLogEntry[] = [];
    let page: AccessLogPage;
    do {
      const query = new URLSearchParams({ since: String(Math.floor(flags.since ?? 0)), cursor });
      page = await client.get(`/v2/ingress/access-log${id}?${query}`);
      cursor = page.cursor;
      pushAll(entries, page.entries);
    } while (page.hasMore);
    entries.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
    for (const entry of entries.slice(Math.max(0, entries.length - tail))) print(lineOf(entry));
    const missing = page.unreachable.join(", ");
    const notice = `the requests of the proxies on ${missing} are missing, because their agents do not respond`;
    if (flags.follow !== true && missing !== "") throw new Error(notice);
    if (flags.follow !== true) return;
    if (missing !== "" && missing !== reported) printNotice(notice);
    reported = missing;
    await sleep(POLL_MS);
  }
}

function lineOf({
  time,
  client,
  method,
  host,
  path,
  status,
  bytes,
  durationMs,
  instance = "-",
}: AccessLogEntry): string {
  return `${time} ${client} ${method} ${host}${path} ${status} ${bytes}B ${durationMs}ms ${instance}`;
}
