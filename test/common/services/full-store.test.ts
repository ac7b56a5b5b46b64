// The history of services gives way when their namespace reaches its limit in the store.

import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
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

test("live services still fill the store, and deleting one makes room, as the refusal says", async () => {
  let count = 0;
  while (count < 15 && (await kim.attempt("service apply -", large(`live-${count}`, 0, 0))).code === 0)
    count++;
  expect(await kim.fails("service scale web 2")).toContain("Delete unused services");
  await kim.run("service rm live-0");
  await kim.run("service scale web 2");
});
