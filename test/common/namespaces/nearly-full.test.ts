// A limit has a metric and a warning before it refuses anything, and other teams see neither.

import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const test = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max store=1");
  await cluster.createNamespace("lab");
});

const isWarned = async (user: User) =>
  /Namespace shop uses 9\d% of its limit store/.test(await user.get("/tepui/v1/history/problems"));

test("a nearly full store warns until the team follows the advice", async (cluster) => {
  const [kim, lee] = [await cluster.member("kim", "shop"), await cluster.member("lee", "lab")];
  const env = { TEXT: "x".repeat(88_000) };
  for (let n = 0; n < 11; n++)
    await kim.run("service apply -", { id: `s${n}`, cmd: "sleep 600", instances: 0, env });
  await until(async () => expect(await isWarned(kim)).toBe(true));
  expect([await isWarned(cluster.admin), await isWarned(lee)]).toEqual([true, false]);
  expect(await kim.get("/metrics")).toMatch(/^tepui_limit_used_ratio\{limit="store",role="shop"\} 0\.9/m);
  expect(await cluster.admin.get("/metrics")).toContain("tepui_store_keys{");
  expect(await lee.get("/metrics")).not.toMatch(/shop|tepui_store_keys\{/);
  await kim.run("service rm s0");
  await until(async () => expect(await isWarned(kim)).toBe(false));
});
