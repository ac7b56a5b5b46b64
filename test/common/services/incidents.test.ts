// Staged incidents among harmless changes: the first output of `why` has the culprit, and nothing that its reader may not see.
// Guards: access.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, vi } from "vitest";
import { writeBundle } from "../../../src/host/bundle/write-bundle.ts";
import { SimRuntime } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Tasks } from "../cluster/in-process/tasks.ts";
import { clusterTests } from "../cluster/tests.ts";

const SIZE = "--cpus 0.1 --mem 32";
const NEEDS_KEY = "test $KEY = hunter1 || exit 3";
const WITH_SECRET = {
  id: "web",
  cpus: 0.1,
  cmd: `${NEEDS_KEY}; sleep 9000`,
  env: { KEY: { secret: "key" } },
  secrets: { key: { source: "db-key" } },
};
const OTHERS = "Other changes shortly before, which may be unrelated:";

/** What simulated commands cannot depend on: a file's content, a registry or another service. */
const outside = {
  crashing: new Set<string | undefined>(),
  isCacheUp: true,
  digest: `sha256:${"a".repeat(64)}`,
};
const [{ start }, { mount }] = [Tasks.prototype, SimRuntime.prototype];
const spies = [
  vi.spyOn(Tasks.prototype, "start").mockImplementation(function (this: Tasks, task) {
    if (outside.crashing.has(task.service)) return { runsFor: "2s", exitCode: 3 };
    return { ...start.call(this, task), healthy: () => outside.isCacheUp };
  }),
  vi.spyOn(SimRuntime.prototype, "mount").mockImplementation(function (this: SimRuntime, life) {
    return { ...mount.call(this, life), imageOf: async () => ({ digest: outside.digest }) };
  }),
];
afterAll(() => {
  for (const spy of spies) spy.mockRestore();
});

const test = clusterTests({ agents: [{}, {}] }).inProcessOnly;

/** Kim breaks things. Lee makes a harmless change before and after that. */
async function team(cluster: Cluster, name: string) {
  // Earlier crash loops would only take time. One stays, for the order of the problems.
  for (const { id } of JSON.parse(await cluster.admin.get("/v2/apps")).apps)
    if (name !== "cache") await cluster.admin.request("DELETE", `/v2/apps${id}?force=true`);
  await cluster.createNamespace(name);
  const [kim, lee] = [await cluster.member("kim", name), await cluster.member("lee", name)];
  await lee.run(`service run --name docs ${SIZE} -- sleep 9000`);
  let edits = 0;
  const harmless = async () => {
    await sleep(20_000);
    await lee.run(`service update docs -e EDIT=${++edits}`);
    await sleep(12_000);
  };
  const stage = async (culprit: () => Promise<unknown>) => {
    await harmless();
    await culprit();
    await harmless();
    const output = await lee.run("why web");
    const section = (heading: string) =>
      (new RegExp(`^(?:${heading}).*\n((?: {4}.*\n)*)`, "m").exec(output)?.[1] ?? output)
        .replace(/(, at )?\d{4}-\S+Z( +\d+ +)?/g, "")
        .split("\n")
        .flatMap((line) => line.trim() || []);
    const all = section("Differences|That instance");
    // The scheduler may place any new instance on the other agent.
    return {
      output,
      all,
      differences: all.filter((line) => !line.startsWith("agent")),
      others: section(OTHERS),
    };
  };
  return { kim, lee, stage };
}

test("a wrong secret, which takes effect at a restart", async (cluster) => {
  const { kim, lee, stage } = await team(cluster, "shop");
  await kim.run("secret set db-key", "hunter1");
  await kim.run("service apply -", WITH_SECRET);
  await lee.run("service update web -e LOG_LEVEL=debug");
  const [host] = /\ba\d\b/.exec(await kim.run("service show web")) ?? [];
  const { differences, others } = await stage(async () => {
    await kim.run("secret set db-key", "hunter2");
    await cluster.admin.run(`agents deactivate ${host}`);
    await kim.run("service restart web -d");
  });
  expect(differences).toEqual([
    expect.stringMatching(/^secret shop\/db-key: version \d+ → version \d+ \(changed by shop:kim\)$/),
  ]);
  expect(others).toContain(`${host}:1 deactivated by admin`);
  for (const filter of ["shop/web", "--changes"])
    expect(await lee.run(`events ${filter}`)).toMatch(
      /Secret shop\/db-key changed by shop:kim \(version \d+, used by shop\/web\)/,
    );
  expect(await lee.run("events")).toMatch(/shop\/web crashed, \d+ times until .*EDIT: 1 → 2/s);
  expect(JSON.parse(await lee.get("/tepui/v1/history/secrets")).secrets).toEqual([
    { name: "shop/db-key", setAt: expect.any(Number), setBy: "shop:kim", usedBy: ["shop/web"] },
  ]);
  await cluster.admin.run(`agents reactivate ${host}`);
});

test("a secret behind a colleague's update, as each user and a bundle show it", async (cluster) => {
  const { kim, lee, stage } = await team(cluster, "bank");
  await kim.run("secret set db-key", "hunter1");
  await kim.run("service apply -", WITH_SECRET);
  const { differences } = await stage(async () => {
    await kim.run("secret set db-key", "hunter2");
    await lee.run("service update docs -e TOKEN=swordfish");
    await lee.run("service update web -d -e LOG_LEVEL=swordfish");
  });
  const secret = /secret bank\/db-key: .* \(changed by bank:kim/;
  expect(differences).toEqual([
    expect.stringMatching(secret),
    "env.LOG_LEVEL: swordfish (new) (v2 deployed by bank:lee)",
  ]);

  const views = ["regression?subject=bank/web", "secrets", "timeline", "marks", "timeline?search=db-key"];
  const seenBy = async (user: typeof kim) =>
    (await Promise.all(views.map((each) => user.get(`/tepui/v1/history/${each}`)))).join();
  const viewer = await cluster.member("vera", "bank", "viewer");
  expect(await seenBy(cluster.admin)).not.toContain("hunter");
  expect(await seenBy(lee)).not.toMatch(/hunter|shop/);
  expect(await seenBy(viewer)).not.toMatch(/hunter|shop|swordfish|db-key/);
  expect(await seenBy(await cluster.member("sam", "shop"))).not.toMatch(/bank|swordfish/);
  expect(await viewer.run("why web")).toMatch(
    /LOG_LEVEL: changed .*Secrets that you may not view are not compared/s,
  );

  const file = join(cluster.directory, "incident.tepui");
  await writeBundle({ dataDirectory: await cluster.dataDirectory(), file, first: 1, last: Infinity });
  for (const command of [`why /bank/web --log ${file}`, `debug ${file} why /bank/web`]) {
    const output = await cluster.admin.run(command);
    expect(output).toMatch(secret);
    expect(output).not.toMatch(/hunter|swordfish/);
  }
  const first = JSON.parse(await lee.run("events db-key --json")).at(-1).index - 2;
  await writeBundle({
    dataDirectory: await cluster.dataDirectory(),
    file: `${file}2`,
    first,
    last: Infinity,
  });
  const partial = await cluster.admin.run(`why /bank/web --log ${file}2`);
  expect(partial).toMatch(secret);
  expect(partial).toContain("The history lacks the earlier launch");
});

test("a cache changes its port, and another service fails its health check", async (cluster) => {
  const { kim, stage } = await team(cluster, "cache");
  await kim.run(`service run --name redis ${SIZE} -e LISTEN=6379 -- sleep 9000`);
  await kim.run(
    `service run --name web ${SIZE} --health-cmd ping-cache --health-interval 3s --health-start-period 0s -- sleep 9000`,
  );
  const { output, all, others } = await stage(async () => {
    await kim.run("service update redis -e LISTEN=6380");
    outside.isCacheUp = false;
  });
  expect(output).toContain("That instance had worked.");
  expect(all).toEqual([]);
  expect(others.slice(0, 2)).toEqual(["cache/redis v2 deployed by cache:kim", "env.LISTEN: 6379 → 6380"]);
  // It precedes the crash loop of bank/web, whose old instance still runs.
  const { problems } = JSON.parse(await cluster.admin.get("/tepui/v1/history/problems"));
  expect(problems.find(({ view }: { view: string }) => view === "services")).toMatchObject({
    id: "/cache/web",
    severity: "critical",
  });
  outside.isCacheUp = true;
});

test("a wrong variable and a futile fix; after the recovery, a lower memory limit", async (cluster) => {
  const { kim, lee, stage } = await team(cluster, "env");
  await kim.run(`service run --name web ${SIZE} -e DB=db1 -- 'test $DB = db1 || exit 3; sleep 9000'`);
  const first = await stage(async () => {
    await kim.run("service update web -d -e DB=db2");
    await sleep(20_000);
    await lee.run("service update web -d --force --mem 64");
  });
  expect(first.differences).toEqual(["env.DB: db1 → db2 (v2 deployed by env:kim)"]);
  await kim.run("service update web --force -e DB=db1");
  expect(await lee.run("why web")).not.toContain("First failure");
  outside.crashing.add("/env/web");
  const second = await stage(() => kim.run("service update web -d --mem 48"));
  expect(second.differences).toEqual(["mem: 64 → 48 (v5 deployed by env:kim)"]);
});

test("old instances are killed during a crash loop, and their replacements work", async (cluster) => {
  const { kim, lee, stage } = await team(cluster, "old");
  await kim.run(`service run --name web ${SIZE} -e DB=db1 -- 'test $DB = db1 || exit 3; sleep 9000'`);
  const firstFailure = async () => /^First failure: .*/m.exec(await lee.run("why web"))?.[0];
  const { differences } = await stage(async () => {
    await kim.run("service update web -d -e DB=db2");
    await sleep(10_000);
    const first = await firstFailure();
    expect(first).toBeDefined();
    for (let round = 0; round < 2; round++) {
      const { tasks } = JSON.parse(await kim.get("/v2/apps/old/web/tasks"));
      const old = tasks.find(({ state }: { state: string }) => state === "TASK_RUNNING");
      await kim.request("DELETE", `/v2/apps/old/web/tasks/${old.id}?force=true`);
      await sleep(40_000);
      expect(await firstFailure()).toBe(first);
    }
  });
  expect(differences).toEqual(["env.DB: db1 → db2 (v2 deployed by old:kim)"]);
});

test("a tag has moved to another image", async (cluster) => {
  const { kim, stage } = await team(cluster, "tag");
  await kim.run(`service run --name web ${SIZE} --image app:stable --network host -- 'sleep 9000'`);
  outside.digest = `sha256:${"b".repeat(64)}`;
  outside.crashing.add("/tag/web");
  const { differences } = await stage(() => kim.run("service restart web -d --pull"));
  expect(differences).toEqual([expect.stringMatching(/^image digest: sha256:a+ → sha256:b+$/)]);
});

test("a config file is wrong", async (cluster) => {
  const { kim, stage } = await team(cluster, "conf");
  const app = (content: string) => ({
    id: "web",
    cpus: 0.1,
    cmd: "sleep 9000",
    configs: [{ containerPath: "app.ini", content }],
  });
  await kim.run("service apply -", app("a"));
  outside.crashing.add("/conf/web");
  const { differences } = await stage(() => kim.run("service apply - -d", app("b")));
  expect(differences).toEqual([expect.stringMatching(/^configs\(app.ini\).sha256: .*by conf:kim\)$/)]);
});

test("a volume was replaced with an empty one", async (cluster) => {
  const { kim, stage } = await team(cluster, "data");
  await kim.run(`service run --name web ${SIZE} -v files:files -- sleep 9000`);
  outside.crashing.add("/data/web");
  const { differences, others } = await stage(async () => {
    for (const line of ["service scale web 0", "volume rm files", "service scale web 1 -d"])
      await kim.run(line);
  });
  expect(differences).toContainEqual(expect.stringContaining("volume data/files.created:"));
  expect(others).toContainEqual(expect.stringContaining("Volume data/files removed"));
});

test("a stricter policy refuses the next launch", async (cluster) => {
  const { kim, stage } = await team(cluster, "rules");
  await kim.run("service run --name web --cpus 0.1 --priority 0 --image app --network host -- 'sleep 9000'");
  const { differences } = await stage(async () => {
    await cluster.admin.run("namespace update rules --allow registries=registry.example");
    await kim.request("DELETE", "/v2/apps/rules/web/tasks");
  });
  expect(differences).toEqual([expect.stringMatching(/^policy.registries.*\(policy changed by admin\)$/)]);
});

test("the secret of a job is removed", async (cluster) => {
  const { kim, lee, stage } = await team(cluster, "batch");
  await kim.run("secret set db-key", "hunter1");
  await kim.run(`job run --name web ${SIZE} --env-secret KEY=db-key -- '${NEEDS_KEY}'`);
  const { differences } = await stage(async () => {
    await kim.run("secret rm db-key");
    await lee.fails("job run --name web");
  });
  expect(differences).toEqual([
    expect.stringMatching(/^secret batch\/db-key: .* → missing \(removed by batch:kim\)$/),
  ]);
});

test("a service works on only one agent", async (cluster) => {
  const { kim, stage } = await team(cluster, "rack");
  await cluster.admin.run("agents deactivate a2");
  await kim.run(`service run --name web ${SIZE} -- 'test $HOST = a1 || exit 3; sleep 9000'`);
  const { all } = await stage(async () => {
    for (const line of ["agents reactivate a2", "agents deactivate a1"]) await cluster.admin.run(line);
    await kim.run("service restart web -d");
  });
  expect(all).toEqual(["agent: a1:1 → a2:1"]);
});
