// Until an upgrade is finalized, the CLI takes the steps of a drain itself.
// Guards: data.

import { expect, vi } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { DRAINS, drainOf, expectMoved, sides, startDatabase, startJob } from "./drains.ts";

vi.mock(import("../../../src/state/format.ts"), async (original) => ({
  ...(await original()),
  DRAIN_RUNS_SINCE: 1_000 as never,
}));

const { inProcessOnly: test } = clusterTests({ agents: [{}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  await startDatabase(cluster.admin);
});

test("the API refuses a drain that has steps, and the CLI runs it", async (cluster) => {
  const { admin } = cluster;
  const { here, other } = await startJob(cluster, "report", 20);
  expect((await admin.request("POST", DRAINS, { agent: here })).text).toContain("tepui upgrade finalize");
  expect((await admin.succeeds(`agents drain ${here} --wait 600`)).stderr).toMatch(
    new RegExp(`waiting up to 600 s.*stays deactivated.*moved shop/data to ${other}`, "s"),
  );
  await expectMoved(admin, here, other);
  expect(await admin.run("job show shop/report")).not.toContain("requeued");
});

test("a drain that fails reactivates its agent", async (cluster) => {
  const { admin } = cluster;
  const { here, other } = await startJob(cluster, "short", 20);
  const command = admin.start(`agents drain ${here} --wait 600`);
  await admin.shows("agents list", "deactivated");
  await admin.run(`agents deactivate ${other}`);
  expect(await command.ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("nothing was stopped"),
  });
  expect(await admin.run(`agents show ${here}`)).toMatch(/state: +active/);
});

test("the API drains an agent that needs no steps", async (cluster) => {
  const { other } = await sides(cluster);
  await cluster.admin.post(DRAINS, { agent: other });
  expect(await drainOf(cluster.admin, other)).toMatchObject({ step: "drained" });
});
