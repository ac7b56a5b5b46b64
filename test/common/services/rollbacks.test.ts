// Rollbacks and canaries keep apart what runs, how many instances run, and how a version is rolled out.
// Guards: data and access.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { appOf, podOf, routesOf, runningVersions, taskIdsOf } from "./versions/observe.ts";

let kim: User;

const test = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
  await kim.run("secret set password", "first");
});

const CANARY = { TEPUI_CANARY: "1" };
const apply = (definitions: object, flags = "") => kim.run(`service apply - ${flags}`, definitions);
const running = async (name: string) => (await runningVersions(kim, name)).join(" ");

for (const [kind, define] of Object.entries({ app: appOf, pod: podOf })) {
  test(`a rollback of a scaled ${kind} keeps its count, and does not return to the bad version`, async () => {
    for (const version of ["first", "good", "bad"]) {
      await apply(define(kind, version));
      // Without a health check, a version counts as healthy after two seconds.
      await sleep(3_000);
    }
    await kim.run(`service scale ${kind} 3`);
    expect(await kim.run(`service rollback ${kind}`)).toMatch(/^\S+ is rolled back to \S+Z\n$/);
    expect(await running(kind)).toBe("good good good");
    await kim.run(`service rollback ${kind}`);
    expect(await kim.fails(`service rollback ${kind}`)).toContain("has no older version");
    expect(await running(kind)).toBe("first first first");
  });

  test(`a rollback of a new ${kind} does not start a deleted one that had its name`, async () => {
    const name = `reused-${kind}`;
    for (const version of ["old", "older"]) await apply(define(name, version));
    await kim.run(`service rm ${name}`);
    await apply(define(name, "new"));
    expect(await kim.fails(`service rollback ${name}`)).toContain("has no older version");
    await apply(define(name, "newer"));
    await kim.run(`service rollback ${name}`);
    expect(await running(name)).toBe("new");
    await kim.run(`service rm ${name}`);
  });

  test(`the fix of a rejected canary ${kind} is a canary too`, async () => {
    await apply(define(kind, "wrong", { labels: CANARY }));
    await kim.run(`service rollback ${kind}`);
    const { app, labels = app.labels } = JSON.parse(await kim.get(`/v2/${kind}s/shop/${kind}`));
    await apply(define(kind, "fix", { labels }));
    expect(await running(kind)).toBe("first first first fix");
    await kim.run(`service rm ${kind}`);
  });
}

test("a rollback skips restarts, and --to reaches a version that a rollback has left", async () => {
  for (const version of ["good", "bad"]) await apply(appOf("site", version));
  const { version } = JSON.parse(await kim.get("/v2/apps/shop/site")).app;
  await kim.run("service restart site");
  await kim.run("service rollback site");
  expect(await running("site")).toBe("good");
  await kim.run(`service rollback site --to ${version}`);
  expect(await running("site")).toBe("bad");
});

test("only those who may change a service roll it back", async (cluster) => {
  await cluster.createNamespace("bank");
  for (const user of [await cluster.member("lee", "bank"), await cluster.member("vera", "shop", "viewer")])
    expect([403, 404]).toContain((await user.request("POST", "/v2/rollbacks/shop/site")).status);
  expect(await running("site")).toBe("bad");
});

test("a rollback adds no writers to a volume, and names the count", async () => {
  await kim.run("service run --name db --cpus 0.1 --mem 32 -v data:data -- sleep 9000");
  await kim.run("service update db --volume-rm data");
  await kim.run("service scale db 3");
  expect(await kim.run("service rollback db")).toContain("with 1 instance");
});

test("a command on one service of a paused deployment changes only that service and those that wait for it", async () => {
  const front = (version: string) => appOf("front", version, { dependencies: ["/shop/web"] });
  await apply([appOf("web", "old"), appOf("api", "old"), front("old")]);
  await apply([
    appOf("web", "new", { labels: CANARY }),
    appOf("api", "new"),
    appOf("added", "new"),
    front("new"),
  ]);
  expect(await kim.run("service scale api 2")).toBe("/shop/api is scaled to 2 instances\n");
  await kim.run("service scale front 2");
  await until(async () => expect(await running("front")).toBe("old old"));
  expect(await kim.run("service rollback web")).toMatch(
    /^.shop.web is rolled back.+\n.shop.front is rolled back.+\n$/,
  );
  expect(await Promise.all(["web", "api", "added", "front"].map(running))).toEqual([
    "old",
    "new new",
    "new",
    "old old",
  ]);
  expect(await kim.run("events")).not.toContain("canaries promoted");
});

test("--deployment rolls back all its services, and names them", async () => {
  expect(await kim.fails("service rollback web --deployment")).toContain("no deployment in progress");
  await apply([appOf("web", "next", { labels: CANARY }), appOf("api", "next"), appOf("extra", "next")]);
  expect(await kim.run("service rollback web --deployment")).toMatch(
    /web is rolled back.+\n.+api is rolled back.+\n.+extra is deleted/,
  );
  expect(await running("api")).toBe("new new");
});

test("a forced update that times out does not roll back another service's stalled update", async () => {
  await apply([appOf("added", "broken1"), appOf("api", "broken1")], "-d");
  await kim.fails("service update api --force -e V=broken2 --rollback-after 10s");
  expect(JSON.parse(await kim.get("/v2/deployments"))).toMatchObject([{ affectedApps: ["/shop/added"] }]);
  await kim.run("service rm added api");
});

test("routes and the ingress follow the stable version until a new one is promoted and serves", async () => {
  const labels = { TEPUI_INGRESS: "true" };
  await apply(appOf("shop", "good", { labels }));
  for (const [version, flags] of [
    ["broken", {}],
    ["broken", CANARY],
    ["typo", CANARY],
  ] as const) {
    await apply(appOf("shop", version, { labels: flags }), "-d --force");
    await sleep(10_000);
    await kim.run("service scale shop 2 --force -d");
    expect(await routesOf(kim, "shop")).toEqual(["good"]);
    expect(JSON.parse(await kim.get("/v2/apps?label=TEPUI_INGRESS==true&routed=true")).apps).toHaveLength(1);
  }
  await kim.run("service promote shop");
  expect(await routesOf(kim, "shop")).toEqual(["typo"]);
});

test("a forced restart gives both versions the new secret, and stays paused", async () => {
  const withSecret = (version: string) =>
    appOf("vault", version, {
      instances: 2,
      env: { V: version, PASSWORD: { secret: "password" } },
      secrets: { password: { source: "shop/password" } },
      labels: CANARY,
    });
  for (const version of ["old", "new"]) await apply(withSecret(version));
  await kim.run("secret set password", "second");
  expect(await kim.run("service restart vault --force")).toMatch(
    /is restarted\n.+is paused.+beside 2 stable/,
  );
  const lines = (await kim.run("service logs vault")).trim().split("\n");
  expect(lines.sort()).toEqual(["new second", "old second", "old second"]);
});

test("only a promotion promotes canaries", async () => {
  expect(await kim.fails("service update vault --canary 0 --force")).toContain("would promote them");
  for (const count of [0, 2]) await kim.run(`service scale vault ${count}`);
  await until(async () => expect(await running("vault")).toBe("new old old"));
  const [{ id }] = JSON.parse(await kim.get("/v2/deployments"));
  await kim.request("DELETE", `/v2/deployments/${id}?force=true`);
  await until(async () => expect(await running("vault")).toBe("old old"));
});

test("a change of the rollout's labels replaces no instance", async () => {
  const before = await taskIdsOf(kim, "vault");
  await kim.run("service update vault --canary 0 --label TEPUI_ROLLBACK_AFTER_SECONDS=5m");
  expect(await taskIdsOf(kim, "vault")).toEqual(before);
  expect(await kim.run("service update vault -e V=last")).toBe("/shop/vault is updated\n");
});
