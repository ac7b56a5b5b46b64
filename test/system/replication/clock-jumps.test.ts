// Shifts the wall clock of a running cluster. Timeouts must not be affected, and reported timestamps must follow the clock.
// Guards: nothing beyond test/unit/state/wall-clock.property.test.ts.
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { launcherCommand } from "../../../src/host/launcher.ts";
import {
  eventually,
  getJson,
  postJson,
  startTestCluster,
  statusOf,
  type TestCluster,
  type TestClusterOptions,
} from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";

const HOUR_MS = 3_600_000;

let dir: string;
let cluster: TestCluster;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-clock-"));
  await setClockOffset(0);
});

async function startCluster(options: TestClusterOptions = {}): Promise<void> {
  const clock = pathToFileURL(join(import.meta.dirname, "../../support/jumping-clock.mjs"));
  clock.searchParams.set("ahead", join(dir, "ahead"));
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    command: launcherCommand(["--import", clock.href]),
    ...options,
  });
  await cluster.ready();
}

afterEach(async () => {
  await cluster.destroy();
  vi.unstubAllEnvs();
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
  await startCluster();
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

test("an expired token stays expired after a restart of the only master, whatever the clock does", async () => {
  const credentials = join(dir, "credentials");
  await writeFile(credentials, "admin password admin\n", { mode: 0o600 });
  vi.stubEnv("TEPUI_PRINCIPAL", "admin");
  vi.stubEnv("TEPUI_SECRET", "password");
  await startCluster({ agents: 0, masterFlags: ["--credentials", credentials] });
  const [master] = cluster.masters;
  const url = `http://${cluster.apis[0]}/tepui/v1/tokens`;
  async function create(seconds: number): Promise<string> {
    const headers = { Authorization: `Basic ${btoa("admin:password")}` };
    const body = JSON.stringify({ principal: "kim", role: "admin", seconds });
    return ((await (await fetch(url, { method: "POST", headers, body })).json()) as { token: string }).token;
  }
  const statusWith = async (token: string) =>
    (await fetch(url, { headers: { Authorization: `Bearer ${token}` } })).status;
  async function restartAt(offsetMs: number): Promise<void> {
    await master?.stop("SIGKILL");
    await setClockOffset(offsetMs);
    master?.start();
    await cluster.leader();
  }
  const [day, halfHour, short] = [await create(86_400), await create(1_800), await create(3)];
  const commitIndex = async () => (await statusOf(await cluster.leader())).commitIndex;
  const before = await commitIndex();
  await eventually("the expiry to be logged", async () => (await commitIndex()) > before);
  await restartAt(-HOUR_MS);
  expect(await Promise.all([day, halfHour, short].map(statusWith))).toEqual([200, 200, 401]);
  await restartAt(HOUR_MS);
  expect(await Promise.all([day, halfHour, short].map(statusWith))).toEqual([200, 401, 401]);
});

test("a service's backoff and rollback timeout survive clock steps and a restart of the scheduler", async () => {
  await startCluster({ hasServices: true });
  const url = `http://${cluster.services?.api}/v2`;
  const appOf = async (id: string) => ((await getJson(`${url}/apps/${id}`)) as { app: App }).app;
  await eventually("the scheduler", () => getJson(`${url}/apps`));
  const base = { cpus: 0.1, mem: 32, cmd: "sleep 1000" };
  await postJson(`${url}/apps`, { ...base, id: "stuck" });
  await postJson(`${url}/apps`, { ...base, id: "crash", cmd: "exit 1", backoffSeconds: 2, backoffFactor: 1 });
  const body = JSON.stringify({ cpus: 900, labels: { TEPUI_ROLLBACK_AFTER_SECONDS: "1800" } });
  const headers = { "Content-Type": "application/json" };
  expect((await fetch(`${url}/apps/stuck?force=true`, { method: "PUT", headers, body })).ok).toBe(true);

  async function expectProgressAt(offsetMs: number): Promise<void> {
    await eventually("a failure on the new clock", async () =>
      isNear(Date.parse((await appOf("crash")).lastTaskFailure?.timestamp ?? ""), offsetMs),
    );
    expect((await appOf("stuck")).cpus).toBe(900);
  }
  await expectProgressAt(0);
  for (const offsetMs of [-HOUR_MS, HOUR_MS]) {
    await setClockOffset(offsetMs);
    await expectProgressAt(offsetMs);
  }
  for (const offsetMs of [-HOUR_MS, 2 * HOUR_MS]) {
    await cluster.services?.stop("SIGTERM");
    await setClockOffset(offsetMs);
    cluster.services?.start();
    await expectProgressAt(offsetMs);
  }
});

interface App {
  readonly cpus: number;
  readonly lastTaskFailure?: { readonly timestamp: string };
}
