// A small version of the Omega experiment: a slow service scheduler starves the batch scheduler with Mesos' offers, but
// not with optimistic offers.
// Guards: nothing.
import { describe, expect, it } from "vitest";
import { type Outcome, runOmega } from "./experiment.ts";

function run(optimisticAfterMs: number | null, serviceDecisionMs: number): Promise<Outcome> {
  return runOmega({ seed: "1", serviceDecisionMs, optimisticAfterMs, attemptsMax: 500, lengthMs: 1_200_000 });
}

describe("a batch framework next to a service framework with a decision time of 100 s", async () => {
  const slow = {
    mesos: await run(null, 100_000),
    at: await run(0, 100_000),
    after: await run(5_000, 100_000),
  };

  it("abandons jobs under Mesos' offers, and none under optimistic ones", () => {
    expect(slow.mesos.batch.abandoned).toBeGreaterThan(0);
    expect(slow.at.batch.abandoned).toBe(0);
    expect(slow.after.batch.abandoned).toBe(0);
    expect(slow.at.batch.placed).toBeGreaterThan(0.99 * slow.at.batch.jobs);
  });

  it("waits at least ten times as long under Mesos' offers", () => {
    expect(slow.mesos.batch.meanWaitMs).toBeGreaterThan(10 * slow.at.batch.meanWaitMs);
    expect(slow.mesos.batch.meanWaitMs).toBeGreaterThan(10 * slow.after.batch.meanWaitMs);
  });

  it("makes the service framework lose some offers", () => {
    expect(slow.mesos.service.lostOffers).toBe(0);
    expect(slow.at.service.lostOffers).toBeGreaterThan(0);
  });

  it("is deterministic", async () => {
    expect(await run(0, 100_000)).toEqual(slow.at);
  });
});

describe("a batch framework next to a fast service framework", () => {
  it("waits equally long with either kind of offer", async () => {
    expect((await run(5_000, 100)).batch).toEqual((await run(null, 100)).batch);
  });
});
