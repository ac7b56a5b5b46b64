// A rolling upgrade from the version before log format 4. Frameworks keep launching tasks, running tasks are recovered,
// and the log format is raised after the last old master stops.
// Guards: data.
import { mkdtemp, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { decodeLogEntry, effectiveEntries } from "../../../src/host/log-tools/log-dir.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { eventually, startTestCluster, statusOf, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { CHECKOUT, commandOf, unpackVersion } from "../../support/old-version.ts";

const OLD_VERSION = "af42ffb";

let dir: string;
let cluster: TestCluster;
let scheduler: ManualScheduler;
const exited: string[] = [];

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-upgrade-"));
  await install(await unpackVersion(OLD_VERSION, join(dir, "old")));
  const command = commandOf(join(dir, "installed"));
  const masterFlags = ["--snapshot-interval", "20"];
  cluster = await startTestCluster({ masters: 3, agents: 1, masterFlags, command });
  cluster.onUnexpectedExit(({ name }) => void exited.push(name));
  await cluster.ready();
  scheduler = new ManualScheduler(cluster, { name: "goes on" });
  await scheduler.start();
});

afterAll(async () => {
  await scheduler?.stop();
  await cluster?.destroy();
  await rm(dir, { recursive: true, force: true });
});

/** Selects the version of the processes that start from now on. */
async function install(version: string): Promise<void> {
  await symlink(version, join(dir, "next"));
  await rename(join(dir, "next"), join(dir, "installed"));
}

/** Returns the formats in a master's FormatRaised events, in log order. */
async function formatsOf(master: string): Promise<readonly number[]> {
  const formats: number[] = [];
  for await (const record of effectiveEntries(join(cluster.dataDirectory, master))) {
    if (record.kind === "damage") throw new Error(record.why);
    for (const event of decodeLogEntry(record.entry)?.events ?? [])
      if (event.kind === "FormatRaised") formats.push(event.format);
  }
  return formats;
}

test("a rolling upgrade loses no task and raises the format after the last master", async () => {
  await scheduler.launch({
    id: "stays",
    cpus: 0.1,
    mem: 32,
    command: "while [ ! -e go ]; do sleep 0.1; done",
  });
  await scheduler.until("stays", "TASK_RUNNING");
  let isDone = false;
  const launched: string[] = [];
  const launching = (async () => {
    for (let count = 0; !isDone; count++) {
      const id = `task-${count}`;
      // A call interrupted by a failover may or may not have taken effect, so only acknowledged launches count.
      const launch = scheduler.launch({ id, cpus: 0.1, mem: 32, command: "exit 0" });
      await launch.then(
        () => launched.push(id),
        () => undefined,
      );
    }
  })();

  await install(CHECKOUT);
  for (const master of cluster.masters) {
    expect(await formatsOf("m1")).toEqual([]);
    await master.stop("SIGTERM");
    master.start();
    const before = launched.length;
    await eventually(`${master.name} to catch up`, async () => {
      const { appliedIndex, commitIndex } = await statusOf(master);
      return commitIndex > 0 && appliedIndex === commitIndex;
    });
    await eventually("tasks to be launched", () => launched.length > before);
  }
  await eventually("the format to be raised", async () => (await formatsOf("m1")).includes(FORMAT_VERSION));

  isDone = true;
  await launching;
  for (const id of launched) await scheduler.until(id, "TASK_FINISHED");

  const [agent] = cluster.agents;
  await agent?.stop("SIGTERM");
  agent?.start();
  await cluster.ready();
  expect(scheduler.states("stays").at(-1)).toBe("TASK_RUNNING");
  await scheduler.framework.kill("stays");
  await scheduler.until("stays", "TASK_KILLED");
  expect(scheduler.errors).toEqual([]);
  expect(exited).toEqual([]);
});
