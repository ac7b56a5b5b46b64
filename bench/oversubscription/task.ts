// The programs that the benchmark runs as tasks. Each writes its port to the file ROLE-PID in the given directory.
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Agent, createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

export interface Round {
  readonly perSecond: number;
  readonly p99Ms: number;
}

const [role = "", directory = "", megabytes = "0"] = process.argv.slice(2);
const PAGE = Buffer.alloc(16_384, 1);
const held: Buffer[] = [];

const allocate = (size: number) => Buffer.alloc(size * 2 ** 20, 1);
const announce = (port: number) => writeFileSync(join(directory, `${role}-${process.pid}`), `${port}`);

/** The segments of a request's path are the handler's arguments. */
function serve(handle: (...numbers: number[]) => unknown): void {
  const server = createServer(async ({ url = "" }, response) => {
    const [a = 0, b = 0, c = 0] = url.slice(1).split("/").map(Number);
    response.end(JSON.stringify(await handle(a, b, c)));
  }).listen(0, "127.0.0.1", () => announce((server.address() as AddressInfo).port));
}

function respond(growMb: number): string {
  if (growMb > 0) held.push(allocate(growMb));
  return createHash("sha256").update(PAGE).digest("hex");
}

/** A failed request ends the process, and with it the benchmark. */
async function sendLoad(port: number, connections: number, durationMs: number): Promise<Round> {
  const agent = new Agent({ keepAlive: true });
  const latencies: number[] = [];
  const startMs = performance.now();
  const connection = async () => {
    for (let atMs = startMs; atMs < startMs + durationMs; atMs = performance.now()) {
      await new Promise((resolve) =>
        get({ host: "127.0.0.1", port, agent }, (response) => response.resume().on("end", resolve)),
      );
      latencies.push(performance.now() - atMs);
    }
  };
  await Promise.all(Array.from({ length: connections }, connection));
  const perSecond = (1_000 * latencies.length) / (performance.now() - startMs);
  agent.destroy();
  return { perSecond, p99Ms: latencies.sort((a, b) => a - b)[Math.floor(0.99 * latencies.length)] ?? 0 };
}

if (role === "service") serve(respond);
else if (role === "client") serve(sendLoad);
else {
  const data = allocate(Number(megabytes));
  announce(0);
  for (;;) createHash("sha256").update(data).digest();
}
