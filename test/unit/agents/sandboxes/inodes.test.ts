// A shortage of inodes counts as disk pressure, although the disk has free space.
import { expect, test, vi } from "vitest";
import { LaunchHealth } from "../../../../src/agents/launch-health.ts";
import { evictOnInodePressure } from "../../../../src/agents/sandboxes/inode-eviction.ts";
import { diskPressureOf } from "../../../../src/contract/metrics/disk-pressure.ts";
import { checkFreeSpace } from "../../../../src/host/doctor/disk.ts";
import { bareCore } from "../rig/bare-core.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const withInodes = (free: number, total = 1_000) => ({
  sizeBytes: 1e11,
  freeBytes: 1e11,
  inodes: { total, free },
});

test.each([
  [100, 1_000, "none"],
  [99, 1_000, "low"],
  [20, 1_000, "low"],
  [19, 1_000, "full"],
  [1_000_000, 1e9, "none"],
  [10_000, 1e9, "low"],
])("%i of %i free inodes are the pressure %s", (free, total, pressure) => {
  const space = withInodes(free, total);
  expect(diskPressureOf(space)).toBe(pressure);
  expect(checkFreeSpace("a", space).message.includes(`only ${free} of ${total} inodes`)).toBe(
    pressure !== "none",
  );
  const problem = new LaunchHealth({ diskStatus: () => space } as never).problem();
  expect(problem).toBe(pressure === "full" ? "its disk has run out of inodes" : undefined);
});

test.each([
  [501, 0, ["b"]],
  [500, 0, []],
  [501, 20, []],
])(
  "if a container has %i of 1,000 inodes and the collection frees %i, evicts %j",
  async (used, freed, expected) => {
    const [rig, clock, onEvicted] = [bareCore(), new VirtualClock(), vi.fn()];
    for (const id of "ab") rig.container(id, { role: id });
    const space = withInodes(0);
    evictOnInodePressure(rig.core, {
      clock,
      onEvicted,
      intervalMs: 1,
      logger: { warn: vi.fn() },
      sandboxes: { space: async () => space },
      runtime: { inodeUsage: async ({ sandbox }: { sandbox: string }) => (sandbox === "b" ? used : 400) },
      collect: async () => Object.assign(space, withInodes(freed)),
    } as never);
    await clock.advance(1);
    expect(onEvicted.mock.calls.map(([id]) => id)).toEqual(expected);
  },
);
