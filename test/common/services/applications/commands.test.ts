// `tepui apply` and `tepui app`, as a member of a namespace types them. Each test continues from the previous one.
// Guards: data.
import { expect } from "vitest";
import { clusterTests } from "../../cluster/tests.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";
import { runningVersions } from "../versions/observe.ts";
import { jobVersion } from "./client.ts";

const FILE = `
x-variables: { v: , cmd: sleep 9000, migration: "true" }
id: shop
apps:
  - { id: db, cmd: sleep 9000, cpus: 0.1, container: { docker: { image: db }, volumes: [{ name: data, containerPath: /data }] } }
  - id: web
    cmd: \${var.cmd}
    cpus: 0.1
    container: { docker: { image: web } }
    env: { V: "\${var.v}", KEY: { secret: key } }
    secrets: { key: { source: key } }
    labels: { TEPUI_RELEASE_COMMAND: "\${var.migration}" }
---
id: report
run: { cmd: report, docker: { image: web }, env: { V: "\${var.v}" } }`;

let kim: User;

const { inProcessOnly: test } = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
  await kim.run("secret set key", "one");
});

const apply = (flags: string) => kim.run(`apply - ${flags}`, FILE);
const failure = (flags: string) => kim.fails(`apply - ${flags}`, FILE);
const versions = async (group = "") =>
  [...(await runningVersions(kim, `${group}web`)), await jobVersion(kim, `${group}report`)].join(" ");

test("apply prints the release, and a dry run or a repetition records none", async () => {
  expect(await apply("--set v=1")).toBe(
    "services:\n  /shop/db is running\n  /shop/web is running\njobs:\n  /shop/report created\nrelease 1 of /shop has finished\n",
  );
  expect(await apply("--set v=1")).toBe("services:\n  no changes\njobs:\n  no changes\n");
  expect(await apply("--set v=2 --dry-run")).toContain("env.V: 1 → 2");
  expect(JSON.parse(await apply("--set v=2 --json")).release).toMatchObject({
    number: 2,
    status: "finished",
  });
  expect(await versions()).toBe("2 2");
});

test("the history's views lead from a part and from a release to the application", async () => {
  const view = async (path: string) => JSON.parse(await kim.get(`/tepui/v1/history/${path}`));
  for (const id of ["%2Fshop%2Fweb", "shop.report"])
    expect((await view(`definitions/${id}`)).application).toBe("/shop");
  expect((await view("timeline")).lines).toContainEqual(
    expect.objectContaining({
      action: "release 2 finished",
      subject: { type: "application", id: "/shop", name: "shop" },
    }),
  );
});

test("a release that fails exits with 1, and its parts return", async () => {
  for (const flags of [
    "--set migration=false",
    "--set cmd=false",
    "--set 'migration=sleep 900' --rollback-after 5s",
  ]) {
    expect(await failure(`--set v=3 ${flags}`)).toMatch(
      /release \d of \/shop (has failed and )?was rolled back/,
    );
    await until(async () => expect(await versions()).toBe("2 2"));
  }
  expect(await kim.run("app show shop")).toMatch(/^3 +failed .*release step.*\n2 \(current\) +finished/m);
});

test("an unchanged file takes a secret's current value, and a rollback names its target first", async () => {
  await kim.run("secret set key", "two");
  expect(await apply("--set v=2 --dry-run")).toContain("/shop/web will be updated");
  expect(await apply("--set v=2")).toContain("/shop/web is updated");
  expect(await kim.run("app rollback shop --dry-run")).toMatch(
    /^\/shop will return to release 2\n.*shop\/key/s,
  );
  expect(await kim.run("app rollback shop --to 1")).toMatch(
    /return to release 1\n.*release 7 of \/shop has finished/s,
  );
  expect(await versions()).toBe("1 1");
  expect(await kim.fails("app rollback shop --to 99")).toContain("99");
});

test("a rollback ends a release that has not finished", async () => {
  expect(await apply("-d --set v=4 --set 'migration=sleep 900'")).toContain(
    "will be updated after the services",
  );
  expect(await kim.run("app ls")).toMatch(/^\/shop +7 +running \(release 8\)/m);
  expect(await kim.run("app rollback shop")).toContain("release 8 of /shop was rolled back");
  expect(await versions()).toBe("1 1");
});

test("a repeated apply follows the release that is running, and prints its outcome", async () => {
  const flags = "--set v=1 --set 'migration=sleep 20'";
  await apply(`-d ${flags}`);
  expect(await apply(flags)).toBe("release 9 of /shop has finished\n");
});

test("a copy is released and removed without touching production", async ({ admin }) => {
  const outside = await admin.fails(
    "apply - --name pr-7 --set v=5",
    FILE.replace("id: report", "id: shop.report"),
  );
  expect(outside).toContain("the copy /pr-7 would be outside the namespace shop");
  expect(await apply("--name pr-7 --expire-after 1h --set v=5")).toMatch(
    /of \/shop\/pr-7 has finished; .* expires/,
  );
  expect(await failure("--expire-after 1h --set v=1")).toContain("only a new application can get one");
  expect((await kim.succeeds("apply - --prune --set v=1", FILE)).output).not.toContain("pr-7");
  expect([await versions(), await versions("pr-7/")]).toEqual(["1 1", "5 5"]);
  expect(await kim.run("app rm pr-7 --volumes --dry-run")).toContain("volume shop/pr-7_data will be deleted");
  expect(await kim.run("app rm pr-7 --volumes")).toBe(
    "/shop/pr-7 is removed\nvolume shop/pr-7_data is deleted\n",
  );
  expect(await kim.run("volume ls")).not.toContain("pr-7");
  expect(await versions()).toBe("1 1");
});

test("a copy takes no name that is in use, and no other apply takes a copy", async () => {
  const groupOf = (id: string) => ({ id, apps: [{ id: "web", cmd: "sleep 9000", cpus: 0.1, instances: 0 }] });
  await kim.run("apply -", groupOf("blog"));
  await kim.run("service apply -", { id: "wiki/other", cmd: "sleep 9000", instances: 0 });
  await kim.run("job apply -", { id: "shop.mail.other", run: { cmd: "true" } });
  expect(await kim.fails("app rollback blog --dry-run")).toContain("tepui app show /shop/blog");
  for (const [name, refusal] of [
    ["shop", "/shop is the original"],
    ["blog", "/shop/blog exists, and is not a copy of /shop"],
    ["wiki", "/shop/wiki has services or jobs already"],
    ["mail", "/shop/mail has services or jobs already"],
  ]) {
    expect(await failure(`--name ${name} --set v=6`)).toContain(refusal);
    expect(await failure(`--name ${name} --set v=6 --dry-run`)).toContain(refusal);
  }
  await apply("--name stage --set v=6");
  await apply("--name stage --set v=7");
  // A rollback and the rollout of a secret are releases too, and must leave it a copy.
  await kim.run("app rollback stage");
  await kim.run("secret set key --restart", "three");
  expect(await kim.fails("apply - --name stage", groupOf("blog"))).toContain("is a copy of /shop;");
  expect(await kim.fails("apply -", groupOf("stage"))).toContain("is a copy of /shop;");
  const nested = { id: "shop", groups: [groupOf("stage")] };
  expect(await kim.fails("apply -", nested)).toContain("belongs to the application /shop/stage");
  await apply("--name stage --set v=8");
  expect([await versions(), await versions("stage/")]).toEqual(["1 1", "8 8"]);
  await kim.run("app rm blog");
});

test("a new copy names a retained volume, and is refused on it if it expires", async () => {
  await kim.run("app rm stage");
  expect(await failure("--name stage --expire-after 1h --set v=9")).toContain(
    "tepui volume rm shop/stage_data",
  );
  const { stderr } = await kim.succeeds("apply - --name stage --set v=9", FILE);
  expect(stderr).toContain("shop/stage_data exists already");
  await kim.run("app rm stage --volumes");
  await apply("--name stage --expire-after 1h --set v=9");
  await apply("--name stage --expire-after 1h --set v=10");
  await kim.run("app rm stage --volumes");
});

test("a new copy that expires is refused on a retained persistent volume", async () => {
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  const file = {
    id: "shop",
    apps: [{ id: "queue", cmd: "sleep 9000", cpus: 0.1, container: { type: "MESOS", volumes } }],
  };
  await kim.run("apply - --name kept", file);
  await kim.run("app rm kept");
  expect(await kim.fails("apply - --name kept --expire-after 1h", file)).toContain(
    "tepui service volumes --rm /shop/kept",
  );
  await kim.run("service volumes --rm /shop/kept --yes");
  await kim.run("apply - --name kept --expire-after 1h", file);
  await kim.run("app rm kept --volumes");
});

test("the timeline keeps the removals of applications with one name apart", async () => {
  const { lines } = JSON.parse(await kim.get("/tepui/v1/history/timeline?search=/shop/stage"));
  expect(lines.filter(({ action }: { action: string }) => action === "removal started")).toHaveLength(3);
});

test("a console names the volumes that it lacks, and a mistyped service", async () => {
  expect((await kim.attempt("app run db -- true")).stderr).toContain("does not mount shop/data");
  expect(await kim.fails("app run wbe -- true")).toContain("did you mean");
});

test("a removal keeps the volumes unless it names them", async () => {
  expect((await kim.succeeds("app rm shop")).stderr).toContain("retained named volume shop/data");
  expect(await kim.run("app ls")).toContain("no applications");
  expect(await kim.run("volume ls")).toContain("data");
});
