// Probes the lease holder's API over HTTP.
import { knownMasters } from "../../contract/known-masters.ts";
import { https, requestCluster, type Trust } from "../../http/client.ts";
import { Agent } from "../../http/node-http.ts";
import { parseAddress } from "../../kernel/address.ts";
import type { PlatformClock } from "../sdk/platform.ts";
import { trackerOf } from "../sdk/transport/election.ts";
import type { ProbeResult } from "./lease.ts";
import { LEASE_PROBE_INTERVAL_MS, LEASE_PROBE_TIMEOUT_MS } from "./limits.ts";

/**
 * The probes share a connection, because TLS handshakes would be most of the work of an idle group. An unused connection
 * closes after the timeout, and does not keep the process alive.
 * @param trust null for plain HTTP
 */
export function createProbe(trust: Trust | null): (address: string) => Promise<ProbeResult> {
  const options = { keepAlive: true, timeout: LEASE_PROBE_TIMEOUT_MS };
  const agent = trust === null ? new Agent(options) : new (https().Agent)(options);
  return (address) => probe(address, agent, trust);
}

/** Ends a slow probe early if the master on the holder's host has just lost its leadership by falling silent. */
export function followingElections(
  probeHolder: (address: string) => Promise<ProbeResult>,
  masters: readonly string[],
  clock: PlatformClock,
): typeof probeHolder {
  const tracker = trackerOf(knownMasters(masters), clock);
  return (address) =>
    new Promise((resolve) => {
      const check = (): void => {
        if (hostOf(tracker.silent ?? "") === hostOf(address)) resolve("timeout");
        else timer = clock.after(LEASE_PROBE_INTERVAL_MS, check);
      };
      let timer = clock.after(2 * LEASE_PROBE_INTERVAL_MS, check);
      void probeHolder(address).then((result) => {
        timer.cancel();
        resolve(result);
      });
    });
}

function hostOf(address: string): string {
  const parsed = parseAddress(address, null);
  return parsed.ok ? parsed.value.host : address;
}

function probe(address: string, agent: Agent, trust: Trust | null): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const request = requestCluster(`http://${address}/ping`, { agent }, undefined, trust);
    const timer = setTimeout(() => request.destroy(new Error("timed out")), LEASE_PROBE_TIMEOUT_MS);
    request.once("close", () => clearTimeout(timer));
    request.once("response", (response) => {
      response.resume();
      resolve("alive");
    });
    request.on("error", ({ code }: NodeJS.ErrnoException) => {
      // Only a new connection shows whether the holder's port is closed.
      if (request.reusedSocket && (code === "ECONNRESET" || code === "EPIPE"))
        resolve(probe(address, agent, trust));
      else resolve(code === "ECONNREFUSED" ? "refused" : "timeout");
    });
    request.end();
  });
}
