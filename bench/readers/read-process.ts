// A child process whose clients read the whole cluster state until the parent disconnects. It reports when they start.
// Argument: `ReaderOptions` as JSON.
import { setTimeout as sleep } from "node:timers/promises";
import { type ReaderOptions, readOnce } from "./read.ts";

const options = JSON.parse(process.argv[2] ?? "{}") as ReaderOptions;
const { readers, everyMs } = options;

/** With an interval, the readers' start times are staggered. */
async function readForever(reader: number): Promise<never> {
  let next = performance.now() + (reader / readers) * everyMs;
  for (;;) {
    if (everyMs > 0) await sleep(Math.max(0, next - performance.now()));
    next += everyMs;
    await readOnce(options, reader);
  }
}

process.on("disconnect", () => process.exit());
process.send?.("started");
await Promise.all(Array.from({ length: readers }, (_, reader) => readForever(reader)));
