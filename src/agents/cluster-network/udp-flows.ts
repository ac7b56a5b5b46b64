// Moves UDP flows off removed backends. A flow has no end, so it would keep its NAT binding while the client sends.
import type { Logger } from "../../kernel/ports.ts";
import { runProgram } from "../networks/programs.ts";
import type { RemovedBackend } from "./elements.ts";

export class UdpFlows {
  readonly #logger: Logger;
  #pending: RemovedBackend[] = [];
  #isRunning = false;
  #hasWarned = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Deletes the flows' conntrack entries, in the background because conntrack scans all connections of the host.
   * @param ownAddress the agent's address
   */
  forget(backends: readonly RemovedBackend[], ownAddress: string): void {
    for (const backend of backends) this.#pending.push(backend);
    if (!this.#isRunning) void this.#run(ownAddress);
  }

  async #run(ownAddress: string): Promise<void> {
    this.#isRunning = true;
    while (this.#pending.length > 0) {
      const backends = this.#pending;
      this.#pending = [];
      await deleteFlows(backends, ownAddress).catch((error: unknown) => {
        if (!this.#hasWarned) this.#logger.warn("cluster-network.udp-flows-not-moved", { error });
        this.#hasWarned = true;
      });
    }
    this.#isRunning = false;
  }
}

/** Lists the flows first, because most virtual addresses have none. */
async function deleteFlows(backends: readonly RemovedBackend[], ownAddress: string): Promise<void> {
  const listed = await runProgram(["conntrack", "--dump", "--proto", "udp", "--dst-nat"], {});
  const destinations = new Set(listed.stdout.match(/(?<= dst=)\S+/g));
  for (const { virtualAddress, backend, port } of backends) {
    // A list that is too long is cut off.
    if (listed.succeeded && !destinations.has(virtualAddress)) continue;
    const source = [
      "--reply-src",
      backend,
      ...(port === undefined ? [] : ["--reply-port-src", String(port)]),
    ];
    // portmap translates a published port of this host once more, so the reply source may not be the backend.
    const filter = [
      "--proto",
      "udp",
      "--orig-dst",
      virtualAddress,
      ...(backend === ownAddress ? [] : source),
    ];
    // The exit code is 1 if no flow matches.
    await runProgram(["conntrack", "--delete", ...filter], {});
  }
}
