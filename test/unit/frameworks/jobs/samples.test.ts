// A role asks for a sample of offers only if that cannot let a run pass an earlier one.
// Guards: nothing.
import { expect, test } from "vitest";
import type { JobsState } from "../../../../src/frameworks/jobs/core/model.ts";
import { sampleFor } from "../../../../src/frameworks/jobs/core/queue/sample.ts";
import { JobsWorld, job } from "./world.ts";

test.each([
  [[], undefined],
  [[1, 1], 2],
  [[1, 2], undefined],
])("the sample for waiting runs with the CPUs %j describes %s runs", async (sizes, count) => {
  const world = new JobsWorld({ agents: 0 });
  for (const [at, cpus] of sizes.entries()) {
    void world.jobs?.define(job(`job${at}`, { run: { cpus } }), "create");
    void world.jobs?.start(`job${at}`);
  }
  await world.advance(1);
  expect(sampleFor(world.jobs?.state() as JobsState, "*")?.demands?.length).toBe(count);
});
