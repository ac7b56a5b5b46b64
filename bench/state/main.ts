// Measures the state machine's throughput in CPU time, without disk or network. Fills a cluster, then replaces tasks.
// snapshots.ts covers snapshots under load, restore and replay.
import { decodeEntry, type Entry, encodeEntry } from "../../src/state/codec.ts";
import { evolve } from "../../src/state/evolve.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../src/state/snapshot.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, rate } from "../suite/table.ts";
import { Leader } from "./leader.ts";

const { agents } = parseOptions("Measures decide, evolve and the log's codec in CPU time.", {
  agents: [5_000, "agents, with 20 tasks each"],
});

const FRAMEWORKS = 10;
const TASKS_PER_AGENT = 20;
/** Tasks that finish and are replaced during the measurement, with four events each. */
const CHURN = 60_000;
const EVENTS_PER_ENTRY = 500;

function churn(leader: Leader): void {
  const running = leader.tasks();
  const stride = Math.max(1, Math.floor(running.length / CHURN));
  for (let i = 0; i < running.length; i += stride) {
    const ending = running[i];
    if (ending !== undefined) leader.update(ending, "TASK_FINISHED");
  }
  for (let round = 0; round < 3; round++) leader.fill(2);
  leader.closeEntry();
}

/** Measures CPU seconds, including garbage collector threads, so the result does not depend on machine load. */
function timed<Value>(work: () => Value): { readonly value: Value; readonly seconds: number } {
  const start = process.cpuUsage();
  const value = work();
  const { user, system } = process.cpuUsage(start);
  return { value, seconds: (user + system) / 1e6 };
}

function count(entries: readonly Entry[]): number {
  return entries.reduce((sum, { events }) => sum + events.length, 0);
}

const rows: Cell[][] = [];

function record(label: string, events: number, seconds: number): void {
  rows.push([label, rate(events / seconds)]);
}

/** Runs in its own function, so that the leader's state is garbage when the follower is measured. */
function lead() {
  const entries: Entry[] = [];
  const leader = new Leader({
    agents,
    frameworks: FRAMEWORKS,
    tasksPerAgent: TASKS_PER_AGENT,
    eventsPerEntry: EVENTS_PER_ENTRY,
    onEntry: (entry) => void entries.push(entry),
  });
  leader.fill(TASKS_PER_AGENT);
  leader.closeEntry();
  const snapshot = encodeSnapshot(leader.state);
  entries.length = 0;
  const leading = timed(() => churn(leader));
  const events = count(entries);
  record("`decide`, `evolve` and effects (leader)", events, leading.seconds);
  const packed = timed(() => entries.map((entry) => encodeEntry(entry, leader.state.format)));
  record("encode", events, packed.seconds);
  return { snapshot, entries: packed.value, digest: digest(leader.state) };
}

function main(): void {
  const { snapshot, entries, digest: expected } = lead();
  const restored = decodeSnapshot(snapshot);
  if (!restored.ok) throw new Error(restored.error.message);
  const follower = restored.value;
  let events = 0;
  let decoding = 0;
  let evolving = 0;
  for (const bytes of entries) {
    const decoded = timed(() => decodeEntry(bytes));
    if (!decoded.value.ok) throw new Error(decoded.value.error.message);
    const entry = decoded.value.value;
    events += entry.events.length;
    decoding += decoded.seconds;
    evolving += timed(() => {
      for (const event of entry.events) evolve(follower, event, entry.time);
    }).seconds;
  }
  record("decode", events, decoding);
  record("`evolve` (follower)", events, evolving);
  if (digest(follower) !== expected) throw new Error("leader and follower differ");
  report({ id: "state", columns: ["Step", "Events per CPU second"], rows });
}

main();
