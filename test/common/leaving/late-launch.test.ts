// The masters keep offering an agent until it unregisters, so a launch can reach it while it kills its tasks.
// Guards: nothing.

import { expect } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";

const test = clusterTests({ agents: [{}, {}] });

test("a job's launch that the leaving agent ignores is no second drain", async ({ admin, agents }) => {
  const leaving = assertDefined(agents[0], "the first agent exists");
  const other = assertDefined(agents[1], "the second agent exists");
  const runOf = async (job: string) => JSON.parse(await admin.get(`/v1/jobs/${job}/runs`))[0];
  await admin.run(`agents deactivate ${other.hostname}`);
  await admin.run(`job run slow -d -- 'trap "" TERM; sleep 9000'`);
  await admin.run("job run quick -d -- sleep 9000");
  for (const job of ["slow", "quick"])
    await until(async () => expect(await runOf(job)).toMatchObject({ status: "ACTIVE" }));
  await leaving.unregister();
  await until(async () => expect(await admin.run("agents list")).not.toContain(leaving.hostname));
  await admin.run(`agents reactivate ${other.hostname}`);
  await until(async () => expect(await runOf("quick")).toMatchObject({ status: "ACTIVE", drains: 1 }));
});
