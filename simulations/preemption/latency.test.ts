// The documented bound on the time that a guaranteed task waits in a full cluster.
import { expect, test } from "vitest";
import { timeToRunning } from "./latency.ts";

test.each([1, 5])(
  "a guaranteed task runs within the victims' grace period of %i s plus 2 s",
  async (grace) => {
    const elapsedMs = await timeToRunning(grace, grace);
    expect(elapsedMs).toBeGreaterThan(grace * 1_000);
    expect(elapsedMs).toBeLessThanOrEqual(grace * 1_000 + 2_000);
  },
);
