// Writes the log of a long-running cluster. In one round, tasks are launched on all agents, run, finish and are
// acknowledged. A round leaves no tasks behind, so its entries are repeated until the log is long enough. Runs in a
// separate process to keep its memory out of the measurement.
// Usage: node bench/history/write-log.ts dir events agents tasks-per-agent
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { asIndex, asMillis, asTerm, asWallMillis } from "../../src/kernel/ids.ts";
import { openLog } from "../../src/log/index.ts";
import { LogStorage } from "../../src/master/storage/log-storage.ts";
import { type Entry, encodeEntry } from "../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../src/state/format.ts";
import type { TaskStateName } from "../../src/state/model.ts";
import { Leader } from "../state/leader.ts";

const [dir = "", events = "1000000", agents = "1000", tasksPerAgent = "10"] = process.argv.slice(2);
const FRAMEWORKS = 5;
/** Typical for a moderately busy leader. */
const EVENTS_PER_ENTRY = 10;
const ENTRY_MS = 100;
const BATCH_SIZE = 2_000;
const STATES: readonly TaskStateName[] = ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"];

const term = asTerm(1);
const storage = await LogStorage.open(await openLog({ disk: createNodeDisk(dir), directory: "log" }));
let written = 0;
let index = 0;

async function write(entries: readonly Entry[]): Promise<void> {
  for (let offset = 0; offset < entries.length; offset += BATCH_SIZE)
    await storage.append({ entries: entries.slice(offset, offset + BATCH_SIZE).map(toLogEntry) });
}

function toLogEntry({ time, wall, events: entryEvents }: Entry) {
  index += 1;
  written += entryEvents.length;
  const offsetMs = index * ENTRY_MS;
  const entry = { time: asMillis(time + offsetMs), wall: asWallMillis(wall + offsetMs), events: entryEvents };
  return { index: asIndex(index), term, payload: encodeEntry(entry, FORMAT_VERSION) };
}

let pendingEntries: Entry[] = [];
const leader = new Leader({
  agents: Number(agents),
  frameworks: FRAMEWORKS,
  tasksPerAgent: Number(tasksPerAgent),
  eventsPerEntry: EVENTS_PER_ENTRY,
  onEntry: (entry) => void pendingEntries.push(entry),
});
await write(pendingEntries);
pendingEntries = [];
leader.fill(Number(tasksPerAgent));
for (const state of STATES) for (const task of leader.tasks()) leader.update(task, state);
leader.closeEntry();
while (written < Number(events)) await write(pendingEntries);
await storage.close();
