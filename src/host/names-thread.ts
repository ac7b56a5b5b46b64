// The thread in which a master answers for names: questions come in masses and must not keep it from deciding. It is started by
// names.ts, with its settings as data.
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../kernel/assert.ts";
import type { Change } from "../names/changes.ts";
import { startNamesServer } from "../names/server.ts";
import type { NamesThreadData, ThreadOpening } from "./names.ts";
import { createTracer } from "./pino-tracer.ts";

assert(parentPort !== null, "this file is for a worker thread");
const port = parentPort;
const { settings, logging } = workerData as NamesThreadData;
const tracer = await createTracer(logging);

const server = await startNamesServer(
  settings,
  (address, reason) => tracer.warn("names.port-taken", { address, reason }),
  (upstream) => tracer.warn("dns.forwarding-loop", { upstream }),
);
port.on("message", (changes: readonly Change[]) => {
  server.apply(changes);
  port.postMessage("taken");
});
port.postMessage({ dns: server.dns } satisfies ThreadOpening);
