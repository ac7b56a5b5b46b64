// The master's DNS thread, which keeps high query rates off the main thread. dns.ts starts it.
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../kernel/assert.ts";
import type { Change } from "../names/changes.ts";
import { startNamesServer } from "../names/server.ts";
import type { NamesThreadData, ThreadOpening } from "./names.ts";
import { createTracer } from "./pino-tracer.ts";

assert(parentPort !== null, "this module must run in a worker thread");
const port = parentPort;
const { settings, logging } = workerData as NamesThreadData;
const tracer = await createTracer(logging);

const server = await startNamesServer(
  settings,
  (address, reason) => tracer.warn("dns.port-in-use", { address, reason }),
  (upstream) => tracer.warn("dns.forwarding-loop", { upstream }),
);
port.on("message", (changes: readonly Change[]) => {
  server.apply(changes);
  port.postMessage("taken");
});
port.postMessage({ dns: server.dns } satisfies ThreadOpening);
