// A release step runs once for each new version, before any instance is replaced, and never beside another one.
// Guards: data.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { runningTasks, sleeper } from "./running.ts";

let kim: User;
const test = clusterTests({ agents: [{}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
});

function app(name: string, version: string, step: string, fields: object = {}) {
  const labels = { TEPUI_RELEASE_COMMAND: step, TEPUI_WATCH_SECONDS: "1" };
  return sleeper(name, 0.1, { env: { V: version }, labels, ...fields });
}

/** The states of all release steps of the service so far. */
async function stepsOf(name: string): Promise<string[]> {
  const tasks: { id: string; state: string }[] = JSON.parse(await kim.run("ps -a --json"));
  return tasks.flatMap(({ id, state }) => (id.startsWith(`shop_${name}_RELEASE.`) ? state : [])).sort();
}

const isRunning = (name: string) => until(async () => expect(await stepsOf(name)).toContain("TASK_RUNNING"));

test.real(
  "it gets the version's secrets, survives a failover, and runs for no other change",
  async (cluster) => {
    await kim.run("secret set password", "Open Sesame");
    const secret = { secrets: { password: { source: "shop/password" } } };
    const version = (V: string) =>
      app("web", V, "echo Migrating $V with $P; sleep 3", {
        ...secret,
        env: { V, P: { secret: "password" } },
      });
    const { stdout, stderr } = await kim.succeeds("service apply -", version("1"));
    expect([stdout, stderr]).toEqual([
      "/shop/web is running\n",
      expect.stringContaining("Migrating 1 with Open Sesame"),
    ]);
    const before = await runningTasks(kim, "web");
    await kim.run("service apply -d -", version("2"));
    await isRunning("web");
    expect(await runningTasks(kim, "web")).toEqual(before);
    await cluster.restart([...cluster.masters, ...cluster.services]);
    await kim.run("service apply -", version("2"));
    for (const line of ["scale web 2", "restart web", "rollback web"]) await kim.run(`service ${line}`);
    expect(await stepsOf("web")).toEqual(["TASK_FINISHED", "TASK_FINISHED"]);
    expect(await kim.run("service ls")).not.toContain("RELEASE");
  },
);

test("a failure replaces nothing in its step, and leaves the updated dependency alone", async () => {
  const all = (version: string, step: string) => [
    sleeper("db", 0.1, { env: { V: version } }),
    app("api", version, step, { dependencies: ["/shop/db"] }),
    sleeper("mailer", 0.1, { env: { V: version }, dependencies: ["/shop/db"] }),
  ];
  await kim.run("service apply -", all("1", "true"));
  const tasks = () => Promise.all(["api", "mailer"].map((name) => runningTasks(kim, name)));
  const before = await tasks();
  const output = await kim.fails("service apply -", all("2", "echo duplicate column; sleep 1; exit 3"));
  expect(output).toMatch(/duplicate column.*api failed, and replaced nothing: the release step failed: .*3/s);
  await sleep(15_000);
  expect(await tasks()).toEqual(before);
  expect(await kim.run("ps -a")).not.toMatch(/killed.*(api|mailer)|(api|mailer).*killed/i);
  expect(await kim.run("why api")).toContain("rolled back to v1 after a failed release step");
  const [failed] = JSON.parse(await kim.get("/v2/apps/shop/api/versions"))
    .versions.sort()
    .reverse();
  expect(await kim.fails(`service rollback api --to ${failed}`)).toContain("would skip its release step");
  const { apps } = JSON.parse(await kim.get("/v2/apps"));
  const versions = Object.fromEntries(apps.map((each: { id: string; env: object }) => [each.id, each.env]));
  expect(versions).toMatchObject({
    "/shop/db": { V: "2" },
    "/shop/api": { V: "1" },
    "/shop/mailer": { V: "1" },
  });
});

test("a new service starts only after its step, and a scaling neither skips nor repeats that", async () => {
  await kim.run("service apply -d -", app("new", "1", "sleep 20"));
  await isRunning("new");
  await kim.run("service scale new 2 --force -d");
  await sleep(5_000);
  expect(await runningTasks(kim, "new")).toEqual([]);
  expect(await kim.run("why new")).toContain("release step: it is running on");
  await kim.run("service scale new 2");
  expect([await stepsOf("new"), (await runningTasks(kim, "new")).length]).toEqual([["TASK_FINISHED"], 2]);
});

test("the next step waits until a superseded one has exited, and no version starts without its own", async () => {
  const slow = (version: string) =>
    app("slow", version, 'trap "" TERM; sleep 900', { taskKillGracePeriodSeconds: 20 });
  await kim.run("service apply -", app("slow", "1", "true"));
  const before = await runningTasks(kim, "slow");
  await kim.run("service apply -d -", slow("2"));
  await isRunning("slow");
  await kim.run("service apply -d --force -", slow("3"));
  await sleep(15_000);
  expect(await stepsOf("slow")).toHaveLength(2);
  await until(async () =>
    expect(await stepsOf("slow")).toEqual(["TASK_FINISHED", "TASK_KILLED", "TASK_RUNNING"]),
  );
  // Marathon's way to stop a deployment would otherwise leave the version as the desired one.
  const [{ id }] = JSON.parse(await kim.get("/v2/deployments"));
  await kim.request("DELETE", `/v2/deployments/${id}?force=true`);
  await until(async () =>
    expect(await stepsOf("slow")).toEqual(["TASK_FINISHED", "TASK_KILLED", "TASK_KILLED"]),
  );
  expect(await runningTasks(kim, "slow")).toEqual(before);
  expect(JSON.parse(await kim.get("/v2/apps/shop/slow")).app.env).toEqual({ V: "1" });
});

test("a pod is refused", async () => {
  const container = {
    name: "main",
    exec: { command: { shell: "sleep 9" } },
    resources: { cpus: 0.1, mem: 32 },
  };
  const pod = { id: "/shop/pod", containers: [container], labels: { TEPUI_RELEASE_COMMAND: "true" } };
  expect(await kim.fails("service apply -", pod)).toContain("TEPUI_RELEASE_COMMAND needs an app");
});

test.inProcessOnly(
  "a step on an unreachable agent keeps the next one from starting",
  async ({ admin, agents }) => {
    await kim.run("service apply -d -", app("lost", "1", "sleep 9000"));
    await isRunning("lost");
    const [, host] = /running on (\w+)/.exec(await kim.run("why lost")) ?? [];
    await agents.find(({ hostname }) => hostname === host)?.stop("SIGKILL");
    await sleep(120_000);
    const next = kim.start("service apply --force -", app("lost", "2", "true"));
    await sleep(300_000);
    expect(await stepsOf("lost")).toEqual(["TASK_UNREACHABLE"]);
    const [, remedy = ""] =
      new RegExp(`may still run on ${host}, .* run tepui (agents mark-gone \\S+)`).exec(next.output()) ?? [];
    await admin.run(remedy);
    expect(await next.ended).toMatchObject({ code: 0 });
  },
);
