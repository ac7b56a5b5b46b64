// Probes the lease holder's API over HTTP.
import { requestCluster, type Trust } from "../../http/client.ts";
import type { ProbeResult } from "./lease.ts";
import { LEASE_PROBE_TIMEOUT_MS } from "./limits.ts";

/** @param trust null for plain HTTP */
export function probe(address: string, trust: Trust | null): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const request = requestCluster(`http://${address}/ping`, { agent: false }, undefined, trust);
    const timer = setTimeout(() => request.destroy(), LEASE_PROBE_TIMEOUT_MS);
    request.once("response", (response) => {
      clearTimeout(timer);
      response.destroy();
      resolve("alive");
    });
    request.on("error", (error: NodeJS.ErrnoException) => {
      clearTimeout(timer);
      resolve(error.code === "ECONNREFUSED" ? "refused" : "timeout");
    });
    request.end();
  });
}
