// Measures commit latency while clients read the whole cluster state, and the latency of those reads. The same status
// workload runs with and without readers on a large cluster of fake agents. See docs/reference/performance.md.
import { fork } from "node:child_process";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { type BenchCluster, megabytesOf } from "../pipeline/cluster.ts";
import { COMMIT_COLUMNS, commitCells, measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, cost, reference } from "../suite/table.ts";
import { type ReaderOptions, readOnce } from "./read.ts";

const options = parseOptions("Measures commits while clients read the whole cluster state.", {
  agents: [2_500, "agents"],
  tasks: [20, "tasks per agent"],
  readers: [10, "clients"],
  seconds: [2, "duration of each measurement"],
  every: [0, "milliseconds between the starts of a client's requests"],
  gzip: [false, "request compressed responses"],
  followers: [false, "read from the followers"],
  profile: ["", "save the masters' CPU profiles in this directory"],
});

/** The requests and their encodings. */
const READS = ["/state", "GET_STATE json", "GET_STATE protobuf"];

async function measureAll(cluster: BenchCluster): Promise<void> {
  const { agents, tasks: tasksPerAgent } = options;
  const fixture = await createFixture(cluster.leader.api, { agents, tasksPerAgent });
  console.error("Measuring without readers");
  const term = await termOf(cluster);
  const rows = [["none", "", "", "", ...(await measure(cluster, fixture))]];
  // The single requests come first, so that they do not wait behind the readers' last requests.
  const singles = new Map<ReaderOptions, readonly Cell[]>();
  for (const reading of READS.map((read) => readingOf(cluster, read)))
    singles.set(reading, await measureSingleReads(reading));
  for (const [reading, cells] of singles)
    rows.push([reading.read, ...cells, ...(await withReaders(cluster, fixture, reading))]);
  if ((await termOf(cluster)) !== term) throw new Error("the readers caused an election");
  fixture.close();
  const title = `Read of ${(agents * tasksPerAgent).toLocaleString("en")} tasks`;
  const columns = [title, "Size", "First", "Repeated", ...COMMIT_COLUMNS, "Leader's memory"];
  report({ id: "readers", columns, rows });
}

function readingOf(cluster: BenchCluster, read: string): ReaderOptions {
  return {
    apis: (options.followers ? cluster.followers : [cluster.leader]).map(({ api }) => api),
    query: options.followers ? "?from=here" : "",
    read,
    readers: options.readers,
    everyMs: options.every,
    gzip: options.gzip,
  };
}

async function measureSingleReads(reading: ReaderOptions): Promise<readonly Cell[]> {
  const [first, repeated] = [await readOnce(reading), await readOnce(reading)];
  return [reference(first.bytes / 1e6, "MB"), cost(first.ms, "ms"), cost(repeated.ms, "ms")];
}

async function withReaders(
  cluster: BenchCluster,
  fixture: Fixture,
  reading: ReaderOptions,
): Promise<readonly Cell[]> {
  console.error(`Measuring with readers of ${reading.read}`);
  const readers = fork(join(import.meta.dirname, "read-process.ts"), [JSON.stringify(reading)]);
  readers.on("exit", (code) => {
    if (code !== 0) throw new Error(`the readers of ${reading.read} failed`);
  });
  await once(readers, "message");
  const meanwhile = await measure(cluster, fixture);
  readers.disconnect();
  await once(readers, "exit");
  return meanwhile;
}

async function measure(cluster: BenchCluster, fixture: Fixture): Promise<readonly Cell[]> {
  const round = await measureCommits(cluster, fixture, options.seconds);
  return [...commitCells(round), cost(await megabytesOf(cluster.leader), "MB")];
}

async function termOf({ leader }: BenchCluster): Promise<number> {
  const response = await fetch(`http://${leader.api}/tepui/v1/status`);
  return ((await response.json()) as { readonly term: number }).term;
}

await runProgram({
  profiled: options.profile !== "",
  measure: measureAll,
  async cleanUp(cluster) {
    if (options.profile === "") return;
    await cluster.stopProcesses();
    await cp(cluster.profiles, options.profile, { recursive: true });
  },
});
