// Measures commit latency while thousands of connections are idle, stall mid-request or never read. Reports how they
// are rejected and whether their resources are released. See docs/reference/performance.md.
// Usage: npm run bench:connections -- [--idle N] [--unfinished N] [--unread N] [--seconds N]
import { readdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type BenchCluster, megabytesOf } from "../pipeline/cluster.ts";
import { formatCommits, measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import { openSlowClients } from "./slow-clients.ts";

/** Covers the master's request timeout and the interval at which it is checked. */
const REJECTION_TIMEOUT_MS = 100_000;
const POLL_MS = 500;
const SETTLING_MS = 5_000;

const { values } = parseArgs({
  options: {
    idle: { type: "string", default: "10000" },
    unfinished: { type: "string", default: "2000" },
    unread: { type: "string", default: "100" },
    seconds: { type: "string", default: "10" },
  },
});

async function measureAll(cluster: BenchCluster): Promise<void> {
  const { api } = cluster.leader;
  const fixture = await createFixture(api, { agents: 100, tasksPerAgent: 50 });
  const sizes = {
    idle: Number(values.idle),
    unfinished: Number(values.unfinished),
    unread: Number(values.unread),
  };
  await report("before", cluster, fixture);
  const clients = await openSlowClients(api, sizes);
  // Wait until the large responses have been rendered, which is a one-time cost.
  await sleep(SETTLING_MS);
  await report("during", cluster, fixture);
  const rejections = await pollUntil(
    () => clients.rejections.length,
    (count) => count >= sizes.unfinished,
  );
  console.log(
    `${rejections} of ${sizes.unfinished} unfinished requests were rejected: ${clients.rejections[0]}`,
  );
  await clients.close();
  await report("after", cluster, fixture);
  fixture.close();
}

async function report(when: string, cluster: BenchCluster, fixture: Fixture): Promise<void> {
  const round = await measureCommits(cluster, fixture, Number(values.seconds));
  const { leader } = cluster;
  const files = (await readdir(`/proc/${leader.pid()}/fd`)).length;
  const megabytes = (await megabytesOf(leader)).toFixed(0);
  console.log(`${formatCommits(when, round)}, ${files} open files, ${megabytes} MB`);
}

async function pollUntil<Value>(read: () => Value, isEnough: (value: Value) => boolean): Promise<Value> {
  const deadline = performance.now() + REJECTION_TIMEOUT_MS;
  while (!isEnough(read()) && performance.now() < deadline) await sleep(POLL_MS);
  return read();
}

await runProgram({ measure: measureAll });
