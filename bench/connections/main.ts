// Measures commit latency while thousands of connections are idle, stall mid-request or never read. Reports how they
// are rejected and whether their resources are released. See docs/reference/performance.md.
// Usage: npm run bench:connections -- [--idle N] [--unfinished N] [--deaf N] [--seconds N]
import { readdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type BenchCluster, megabytesOf } from "../pipeline/cluster.ts";
import { commitsText, measureCommits } from "../pipeline/gauge.ts";
import { runProgram } from "../pipeline/program.ts";
import { type Stage, setStage } from "../pipeline/workloads.ts";
import { gatherCrowd } from "./crowd.ts";

/** Covers the master's request timeout and the interval at which it is checked. */
const REFUSED_BY_MS = 100_000;
const LOOK_MS = 500;
const SETTLING_MS = 5_000;

const { values } = parseArgs({
  options: {
    idle: { type: "string", default: "10000" },
    unfinished: { type: "string", default: "2000" },
    deaf: { type: "string", default: "100" },
    seconds: { type: "string", default: "10" },
  },
});

async function measureAll(cluster: BenchCluster): Promise<void> {
  const { api } = cluster.leader;
  const stage = await setStage(api, { agents: 100, tasksPerAgent: 50 });
  const sizes = {
    idle: Number(values.idle),
    unfinished: Number(values.unfinished),
    deaf: Number(values.deaf),
  };
  await say("before", cluster, stage);
  const crowd = await gatherCrowd(api, sizes);
  // Wait until the large responses have been rendered, which is a one-time cost.
  await sleep(SETTLING_MS);
  await say("during", cluster, stage);
  const refusals = await patiently(
    () => crowd.refusals.length,
    (count) => count >= sizes.unfinished,
  );
  console.log(`${refusals} of ${sizes.unfinished} unfinished requests were rejected: ${crowd.refusals[0]}`);
  await crowd.leave();
  await say("after", cluster, stage);
  stage.close();
}

async function say(when: string, cluster: BenchCluster, stage: Stage): Promise<void> {
  const round = await measureCommits(cluster, stage, Number(values.seconds));
  const { leader } = cluster;
  const files = (await readdir(`/proc/${leader.pid()}/fd`)).length;
  const megabytes = (await megabytesOf(leader)).toFixed(0);
  console.log(`${commitsText(when, round)}, ${files} open files, ${megabytes} MB`);
}

async function patiently<Value>(look: () => Value, isEnough: (value: Value) => boolean): Promise<Value> {
  const deadline = performance.now() + REFUSED_BY_MS;
  while (!isEnough(look()) && performance.now() < deadline) await sleep(LOOK_MS);
  return look();
}

await runProgram({ measure: measureAll });
