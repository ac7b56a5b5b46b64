// Flips a bit in a stopped master's log. On restart it repairs the log from its peers. A single master refuses to start
// and suggests a remedy.
// Guards: data.
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { EXIT } from "../../../src/host/exit-codes.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { readHardStateFile } from "../../../src/log/index.ts";
import { eventually, startTestCluster, type TestCluster, waitUntilCaughtUp } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

let cluster: TestCluster;

afterEach(() => cluster.destroy());

/** Flips a bit in the middle of the only segment's data. */
async function damage(dataDirectory: string): Promise<void> {
  const name = (await readdir(join(dataDirectory, "log"))).find((each) => each.endsWith(".log")) as string;
  const path = join(dataDirectory, "log", name);
  const bytes = await readFile(path);
  const end = bytes.findLastIndex((byte) => byte !== 0);
  const at = Math.floor(end / 2);
  bytes[at] = (bytes[at] as number) ^ 1;
  await writeFile(path, bytes);
}

async function work(): Promise<void> {
  const framework = new Framework({ masters: cluster.apis, name: "worker" });
  await framework.start();
  const tasks = Array.from({ length: 10 }, (_, i) => ({ id: `t${i}`, cpus: 0.1, mem: 32, command: "true" }));
  await runTasks(framework, tasks);
  await framework.stop({ teardown: true });
}

test("a master repairs its corrupt log from its peers", async () => {
  cluster = await startTestCluster({ masters: 3, agents: 1 });
  const leader = await cluster.ready();
  await work();
  await waitUntilCaughtUp(cluster);
  const victim = cluster.masters.find((master) => master !== leader) ?? leader;
  const dir = join(cluster.dataDirectory, victim.name);
  await victim.stop("SIGKILL");
  await damage(dir);
  expect((await tepui(["log", "verify", dir])).code).toBe(EXIT.logDamaged);
  victim.start();
  await eventually("the master to truncate its log", async () => {
    const names = await readdir(join(dir, "log"));
    return names.some((name) => name.endsWith(".damaged"));
  });
  await work();
  await waitUntilCaughtUp(cluster);
  await eventually("the log repair to finish", async () => {
    const { newest } = await readHardStateFile(createNodeDisk(dir), "log");
    return newest?.hardState.healing === false;
  });
  await victim.stop("SIGTERM");
  const verified = await tepui(["log", "verify", dir]);
  expect(verified.code, verified.stdout).toBe(EXIT.done);
});

test("a single master with a corrupt log refuses to start", async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1 });
  const master = await cluster.ready();
  await work();
  const dir = join(cluster.dataDirectory, master.name);
  await master.stop("SIGTERM");
  await damage(dir);
  const [api, raft] = [master.api, `127.0.0.1:${cluster.port + 2}`];
  const started = await tepui(["master", "--id", "m1", "--member", `m1=${raft},${api}`, "--data-dir", dir]);
  expect(started.code, started.stderr).toBe(EXIT.logDamaged);
  expect(started.stderr).toContain("tepui recover");
});
