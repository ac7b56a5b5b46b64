// Members' batch work gets its namespace's time limits, which fair share respects.
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import type { User } from "../cluster/user.ts";

let shop: User;

const test = clusterTests({ agents: [{ cpus: 2, mem: 2_048 }] }, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100 --max-time-limit 3d");
  await cluster.admin.run("namespace update shop --default-time-limit 1s");
  shop = await cluster.member("kim", "shop");
});

test("work without a time limit gets the default", async () => {
  expect(await shop.run("namespace show")).toContain("default 1s, maximum 72h");
  for (const line of ["run -- sleep 600", "job run endless -- sleep 600"])
    expect(await shop.fails(line)).toContain("exceeded its time limit");
  expect(await shop.run("run --time-limit 1m -- 'echo started; sleep 2'")).toBe("started\n");
});

for (const line of ["run --time-limit 4d -- true", "job run long --time-limit 4d -- true"])
  test(`tepui ${line} is refused`, async () => {
    const { code, stderr } = await shop.attempt(line);
    expect(stderr).toContain("Namespace 'shop' allows a time limit of at most 72h");
    expect(code).not.toBe(0);
  });

test("fair share spares tasks within their time limit, and a guarantee does not", async (cluster) => {
  await cluster.createNamespace("bank", "--max share=100");
  const bank = await cluster.member("lee", "bank");
  await shop.run("job run train -d --cpus 1 --instances 2 --time-limit 60h -- 'echo up; exec sleep 900'");
  await shop.shows("job logs train", "up");
  await bank.run("job run daily -d --cpus 1 -- true");
  await bank.shows("why daily", "protected by their time limit");
  await cluster.admin.run("quota set bank --guarantee cpus:1");
  await bank.shows("job runs daily", "succeeded");
});
