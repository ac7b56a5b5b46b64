// Plays the tasks and both collectors in a process of its own, whose CPU time is not counted.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

export interface Load {
  readonly files: readonly string[];
  /** Of each file. */
  readonly lines: number;
  readonly seconds: number;
}

const WRITE_INTERVAL_MS = 10;

async function write({ files, lines, seconds }: Load): Promise<void> {
  const line = () =>
    `level=info method=GET path=/orders status=200 trace=${randomBytes(23).toString("hex")}.\n`;
  const startMs = performance.now();
  for (let written = 0; written < lines; await sleep(WRITE_INTERVAL_MS)) {
    const due = Math.min(lines, Math.floor(((performance.now() - startMs) / 1_000 / seconds) * lines));
    for (const file of files) appendFileSync(file, Array.from({ length: due - written }, line).join(""));
    written = due;
  }
  process.send?.("done");
}

const servers = [
  createServer((request, response) => request.resume().on("end", () => response.end())),
  createTcpServer((socket) => socket.resume()),
];
for (const server of servers) await once(server.listen(0, "127.0.0.1"), "listening");
process.on("message", (load) => void write(load as Load));
process.on("disconnect", () => process.exit());
process.send?.(servers.map((server) => (server.address() as AddressInfo).port));
