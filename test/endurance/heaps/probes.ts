// The server to which probe.mjs connects from every thread of the cluster.
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Memory, Sample } from "./growth.ts";

export class Probes {
  readonly #server: Server;
  readonly #threads = new Map<string, (request: string) => Promise<string | undefined>>();

  /** @param directory contains the copy of probe.mjs */
  constructor(directory: string) {
    this.#server = createServer((socket) => void this.#accept(socket));
    this.#server.listen({ path: join(directory, "probes.sock"), writableAll: true });
  }

  /**
   * Measures one thread at a time, so that the pauses cause no election.
   * @param snapshotPrefix if given, each thread writes a heap snapshot to a path that starts with it
   */
  async sample(snapshotPrefix?: string): Promise<Sample> {
    const sample = new Map<string, Memory>();
    for (const [thread, request] of [...this.#threads]) {
      const file = `${thread.replaceAll(/\W+/g, "-").slice(0, -1)}.heapsnapshot`;
      const response = await request(snapshotPrefix === undefined ? "" : snapshotPrefix + file);
      if (response === undefined) this.#threads.delete(thread);
      else sample.set(thread, JSON.parse(response));
    }
    return sample;
  }

  close(): void {
    this.#server.close();
  }

  async #accept(socket: Socket): Promise<void> {
    socket.on("error", () => undefined);
    const lines = createInterface(socket)[Symbol.asyncIterator]();
    const nextLine = async () => (await lines.next().catch(() => undefined))?.value;
    const thread = await nextLine();
    if (thread === undefined) return;
    this.#threads.set(thread, (request) => {
      socket.write(`${request}\n`);
      return nextLine();
    });
  }
}
