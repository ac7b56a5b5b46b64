// A later sync does not repair a failed one (fsyncgate): data read back from the page cache must be rewritten before
// anything is appended.
import { expect, test } from "vitest";
import { openCheckpoints, packRecord } from "../../../../src/agents/checkpoints/checkpoints.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { SimDisk } from "../../../../src/testkit/virtual/sim-disk.ts";
import { VirtualClock } from "../../log/virtual-clock.ts";

test.each([1, 2, 3, 4, 5])("does not leave a hole for a batch whose sync failed (%i)", async (seed) => {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: seededRandom(seed), clock });
  const before = await clock.until(openCheckpoints(disk.mount()));
  await clock.until(before.commit([["a", packRecord(1)]]));
  disk.failNext("sync");
  await expect(clock.until(before.commit([["b", packRecord(2)]]))).rejects.toThrow("EIO");
  disk.kill();

  const after = await clock.until(openCheckpoints(disk.mount()));
  const recovered = Object.fromEntries(after.recovered);
  await clock.until(after.commit([["c", packRecord(3)]]));
  disk.crash();

  const last = await clock.until(openCheckpoints(disk.mount()));
  expect(Object.fromEntries(last.recovered)).toEqual({ ...recovered, c: 3 });
});
