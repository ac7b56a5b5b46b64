// Machines that were drained and then deleted are no sign of a network failure.
// Guards: nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { MASTER_DEFAULTS } from "../../../src/host/config/defaults.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import { runningTasks, sleeper } from "../services/running.ts";

const { inProcessOnly: test } = clusterTests(
  { masters: 3, agents: Array.from({ length: 10 }, () => ({})) },
  (cluster) => cluster.createNamespace("shop", "--max share=100"),
);

test("seven of ten change no leader, and the next failure is repaired as quickly as usual", async ({
  admin,
  agents,
}) => {
  const deleted = agents.slice(3);
  for (const { hostname } of deleted) await admin.run(`agents drain ${hostname} --wait 60`);
  await admin.run("service apply -", sleeper("web", 1));
  for (const agent of deleted) await agent.losePower();
  await sleep(90_000);
  const [{ host } = { host: "" }] = await runningTasks(admin, "web");
  const lostAt = performance.now();
  await agents.find(({ hostname }) => hostname === host)?.losePower();
  await until(
    async () =>
      expect(await runningTasks(admin, "web")).toMatchObject([
        { host: expect.not.stringMatching(`^${host}$`) },
      ]),
    120_000,
  );
  expect((performance.now() - lostAt) / 1_000).toBeLessThan(MASTER_DEFAULTS.agentReconnectTimeout + 30);
  expect((await admin.run("events")).match(/elected leader/g)).toHaveLength(1);
});
