// The cluster's clients: API requests, an open web UI, Prometheus and DNS lookups.
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { openOverviewPage } from "../ui/overview-page.ts";
import { serve } from "./remote.ts";

const SCRAPE_MS = 15_000;
const USAGE_MS = 5_000;
const LOOKUP_MS = 100;
const RECONNECT_MS = 1_000;
const { TEPUI_TOKEN = "" } = process.env;
const outcomes: Record<string, { succeeded: number; failed: number; lastError?: string }> = {};

/** Follows redirects itself, because `fetch` drops the token on the way to another host. */
async function send(url: string, init: RequestInit = {}, token = TEPUI_TOKEN): Promise<Response> {
  const headers = { ...init.headers, Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const response = await fetch(url, { ...init, headers, redirect: "manual" }).catch(
    ({ message, cause }: Error) => Promise.reject(new Error(`${url}: ${cause ?? message}`)),
  );
  if (response.ok) return response;
  const text = await response.text();
  if (response.status === 307)
    return await send(new URL(response.headers.get("location") ?? "", url).href, init, token);
  throw new Error(`${url}: ${response.status} ${text.slice(0, 500)}`);
}

async function request(
  method: string,
  url: string,
  body: object | null = null,
  token = TEPUI_TOKEN,
): Promise<string> {
  return await (await send(url, { method, body: body && JSON.stringify(body) }, token)).text();
}

function record(name: string, error?: unknown): void {
  outcomes[name] ??= { succeeded: 0, failed: 0 };
  outcomes[name][error === undefined ? "succeeded" : "failed"]++;
  if (error !== undefined) outcomes[name].lastError = String(error);
}

/** Failures are only counted, because the benchmark kills masters. */
async function repeat(name: string, pauseMs: number, action: () => Promise<unknown>): Promise<never> {
  for (;;) {
    await action().then(
      () => record(name),
      (error: unknown) => record(name, error),
    );
    await sleep(pauseMs);
  }
}

const functions = {
  request,
  /** @param uiHost the master on which the web UI is open */
  startReaders(hosts: readonly string[], uiHost: string) {
    const master = `https://${uiHost}:5050`;
    void repeat("web UI", RECONNECT_MS, () =>
      openOverviewPage(
        (path, init) => send(`${master}${path}`, init),
        () => record("web UI"),
      ),
    );
    void repeat("usage", USAGE_MS, () => request("GET", `${master}/tepui/v1/usage?window=1h`));
    for (const host of hosts) {
      for (const target of ["5050/metrics", "5059/metrics/prometheus"])
        void repeat("Prometheus", SCRAPE_MS, () => request("GET", `https://${host}:${target}`));
      const resolver = new Resolver();
      resolver.setServers([host]);
      void repeat("DNS", LOOKUP_MS, () => resolver.resolve4("leader.mesos"));
    }
  },
  readerOutcomes: () => outcomes,
};

export type ClientFunctions = typeof functions;
serve(functions);
