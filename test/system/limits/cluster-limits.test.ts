// Checks docs/reference/limits.md on a running cluster: a request at a limit succeeds, and one above it is rejected with
// the limit's name. Also tests a very large reconciliation.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { checkLimits } from "../../../scripts/check-limits.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";

test("every limit that a client can reach matches the documentation", async () => {
  const findings = await checkLimits();
  expect(findings.filter(({ isEnforced: holds }) => !holds)).toEqual([]);
  expect(findings.length).toBeGreaterThan(15);
});

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 0 });
  await cluster.ready();
});
afterAll(() => cluster.destroy());

test("a RECONCILE of 50,000 tasks returns a status for each", async () => {
  const scheduler = new ManualScheduler(cluster, { name: "many" });
  await scheduler.start();
  const count = 50_000;
  await scheduler.framework.reconcile(Array.from({ length: count }, (_, i) => `t${i}`));
  await eventually(
    "all status updates",
    () => scheduler.statuses.size === count,
    undefined,
    () => `${scheduler.statuses.size}`,
  );
  expect(scheduler.errors).toEqual([]);
  await scheduler.stop();
});
