// Measures commit latency while clients read the whole cluster state, and the latency of those reads. The same status
// workload runs with and without readers on a large cluster of fake agents. See docs/reference/performance.md.
// Usage: npm run bench:readers -- [--agents N] [--tasks N per agent] [--readers N] [--seconds N] [--rounds N]
//   [--every MS: interval between a reader's requests] [--gzip] [--followers: read from the followers]
//   [--idle: no status updates] [--offers: a framework declines all offers every second]
//   [--profile DIR: save the masters' CPU profiles]
import { fork } from "node:child_process";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type BenchCluster, megabytesOf } from "../pipeline/cluster.ts";
import { formatCommits, measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import { startDeclining, watchCycles } from "./cycles.ts";
import type { ReaderOptions } from "./read-process.ts";

const { values } = parseArgs({
  options: {
    agents: { type: "string", default: "10000" },
    tasks: { type: "string", default: "20" },
    readers: { type: "string", default: "20" },
    seconds: { type: "string", default: "10" },
    rounds: { type: "string", default: "2" },
    every: { type: "string", default: "0" },
    gzip: { type: "boolean", default: false },
    followers: { type: "boolean", default: false },
    idle: { type: "boolean", default: false },
    offers: { type: "boolean", default: false },
    profile: { type: "string" },
  },
});

/** The requests and their encodings. */
const READS = ["/state", "GET_STATE json", "GET_STATE protobuf"];

async function measureAll(cluster: BenchCluster): Promise<void> {
  const started = performance.now();
  const [agents, tasksPerAgent] = [Number(values.agents), Number(values.tasks)];
  const fixture = await createFixture(cluster.leader.api, { agents, tasksPerAgent });
  const tookS = ((performance.now() - started) / 1_000).toFixed(0);
  console.log(
    `${agents} agents, ${agents * tasksPerAgent} tasks after ${tookS} s; ${values.readers} readers`,
  );
  const declining = values.offers ? await startDeclining(cluster.leader.api) : null;
  const before = await termOf(cluster);
  for (let i = 0; i < Number(values.rounds); i++) {
    console.log(`${await measured(cluster, fixture, "no readers")}; ${await memoryOf(cluster)}`);
    for (const read of READS) console.log(await withReaders(cluster, fixture, read));
  }
  const after = await termOf(cluster);
  console.log(before === after ? "no leader change" : `${after - before} elections`);
  await declining?.stop();
  fixture.close();
}

async function withReaders(cluster: BenchCluster, fixture: Fixture, read: string): Promise<string> {
  const reading: ReaderOptions = {
    apis: (values.followers ? cluster.followers : [cluster.leader]).map(({ api }) => api),
    query: values.followers ? "?from=here" : "",
    read,
    readers: Number(values.readers),
    everyMs: Number(values.every),
    gzip: values.gzip,
  };
  const readers = fork(join(import.meta.dirname, "read-process.ts"), [JSON.stringify(reading)]);
  await once(readers, "message");
  const meanwhile = await measured(cluster, fixture, read);
  readers.send("end");
  const [summary] = (await once(readers, "message")) as [string];
  return `${meanwhile}; ${summary}; ${await memoryOf(cluster)}`;
}

/** @param label describes the concurrent workload */
async function measured(cluster: BenchCluster, fixture: Fixture, label: string): Promise<string> {
  const seconds = Number(values.seconds);
  const cycles = values.offers ? await watchCycles(cluster.leader.api) : null;
  const commits = values.idle
    ? await setTimeout(seconds * 1_000, label)
    : formatCommits(label, await measureCommits(cluster, fixture, seconds));
  return cycles === null ? commits : `${commits}; ${await cycles()}`;
}

async function memoryOf({ leader }: BenchCluster): Promise<string> {
  return `leader ${(await megabytesOf(leader)).toFixed(0)} MB`;
}

async function termOf({ leader }: BenchCluster): Promise<number> {
  const response = await fetch(`http://${leader.api}/tepui/v1/status`);
  return ((await response.json()) as { readonly term: number }).term;
}

await runProgram({
  profiled: values.profile !== undefined,
  measure: measureAll,
  async cleanUp(cluster) {
    if (values.profile === undefined) return;
    await cluster.stopProcesses();
    await cp(cluster.profiles, values.profile, { recursive: true });
  },
});
