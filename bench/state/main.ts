// Measures the state machine's throughput in CPU time, without disk or network. Sets up 10,000 agents and 200,000
// tasks, then replaces tasks. Prints events per second for a follower (evolve), a leader (decide, evolve and effectsOf)
// and the codec, and the cost of a snapshot. snapshots.ts covers snapshots under load, restore and replay.
import { decodeEntry, type Entry, encodeEntry } from "../../src/state/codec.ts";
import { evolve } from "../../src/state/evolve.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../src/state/snapshot.ts";
import { Leader } from "./leader.ts";

const AGENTS = Number(process.argv[2] ?? 10_000);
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

function rate(label: string, events: number, seconds: number): void {
  const perSecond = Math.round(events / seconds).toLocaleString("en");
  console.log(
    `${label.padEnd(34)} ${perSecond.padStart(12)} events/s  (${events} in ${seconds.toFixed(2)} s)`,
  );
}

/** Runs in its own function, so that the leader's state is garbage when the follower is measured. */
function lead() {
  const entries: Entry[] = [];
  const leader = new Leader({
    agents: AGENTS,
    frameworks: FRAMEWORKS,
    tasksPerAgent: TASKS_PER_AGENT,
    eventsPerEntry: EVENTS_PER_ENTRY,
    onEntry: (entry) => void entries.push(entry),
  });
  leader.fill(TASKS_PER_AGENT);
  leader.closeEntry();
  console.log(`${leader.state.agents.size} agents, ${leader.tasks().length} tasks`);
  const snapshot = timed(() => encodeSnapshot(leader.state));
  entries.length = 0;
  leader.effects = 0;
  const leading = timed(() => churn(leader));
  const events = count(entries);
  rate("decide + evolve + effects (leader)", events, leading.seconds);
  const packed = timed(() => entries.map((entry) => encodeEntry(entry, leader.state.format)));
  rate("encode", events, packed.seconds);
  const bytes = packed.value.reduce((sum, { length }) => sum + length, 0);
  console.log(
    `${(bytes / events).toFixed(0)} bytes per event, ${(leader.effects / events).toFixed(2)} effects`,
  );
  return { snapshot, entries: packed.value, digest: digest(leader.state) };
}

function main(): void {
  const { snapshot, entries, digest: expected } = lead();
  const restored = timed(() => decodeSnapshot(snapshot.value));
  if (!restored.value.ok) throw new Error(restored.value.error.message);
  const follower = restored.value.value;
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
  rate("decode", events, decoding);
  rate("evolve (follower)", events, evolving);
  const megabytes = (snapshot.value.length / 1e6).toFixed(1);
  console.log(
    `snapshot ${megabytes} MB: encoded in ${snapshot.seconds.toFixed(2)} s, decoded in ${restored.seconds.toFixed(2)} s`,
  );
  if (digest(follower) !== expected) throw new Error("leader and follower differ");
}

main();
