// The services and jobs of a release change together and return together, and a removal leaves nothing.
// Guards: data and access.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { EXPIRY_SECONDS_MAX, RELEASES_MAX } from "../../../../src/frameworks/services/core/limits.ts";
import { clusterTests } from "../../cluster/tests.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";
import { appOf, commandOf, runningVersions, taskIdsOf } from "../versions/observe.ts";
import { jobOf, jobVersion, outcomeOf, releasesOf, requestOf, send, storedKeys } from "./client.ts";

let kim: User;

const { inProcessOnly: test } = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
  await kim.run("secret set password", "first");
});

const migration = (command: string) => ({ labels: { TEPUI_RELEASE_COMMAND: command } });
const secretOf = (version: string) => ({
  env: { V: version, PASSWORD: { secret: "password" } },
  secrets: { password: { source: "shop/password" } },
});
const volume = (name: string) => ({ volumes: [{ name, containerPath: "data", mode: "RW" }] });
const fileOf = (group: string, version: string, web: object = {}, others: object = {}) =>
  requestOf(
    [
      appOf(`${group}/worker`, version),
      appOf(`${group}/web`, version, { dependencies: [`/shop/${group}/worker`], ...web }),
    ],
    [jobOf(`${group}/report`, version)],
    others,
  );
const start = (body: object, query = "") => send(kim, "POST", `/v2/releases?${query}`, body);
const release = async (body: object, query = "") => outcomeOf(kim, await start(body, query));
const rollBack = (group: string, query = "") =>
  send(kim, "POST", `/v2/applications/shop/${group}/rollback?${query}`);
const refusal = async (method: string, path: string, body?: object, user = kim) => {
  const { status, text } = await user.request(method, path, body);
  return `${status} ${text}`;
};

async function versionsOf(group: string): Promise<string> {
  const services = [
    await runningVersions(kim, `${group}/web`),
    await runningVersions(kim, `${group}/worker`),
  ];
  return [...services.flat(), await jobVersion(kim, `${group}/report`)].join(" ");
}

async function remove(group: string, query = ""): Promise<void> {
  await send(kim, "DELETE", `/v2/applications/shop/${group}?${query}`);
  await until(async () => expect(await refusal("GET", `/v2/applications/shop/${group}`)).toMatch(/^404/));
}

test("a release changes its job only after its migration, also across a failover", async (cluster) => {
  expect(await release(fileOf("a", "v1"))).toMatchObject({
    application: "/shop/a",
    number: 1,
    status: "finished",
    createdBy: "shop:kim",
  });
  const started = await start(fileOf("a", "v2", migration("sleep 20")));
  await sleep(10_000);
  expect(await jobVersion(kim, "a/report")).toBe("v1");
  await cluster.restart([...cluster.masters, ...cluster.services]);
  expect(await outcomeOf(kim, started)).toMatchObject({ number: 2, status: "finished" });
  expect(await versionsOf("a")).toBe("v2 v2 v2");
  expect(await start(fileOf("a", "v2", migration("sleep 20")))).toMatchObject({
    release: { number: 2 },
    changes: [],
  });
});

test("a failed migration, and a service that keeps exiting, return the parts that had finished", async () => {
  const web = await taskIdsOf(kim, "a/web");
  expect(await release(fileOf("a", "v3", migration("exit 1")))).toMatchObject({
    status: "failed",
    reason: expect.stringContaining("/shop/a/web: the release step failed"),
  });
  expect(await versionsOf("a")).toBe("v2 v2 v2");
  expect(await taskIdsOf(kim, "a/web")).toEqual(web);
  expect(await kim.run("why shop.a.report")).toContain("release 3 of /shop/a failed");
  expect(await kim.run("events")).toMatch(/shop.a release 3 started by shop:kim.*shop.a release 3 failed/s);
  expect(await release(fileOf("a", "v4", { cmd: "exit 1" }))).toMatchObject({ status: "rolled-back" });
  expect(await versionsOf("a")).toBe("v2 v2 v2");
  expect(await taskIdsOf(kim, "a/web")).toEqual(web);
});

test("a rollback says what it changes, keeps the counts, and does not return to what it has left", async () => {
  const next = fileOf("a", "v5");
  await release({ ...next, jobs: [jobOf("a/report", "v5"), jobOf("a/added", "v5")] });
  await kim.run("service scale a/web 2");
  const preview = await rollBack("a", "dryRun=true");
  expect(preview.restores).toBe(2);
  expect(preview.changes.map(({ id, kind }) => `${id} ${kind}`)).toEqual([
    "/shop/a/worker changed",
    "/shop/a/web changed",
    "shop.a.report changed",
    "shop.a.added deleted",
  ]);
  expect(preview.changes[2]?.fields).toEqual([{ field: "run.env.V", before: "v5", after: "v2" }]);
  expect(await versionsOf("a")).toBe("v5 v5 v5 v5");
  expect(await outcomeOf(kim, await rollBack("a"))).toMatchObject({ kind: "rollback", status: "finished" });
  expect(await versionsOf("a")).toBe("v2 v2 v2 v2");
  expect(await jobVersion(kim, "a/added")).toBeUndefined();
  await outcomeOf(kim, await rollBack("a"));
  expect(await versionsOf("a")).toBe("v1 v1 v1 v1");
  expect(await refusal("POST", "/v2/applications/shop/a/rollback")).toContain("no earlier release");
  expect(await refusal("POST", "/v2/applications/shop/a/rollback?to=3")).toContain("never finished");
});

test("a rollback ends a release that hangs", async () => {
  const started = await start(fileOf("a", "v6", { cmd: commandOf("broken") }));
  await until(async () => expect(await runningVersions(kim, "a/worker")).toEqual(["v6"]));
  expect((await rollBack("a")).release).toMatchObject({ number: started.release?.number });
  expect(await outcomeOf(kim, started)).toMatchObject({
    status: "rolled-back",
    reason: "shop:kim requested that",
  });
  expect(await versionsOf("a")).toBe("v1 v1 v1 v1");
});

test("the whole is checked first, as the user who asked", async (cluster) => {
  const invalid = (job: object) => refusal("POST", "/v2/releases", { ...fileOf("a", "v7"), jobs: [job] });
  expect(await invalid(jobOf("a/report", "v7", { cpus: -1 }))).toMatch(/^422.*shop.a.report/);
  expect(await invalid({ ...jobOf("a/report", "v7"), id: "bank.report" })).toMatch(/^403/);
  const secrets = { password: { source: "bank/password" } };
  expect(await invalid(jobOf("a/report", "v7", { ...secretOf("v7"), secrets }))).toMatch(/^403/);
  const orphan = { ...jobOf("a/report", "v7"), schedules: [], dependencies: [{ id: "shop.missing" }] };
  expect(await invalid(orphan)).toContain("job not found: shop.missing");
  expect(await refusal("POST", "/v2/releases", fileOf("a", "v7", { cpus: "x" }))).toContain("/shop/a/web");
  await cluster.createNamespace("bank");
  const lee = await cluster.member("lee", "bank");
  expect(JSON.parse(await lee.get("/v2/applications"))).toEqual({ applications: [] });
  for (const user of [lee, await cluster.member("vera", "shop", "viewer")]) {
    expect(await refusal("POST", "/v2/applications/shop/a/rollback?to=2", undefined, user)).toMatch(
      /^40[34]/,
    );
    expect(await refusal("DELETE", "/v2/applications/shop/a", undefined, user)).toMatch(/^40[34]/);
  }
  expect(await versionsOf("a")).toBe("v1 v1 v1 v1");
  await remove("a");
});

test("an unchanged file releases a new secret, and a rollback restores the old one", async () => {
  const file = requestOf([appOf("s/web", "v1", secretOf("v1"))], [jobOf("s/report", "v1", secretOf("v1"))]);
  const outputs = async () => [
    (await kim.run("service logs s/web")).trim(),
    (await kim.run("job start shop.s.report")).match(/v1 \w+/)?.[0],
  ];
  await release(file);
  await kim.run("secret set password", "second");
  expect(await release(file)).toMatchObject({ number: 2, status: "finished" });
  expect(await outputs()).toEqual(["v1 second", "v1 second"]);
  await outcomeOf(kim, await rollBack("s"));
  expect(await outputs()).toEqual(["v1 first", "v1 first"]);
  await remove("s");
});

test("no rollback chooses a version that passed its check and then kept crashing", async () => {
  const crashing = { cmd: "touch ready; sleep 8; exit 1" };
  for (const [group, undo] of [
    ["c", () => rollBack("c").then((started) => outcomeOf(kim, started))],
    ["d", () => kim.run("service rollback d/web")],
  ] as const) {
    await release(fileOf(group, "good"));
    expect(await release(fileOf(group, "crashing", crashing))).toMatchObject({ status: "finished" });
    await sleep(30_000);
    await release(fileOf(group, "wrong"));
    await undo();
    expect(await runningVersions(kim, `${group}/web`)).toEqual(["good"]);
    await remove(group);
  }
});

test("the first release records what ran before it", async () => {
  await kim.run("service apply -", [appOf("e/web", "old"), appOf("e/worker", "old")]);
  await kim.run("job apply -", jobOf("e/report", "old"));
  await release(fileOf("e", "new"));
  await outcomeOf(kim, await rollBack("e"));
  expect(await versionsOf("e")).toBe("old old old");
  for (let count = 0; count < RELEASES_MAX; count++)
    await release(requestOf([], [jobOf("e/report", `v${count}`)]));
  expect(await releasesOf(kim, "/shop/e")).toHaveLength(RELEASES_MAX);
  await remove("e");
});

test("neither an existing service nor an existing application can get an expiry", async () => {
  const options = { application: "/shop/lasting", expiresAfterSeconds: 60 };
  const expiring = (name: string) =>
    refusal("POST", "/v2/releases", requestOf([appOf(`lasting/${name}`, "v1")], [], options));
  await kim.run("service apply -", [appOf("lasting/db", "v1")]);
  expect(await expiring("db")).toMatch(/^409 .*exists already, so it cannot join/);
  await release(requestOf([appOf("lasting/db", "v2")], [], { application: options.application }));
  expect(await expiring("web")).toMatch(/^409 .*exists without an expiry/);
  await remove("lasting");
});

test("a preview expires with its own volumes, and leaves nothing in any store", async (cluster) => {
  const keys = () => storedKeys(cluster.admin);
  await kim.run("volume create older");
  await release(requestOf([appOf("db", "v1", { container: { type: "MESOS", ...volume("live") } })]));
  const mounts = [...volume("own").volumes, { name: "older", containerPath: "old", mode: "RW" }];
  const options = { application: "/shop/pr-7", expiresAfterSeconds: 60 };
  const preview = fileOf("pr-7", "v1", { container: { type: "MESOS", volumes: mounts } }, options);
  const stealing = requestOf([appOf("db", "v2")], [], options);
  expect(await refusal("POST", "/v2/releases?dropVolumes=true", stealing)).toContain("belongs to");
  const endless = { ...preview, expiresAfterSeconds: EXPIRY_SECONDS_MAX + 1 };
  expect(await refusal("POST", "/v2/releases", endless)).toMatch(/^422 .*EXPIRY_SECONDS_MAX/);
  await release(preview);
  await kim.run("job start shop.pr-7.report");
  await sleep(40_000);
  await release(preview);
  await cluster.restart(cluster.services);
  await sleep(30_000);
  expect(await keys()).toContain("pr-7");
  await until(async () => expect(await keys()).not.toContain("pr-7"), 60_000);
  expect((await kim.run("volume ls")).match(/live|older|own/g)).toEqual(["older", "live"]);
});

test("a removal deletes volumes only on request, and never one that another service mounts", async () => {
  const job = jobOf("f/report", "v1", volume("live"));
  const file = requestOf(
    [appOf("f/db", "v1", { container: { type: "MESOS", ...volume("kept") } })],
    [{ ...job, schedules: [] }],
  );
  await release(file);
  await remove("f");
  expect(await kim.run("volume ls")).toContain("kept");
  await release(file);
  const preview = await send(kim, "DELETE", "/v2/applications/shop/f?volumes=true&dryRun=true");
  expect(preview.volumes).toEqual(["shop/kept"]);
  await remove("f", "volumes=true");
  expect((await kim.run("volume ls")).match(/live|kept/g)).toEqual(["live"]);
});

test("a prune and a removal leave a copy inside the group alone, and a rollback restores what was pruned", async () => {
  const groupOf = (...names: string[]) => {
    const body = { id: "/shop/g", apps: names.map((name) => appOf(`g/${name}`, "v1")), groups: [] };
    return { services: [{ kind: "group", body }] };
  };
  await release(groupOf("web", "worker"));
  await release(fileOf("g/copy", "copy"));
  const pruning = await start(groupOf("web"), "prune=true");
  expect(pruning.changes).toMatchObject([{ id: "/shop/g/worker", kind: "deleted" }]);
  await outcomeOf(kim, pruning);
  await outcomeOf(kim, await rollBack("g"));
  expect(await runningVersions(kim, "g/worker")).toEqual(["v1"]);
  await remove("g");
  expect(await versionsOf("g/copy")).toBe("copy copy copy");
});

test("while a service is quarantined, no application is removed or expires, and its volume stays", async (cluster) => {
  const mounting = (name: string) => appOf(name, "v1", { container: { type: "MESOS", ...volume("lent") } });
  const options = { application: "/shop/pr-8", expiresAfterSeconds: 60 };
  await release(requestOf([mounting("pr-8/db")], [], options));
  await kim.run("service scale pr-8/db 0");
  await kim.run("service apply -", [{ ...mounting("borrower"), instances: 0 }]);
  const [key] = /spec\/\/shop\/borrower@\S+/.exec(await storedKeys(cluster.admin)) ?? [];
  const record = await cluster.admin.run(`store get marathon ${key} --owner services`);
  const put = (text: string) => cluster.admin.run(`store put marathon ${key} --owner services`, text);
  await put(JSON.stringify({ recordVersion: 9 }));
  await cluster.restart(cluster.services);
  await until(async () => expect(await refusal("GET", "/v2/apps/shop/borrower")).toContain("quarantined"));

  const removal = await refusal("DELETE", "/v2/applications/shop/pr-8?volumes=true");
  expect(removal).toContain("No application can be removed while a service is quarantined");
  await sleep(90_000);
  expect(await releasesOf(kim, "/shop/pr-8")).toMatchObject([{ status: "finished" }]);

  await put(record);
  await until(async () => expect(await storedKeys(cluster.admin)).not.toContain("pr-8"), 120_000);
  expect(await kim.run("volume ls")).toContain("lent");
});
