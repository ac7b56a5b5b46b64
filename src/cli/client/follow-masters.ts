// Keeps the known masters up to date in a long-running client that otherwise talks only to the services processes.

import { setTimeout as sleep } from "node:timers/promises";
import { type KnownMasters, MASTERS_HEADER } from "../../contract/known-masters.ts";
import { MASTERS_POLL_MS } from "../../contract/limits.ts";
import { parseAddressOrThrow } from "../../host/net/tcp-network.ts";
import { requestCluster, type Trust } from "../../http/client.ts";
import { formatAddress } from "../../kernel/address.ts";

/** Needs no credential, and never rejects. @param sources masters or agents, which are asked until one reports */
export async function refreshMasters(
  known: KnownMasters,
  trust: Trust | null,
  sources = known.addresses,
): Promise<void> {
  for (const source of [...sources]) {
    const header = await new Promise((resolve, reject) => {
      const options = {
        agent: false,
        headers: { [MASTERS_HEADER]: "1" },
        signal: AbortSignal.timeout(MASTERS_POLL_MS),
      };
      requestCluster(`http://${source}/health`, options, undefined, trust)
        .once("response", (response) => resolve(response.resume().headers[MASTERS_HEADER]))
        .on("error", reject)
        .end();
    }).catch(() => undefined);
    if (header !== undefined) return known.learnFromHeader(header, source);
  }
}

/** Repeats the refresh until the signal is aborted or the process ends. */
export async function keepRefreshing(refresh: () => Promise<void>, signal?: AbortSignal): Promise<void> {
  while (signal?.aborted !== true) {
    await refresh().catch(() => undefined);
    await sleep(MASTERS_POLL_MS, undefined, { ref: false });
  }
}

/** `tepui setup` runs a services process beside each master, with the same ports as the one at `server`. */
export function besideMasters(masters: readonly string[], server: string): readonly string[] {
  const { port } = parseAddressOrThrow(server);
  return masters.map((master) => formatAddress({ host: parseAddressOrThrow(master).host, port }));
}
