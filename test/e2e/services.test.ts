// Kills the services process and the leading master, including during a rolling update. The restarted process must
// recover its instances and continue.
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, getJson, postJson, startTestCluster, type TestCluster } from "../support/cluster.ts";

let cluster: TestCluster;
let api: string;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 2, hasServices: true });
  api = `http://${cluster.services?.api}`;
  await cluster.ready();
});

afterAll(() => cluster.destroy());

interface App {
  readonly tasks: readonly { readonly id: string; readonly startedAt?: string; readonly state: string }[];
  readonly deployments: readonly unknown[];
}

/** Waits until `count` instances run and no deployment is in progress, and returns them. */
function running(count: number): Promise<readonly string[]> {
  return eventually(`${count} instances to run`, async () => {
    const { app } = (await getJson(`${api}/v2/apps/web`)) as { readonly app: App };
    const ids = app.tasks.flatMap(({ id, startedAt, state }) =>
      state === "TASK_RUNNING" ? `${id} ${startedAt}` : [],
    );
    return ids.length === count && app.deployments.length === 0 ? ids.sort() : undefined;
  });
}

async function updateApp(app: object, id = "web"): Promise<void> {
  const body = JSON.stringify(app);
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`${api}/v2/apps/${id}`, { method: "PUT", headers, body });
  expect(response.status).toBe(200);
}

/**
 * Finds the tasks that have a process with this environment variable. Reads /proc, so it does not depend on reported
 * state.
 */
async function tasksWith(variable: string): Promise<ReadonlySet<string>> {
  const pids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  const texts = await Promise.all(
    pids.map((pid) => readFile(`/proc/${pid}/environ`, "utf8").catch(() => "")),
  );
  const environments = texts.map((text) => text.split("\0")).filter((each) => each.includes(variable));
  return new Set(environments.flatMap((each) => each.filter((line) => line.startsWith("MESOS_TASK_ID="))));
}

test("instances survive a restart of the services process, which can then scale them", async () => {
  const web = { id: "/web", cmd: "exec sleep 600", cpus: 0.1, mem: 32, instances: 3 };
  await eventually("the app to be accepted", () => postJson(`${api}/v2/apps`, web));
  const before = await running(3);
  const pid = cluster.services?.pid() ?? 0;
  process.kill(pid, "SIGKILL");
  await eventually(
    "the services process to restart",
    () => ![undefined, pid].includes(cluster.services?.pid()),
  );
  expect(await running(3)).toEqual(before);
  await updateApp({ instances: 4 });
  expect(await running(4)).toEqual(expect.arrayContaining([...before]));
});

test("a rolling update stays within its capacity limits when the services process and the leader are killed", async () => {
  const own = `TEST_OF=${process.pid}`;
  const env = { TEST_OF: `${process.pid}` };
  await updateApp({ env: { ...env, OLD_OF: `${process.pid}` }, instances: 3 });
  await running(3);
  await updateApp({ env });
  process.kill(cluster.services?.pid() ?? 0, "SIGKILL");
  const leader = await cluster.leader();
  await leader.stop("SIGKILL");
  const seen = new Set<number>();
  await eventually("the old version to stop", async () => {
    seen.add((await tasksWith(own)).size);
    return (await tasksWith(`OLD_OF=${process.pid}`)).size === 0;
  });
  leader.start();
  await running(3);
  expect((await tasksWith(own)).size).toBe(3);
  expect(Math.min(...seen)).toBeGreaterThanOrEqual(3);
  expect(Math.max(...seen)).toBeLessThanOrEqual(6);
});

test("stops instances on a draining agent only after their replacements run", async () => {
  const slaves = async (): Promise<readonly Slave[]> =>
    ((await getJson(`http://${(await cluster.leader()).api}/slaves`)) as { slaves: readonly Slave[] }).slaves;
  const { api: leader } = await cluster.leader();
  const agent = (await slaves()).find(({ used_resources }) => used_resources.cpus > 0);
  const drain_agent = { agent_id: { value: agent?.id } };
  await postJson(`http://${leader}/api/v1`, { type: "DRAIN_AGENT", drain_agent });
  const seen = new Set<number>();
  await eventually("the agent to be drained", async () => {
    seen.add((await tasksWith(`TEST_OF=${process.pid}`)).size);
    return (await slaves()).find(({ id }) => id === agent?.id)?.drain_info?.state === "DRAINED";
  });
  expect(Math.min(...seen)).toBeGreaterThanOrEqual(3);
  await running(3);
});

interface Slave {
  readonly id: string;
  readonly used_resources: { readonly cpus: number };
  readonly drain_info?: { readonly state: string };
}

test("keeps a persistent volume across an update and destroys it with the app", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-data-"));
  const db = {
    id: "/data/db",
    role: "data",
    cmd: `echo $V >> disk/log; cp disk/log ${dir}/$V; exec sleep 600`,
    env: { V: "1" },
    cpus: 0.1,
    mem: 32,
    container: {
      type: "MESOS",
      volumes: [{ containerPath: "disk", mode: "RW", persistent: { size: 10 } }],
    },
  };
  const seenBy = (version: string) =>
    eventually(`version ${version}`, () =>
      readFile(join(dir, version), "utf8").then((text) => text !== "" && text),
    );
  await postJson(`${api}/v2/apps`, db);
  expect(await seenBy("1")).toBe("1\n");
  await updateApp({ env: { V: "2" } }, "data/db?force=true");
  expect(await seenBy("2")).toBe("1\n2\n");
  await fetch(`${api}/v2/apps/data/db?force=true`, { method: "DELETE" });
  await eventually("all reservations to be released", async () => {
    const { slaves } = (await getJson(`http://${(await cluster.leader()).api}/slaves`)) as {
      readonly slaves: readonly { readonly reserved_resources?: object }[];
    };
    return slaves.every(({ reserved_resources = {} }) => Object.keys(reserved_resources).length === 0);
  });
  await rm(dir, { recursive: true });
});
