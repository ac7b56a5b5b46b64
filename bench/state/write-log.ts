// Writes a data directory for snapshots.ts: a snapshot of a large cluster, followed by a log of tasks that launch and
// report three acknowledged statuses. Runs in a separate process so that its memory is not measured.
// Usage: node bench/state/write-log.ts dir tasks events-per-entry
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { asId, asIndex, asTerm, type LogIndex } from "../../src/kernel/ids.ts";
import { openLog } from "../../src/log/index.ts";
import { LogStorage } from "../../src/master/storage/log-storage.ts";
import type { Entry as LogEntry } from "../../src/raft/index.ts";
import { votersOnly } from "../../src/raft/membership/membership.ts";
import { startSnapshotWalk } from "../../src/state/checkpoint/walk.ts";
import { type Entry, encodeEntry } from "../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../src/state/format.ts";
import type { TaskStateName } from "../../src/state/model.ts";
import { Leader } from "./leader.ts";

const [dir = "", tasks = "1000000", eventsPerEntry = "100"] = process.argv.slice(2);
const TASKS_PER_AGENT = 100;
const FRAMEWORKS = 100;
/** Tasks that launch and finish on each agent per round. */
const TASKS_PER_ROUND = 10;
const APPENDED_AT_ONCE = 1_000;
const STATES: readonly TaskStateName[] = ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"];

const term = asTerm(1);
const membership = votersOnly([asId("m1")]);

function* chunksOf(walk: ReturnType<typeof startSnapshotWalk>): Generator<Uint8Array> {
  for (let chunk = walk.next(); chunk !== null; chunk = walk.next()) yield chunk;
}

/** Launches on every agent and takes the tasks through their states. */
function round(leader: Leader): void {
  leader.fill(TASKS_PER_ROUND);
  const launched = leader.tasks().filter(({ state }) => state === "TASK_STAGING");
  for (const state of STATES) for (const task of launched) leader.update(task, state);
  leader.closeEntry();
}

async function main(): Promise<void> {
  const storage = await LogStorage.open(await openLog({ disk: createNodeDisk(dir), directory: "log" }));
  let pending: Entry[] = [];
  const leader = new Leader({
    agents: Number(tasks) / TASKS_PER_AGENT,
    frameworks: FRAMEWORKS,
    tasksPerAgent: TASKS_PER_AGENT + TASKS_PER_ROUND,
    eventsPerEntry: Number(eventsPerEntry),
    onEntry: (entry) => void pending.push(entry),
  });
  leader.fill(TASKS_PER_AGENT);
  for (const task of leader.tasks()) {
    leader.update(task, "TASK_RUNNING");
    pending = [];
  }
  leader.closeEntry();
  pending = [];

  await storage.append({ entries: [{ index: asIndex(1), term, payload: new Uint8Array() }] });
  await storage.writeSnapshot(
    { index: asIndex(1), term, membership },
    chunksOf(startSnapshotWalk(leader.state)),
  );
  let next: LogIndex = asIndex(2);
  round(leader);
  for (let at = 0; at < pending.length; at += APPENDED_AT_ONCE) {
    const entries: LogEntry[] = pending.slice(at, at + APPENDED_AT_ONCE).map((entry) => {
      const packed = { index: next, term, payload: encodeEntry(entry, FORMAT_VERSION) };
      next = asIndex(next + 1);
      return packed;
    });
    await storage.append({ entries });
  }
  await storage.close();
}

await main();
