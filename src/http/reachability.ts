// Tests whether this machine can open TCP connections to other members of the cluster. Masters and agents serve the
// results to `tepui doctor`.
import { connect } from "node:net";
import type { ProbeResult, ReachabilityReport } from "../contract/calls/reachability.ts";
import { parseAddress } from "../kernel/address.ts";

export type { ProbeResult };

/** Long enough for one retransmission of the SYN. */
const CONNECT_TIMEOUT_MS = 3_000;

/** The number of agents that a master probes for one request. */
export const PROBED_AGENTS_MAX = 100;

/** Concurrent requests share one connection per address, so clients cannot exhaust the file descriptors. */
export class TcpProber {
  readonly #pending = new Map<string, Promise<ProbeResult>>();

  async probe(addresses: readonly string[]): Promise<ReachabilityReport> {
    return { probes: await Promise.all([...new Set(addresses)].map((address) => this.#probeOne(address))) };
  }

  #probeOne(address: string): Promise<ProbeResult> {
    const result =
      this.#pending.get(address) ??
      tryConnect(address).then((error) => {
        this.#pending.delete(address);
        return { address, error };
      });
    this.#pending.set(address, result);
    return result;
  }
}

/** Sends no data. */
function tryConnect(address: string): Promise<string | null> {
  const target = parseAddress(address, null);
  if (!target.ok) return Promise.resolve("EINVAL");
  return new Promise((resolve) => {
    const socket = connect({ ...target.value, timeout: CONNECT_TIMEOUT_MS });
    const finish = (error: string | null): void => {
      socket.destroy();
      resolve(error);
    };
    socket.once("connect", () => finish(null));
    socket.once("timeout", () => finish("ETIMEDOUT"));
    socket.on("error", ({ code, message }: NodeJS.ErrnoException) => finish(code ?? message));
  });
}
