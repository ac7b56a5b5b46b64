// Measures commit latency while thousands of connections are idle, stall mid-request or never read, and whether their
// resources are released. See docs/reference/performance.md.
import { readdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { type BenchCluster, megabytesOf } from "../pipeline/cluster.ts";
import { COMMIT_COLUMNS, commitCells, measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, cost, reference } from "../suite/table.ts";
import { openSlowClients } from "./slow-clients.ts";

/** For the large responses to be rendered, which is a one-time cost. */
const SETTLING_MS = 2_000;

const options = parseOptions("Measures commits while many connections to the leader are idle or slow.", {
  idle: [10_000, "connections that send nothing"],
  unfinished: [2_000, "connections with an incomplete request"],
  unread: [100, "connections that never read their response"],
  seconds: [2, "duration of each measurement"],
});

async function measureAll(cluster: BenchCluster): Promise<void> {
  const { api } = cluster.leader;
  const fixture = await createFixture(api, { agents: 100, tasksPerAgent: 50 });
  // Warms up the masters, so that the first row is not the slowest.
  await measureCommits(cluster, fixture, options.seconds);
  const rows = [await measure("before", cluster, fixture)];
  const clients = await openSlowClients(api, options);
  await sleep(SETTLING_MS);
  rows.push(await measure("with the connections", cluster, fixture));
  await clients.close();
  rows.push(await measure("afterwards", cluster, fixture));
  fixture.close();
  report({ id: "connections", columns: ["Leader", ...COMMIT_COLUMNS, "Open files", "Memory"], rows });
}

async function measure(when: string, cluster: BenchCluster, fixture: Fixture): Promise<readonly Cell[]> {
  const round = await measureCommits(cluster, fixture, options.seconds);
  const files = await readdir(`/proc/${cluster.leader.pid()}/fd`);
  return [
    when,
    ...commitCells(round),
    reference(files.length),
    cost(await megabytesOf(cluster.leader), "MB"),
  ];
}

await runProgram({ measure: measureAll });
