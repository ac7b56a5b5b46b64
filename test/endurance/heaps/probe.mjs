// Every process and worker thread of the instrumented installation loads this module. It connects to the socket in its
// directory, and responds to each line with the thread's memory. A line that is not empty is the path for a heap snapshot.
import { connect } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { getHeapSpaceStatistics, setFlagsFromString, writeHeapSnapshot } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread, threadName } from "node:worker_threads";

/** These hold machine code and bytecode, which grow while V8 optimizes. */
const CODE_SPACES = /code|trusted/;

function name() {
  if (!isMainThread) return `${threadName} thread`;
  const [, file, ...args] = process.argv;
  const module = file.replace(/^.*\/dist\/|\.js$/g, "");
  return module === "cli/main" ? args.join(" ").replace(/ -.*/s, "") : module;
}

async function collectGarbage() {
  const gc = runInNewContext("gc");
  // Finalizers run after the first collection, and release more.
  for (let pass = 0; pass < 2; pass++) {
    gc();
    await setImmediate();
  }
}

async function measure() {
  const { rss, heapTotal } = process.memoryUsage();
  await collectGarbage();
  const spaces = getHeapSpaceStatistics().filter((space) => !CODE_SPACES.test(space.space_name));
  const heap = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, external: process.memoryUsage().external, allocated: heapTotal, rss };
}

if (hostname() !== "workstation") {
  // Discarding the code of unused functions would shrink the heap, and so hide a leak.
  if (isMainThread) setFlagsFromString("--expose-gc --no-flush-bytecode");
  const socket = connect(join(import.meta.dirname, "probes.sock")).unref();
  socket.write(`${hostname()} ${name()} (${process.pid})\n`);
  createInterface(socket)
    .on("error", () => undefined)
    .on("line", async (snapshot) => {
      const memory = await measure();
      if (snapshot !== "") writeHeapSnapshot(snapshot);
      socket.write(`${JSON.stringify(memory)}\n`);
    });
}
