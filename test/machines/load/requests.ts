// Sends requests to the URLs in its arguments, and never retries one. See load.ts for the output.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../../src/kernel/errors.ts";

const INTERVAL_MS = 100;
const TIMEOUT_MS = 40_000;

async function request(url: URL): Promise<void> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, resolve).on("error", reject),
  );
  await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
}

/** Uses one connection until it fails. */
function echoClient(): (url: URL) => Promise<void> {
  let socket: Socket | undefined;
  return async ({ hostname, port }) => {
    const used = socket ?? connect(Number(port), hostname).on("error", () => undefined);
    if (socket === undefined) used.once("end", () => used.destroy(new Error("closed")));
    socket = undefined;
    if (used.destroyed) throw used.errored;
    used.write("x");
    await once(used, "data", { signal: AbortSignal.timeout(TIMEOUT_MS) });
    socket = used;
  };
}

async function repeat(target: string): Promise<never> {
  const url = new URL(target);
  const send = url.protocol === "echo:" ? echoClient() : request;
  for (;;) {
    const start = new Date();
    const describe = (error: unknown) =>
      `${errorMessage(error)}, ${Date.now() - start.getTime()} ms after ${start.toISOString()}`;
    process.stdout.write(`${target} ${await send(url).then(() => "ok", describe)}\n`);
    await sleep(INTERVAL_MS);
  }
}

await Promise.all(process.argv.slice(2).map(repeat));
