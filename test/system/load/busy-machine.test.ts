// CPU contention must not cause a leader election or a lost launch.
// Guards: nothing.
import { type ChildProcess, spawn } from "node:child_process";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";

const TASKS = 300;
const LOOPS = 4;

let cluster: TestCluster;
let loops: readonly ChildProcess[];

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 1, cpus: 2_000, mem: 2_000_000 });
  await cluster.ready();
  loops = Array.from({ length: LOOPS }, () => spawn(process.execPath, ["-e", "for (;;);"]));
});

afterEach(async () => {
  for (const loop of loops) loop.kill("SIGKILL");
  await cluster.destroy();
});

test("runs hundreds of tasks once each and keeps its leader with four CPU-bound processes running", async () => {
  const term = await termOfLeader();
  const framework = new Framework({ masters: cluster.apis, name: "busy" });
  const disconnections: string[] = [];
  framework.on("disconnected", ({ reason }) => void disconnections.push(reason));
  await framework.start();
  const requests = Array.from({ length: TASKS }, (_, i) => ({
    id: `t${i}`,
    cpus: 0.1,
    mem: 1,
    command: "true",
  }));
  const outcomes = await runTasks(framework, requests);
  expect(disconnections).toEqual([]);
  await framework.stop({ teardown: true });
  expect(new Set(outcomes.map(({ status, attempts }) => `${status.state} ${attempts}`))).toEqual(
    new Set(["TASK_FINISHED 1"]),
  );
  expect(await termOfLeader()).toBe(term);
});

async function termOfLeader(): Promise<number> {
  const { api } = await cluster.leader();
  const status = (await (await fetch(`http://${api}/tepui/v1/status`)).json()) as { term: number };
  return status.term;
}
