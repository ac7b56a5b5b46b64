// The history of services gives way when their namespace reaches its limit in the store.
// Guards: data.

import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { sleeper } from "./running.ts";

let kim: User;

const test = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max store=1");
  kim = await cluster.member("kim", "shop");
});

/** Twelve of these fill the store. */
const large = (name: string, release: number, instances = 1) =>
  sleeper(name, 0.1, { instances, env: { RELEASE: `${release}`, TEXT: "x".repeat(90_000) } });

test("updates and deleted services are not refused, and the rollback target and other teams' history stay", async ({
  admin,
}) => {
  for (let release = 0; release < 4; release++)
    await admin.run("service apply -", { ...large("", release), id: "/other" });
  for (let release = 0; release < 15; release++) await kim.run("service apply -", large("web", release));
  for (let number = 0; number < 15; number++) {
    await kim.run("service apply -", large(`preview-${number}`, 0));
    await kim.run(`service rm preview-${number}`);
  }
  await kim.run("service rollback web");
  expect(JSON.parse(await kim.get("/v2/apps/shop/web")).app.env.RELEASE).toBe("13");
  expect(JSON.parse(await admin.get("/v2/apps/other/versions")).versions).toHaveLength(4);
});

test("a removed version says so, and a group's rollback to its time deletes nothing", async () => {
  await kim.run("service apply -", large("api", 0));
  await kim.run("service apply -", sleeper("small", 0.1));
  const versionOf = async (name: string) => JSON.parse(await kim.get(`/v2/apps/shop/${name}`)).app.version;
  const [first, version] = [await versionOf("api"), await versionOf("small")];
  for (let release = 1; release < 15; release++) await kim.run("service apply -", large("api", release));
  expect(await kim.fails(`service rollback api --to ${first}`)).toContain("was removed from the history");
  await expect(kim.get(`/v2/apps/shop/api/versions/${first}`)).rejects.toThrow("was removed");
  expect((await kim.request("PUT", "/v2/groups/shop", { version })).status).toBe(422);
  await kim.run("service rm api");
});

test("the services' history gives way to jobs and to secrets", async (cluster) => {
  const text = "x".repeat(90_000);
  const additions = {
    jobs: (lee: User, name: string) =>
      lee.run("job apply -", { id: name, run: { cmd: "true", env: { text } } }),
    secrets: (lee: User, name: string) => lee.run(`secret set ${name}`, text.slice(0, 30_000)),
  };
  for (const [team, add] of Object.entries(additions)) {
    await cluster.createNamespace(`with-${team}`, "--max store=1");
    const lee = await cluster.member("lee", `with-${team}`);
    const versions = async () =>
      JSON.parse(await lee.get(`/v2/apps/with-${team}/web/versions`)).versions.length;
    for (let release = 0; release < 8; release++)
      await lee.run("service apply -", { ...large("", release), id: "web" });
    expect(await versions()).toBe(8);
    for (let number = 0; number < 6; number++) await add(lee, `n${number}`);
    await until(async () => expect(await versions()).toBeLessThan(8));
  }
});

test("live services still fill the store, and deleting one makes room, as the refusal says", async () => {
  await kim.run("service apply -", large("web", 15));
  let count = 0;
  while (count < 15 && (await kim.attempt("service apply -", large(`live-${count}`, 0, 0))).code === 0)
    count++;
  expect(await kim.fails("service scale web 2")).toContain("Delete unused services");
  await kim.run("service rollback web");
  expect(JSON.parse(await kim.get("/v2/apps/shop/web")).app.env.RELEASE).toBe("13");
  expect(await kim.fails("service rollback web --to 2020-01-01T00:00:00.000Z")).toContain("in version 2020");
  await kim.run("service rm live-0");
  await kim.run("service scale web 2");
});
