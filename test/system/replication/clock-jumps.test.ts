// Shifts a running master's wall clock. Timeouts must not be affected, and reported timestamps must follow the clock.
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";
import { launcherCommand } from "../../../src/host/launcher.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";

const HOUR_MS = 3_600_000;

let dir: string;
let cluster: TestCluster;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-clock-"));
  await setClockOffset(0);
  const clock = pathToFileURL(join(import.meta.dirname, "../../support/jumping-clock.mjs"));
  clock.searchParams.set("ahead", join(dir, "ahead"));
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    command: launcherCommand(["--import", clock.href]),
  });
  await cluster.ready();
});

afterEach(async () => {
  await cluster.destroy();
  await rm(dir, { recursive: true, force: true });
});

/** The processes poll this file. */
async function setClockOffset(ms: number): Promise<void> {
  await writeFile(join(dir, "next"), String(ms));
  await rename(join(dir, "next"), join(dir, "ahead"));
}

/** Returns whether the master's Date header shows this offset. */
async function masterHasOffset(offsetMs: number): Promise<boolean> {
  const { headers } = await fetch(`http://${cluster.apis[0]}/health`);
  return isNear(Date.parse(headers.get("date") ?? ""), offsetMs);
}

function isNear(ms: number, offsetMs: number): boolean {
  return Math.abs(ms - Date.now() - offsetMs) < HOUR_MS / 2;
}

interface State {
  readonly frameworks: readonly {
    readonly name: string;
    readonly registered_time: number;
    readonly tasks: readonly { readonly id: string; readonly state: string }[];
  }[];
}

async function frameworkCalled(name: string): Promise<State["frameworks"][number] | undefined> {
  const state = (await getJson(`http://${cluster.apis[0]}/state`)) as State;
  return state.frameworks.find((framework) => framework.name === name);
}

test("a disconnected framework keeps its tasks when the clock jumps two hours forward and then back", async () => {
  const away = new ManualScheduler(cluster, { name: "away", failoverTimeoutSeconds: 600 });
  await away.start();
  await away.launch({ id: "works", cpus: 0.1, mem: 32, command: "sleep 1000" });
  await away.until("works", "TASK_RUNNING");
  await away.framework.stop();

  for (const offsetMs of [2 * HOUR_MS, -HOUR_MS]) {
    await setClockOffset(offsetMs);
    await eventually("the clock to be set", () => masterHasOffset(offsetMs));
    const name = `comes ${offsetMs}`;
    const here = new ManualScheduler(cluster, { name });
    await here.start();
    // The decline filter must still expire, so that offers resume.
    const offer = await eventually("an offer", () => here.take(() => true));
    await here.framework.decline([offer], 0.5);
    await eventually("the next offer", () => here.take(() => true));
    const registered = (await frameworkCalled(name))?.registered_time ?? 0;
    expect(isNear(registered * 1_000, offsetMs)).toBe(true);
    await here.stop();
    expect((await frameworkCalled("away"))?.tasks).toMatchObject([{ id: "works", state: "TASK_RUNNING" }]);
  }
});
