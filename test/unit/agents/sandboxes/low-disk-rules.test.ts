// The order, the limits and the failures of the collection of sandboxes.
import { expect, test, vi } from "vitest";
import { LOW_DISK_CHECK_MS, LOW_DISK_SANDBOX_AGE_MS_MIN } from "../../../../src/agents/limits.ts";
import { LowDiskCollector } from "../../../../src/agents/sandboxes/low-disk.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const withFree = (freeBytes: number) => ({ sizeBytes: 100, freeBytes });

function collector(ended: Record<string, number>, disk: object = {}, caches = {}) {
  const [clock, logger] = [new VirtualClock(), { info: vi.fn(), warn: vi.fn() }];
  const records = new Map(Object.entries(ended).map(([path, endedMs]) => [path, { path, endedMs }]));
  const containers = new Map(["other", "reused"].map((sandbox) => [sandbox, { sandbox }]));
  const remove = vi.fn(async (_path: string) => undefined);
  const steadyMs = vi.fn(() => LOW_DISK_SANDBOX_AGE_MS_MIN + 10);
  const lowDisk = new LowDiskCollector({ sandboxes: records, containers } as never, {
    ...caches,
    headroom: 0.1,
    clock,
    steadyMs,
    logger: logger as never,
    sandboxes: { remove, space: async () => withFree(0), ...disk } as never,
    onRemoved: (path) => records.delete(path),
  });
  lowDisk.start();
  const round = () => clock.advance(LOW_DISK_CHECK_MS).then(() => remove.mock.calls.flat());
  return { round, lowDisk, stop: () => lowDisk.stop(), remove, logger, records, steadyMs };
}

test("removes by age, but no sandbox that is too young or that a container uses again", async () => {
  const { round, logger } = collector({ b: 5, young: 11, c: 10, reused: 0, a: 1 });
  expect(await round()).toEqual(["a", "b", "c"]);
  expect(logger.info).toHaveBeenCalledWith("sandbox removed because the disk is nearly full", { path: "a" });
});

test.each([async () => withFree(10), undefined])(
  "removes nothing with the headroom free or unknown",
  async (space) => {
    const { round, logger } = collector({ a: 1 }, { space });
    expect(await round()).toEqual([]);
    expect(logger.warn).not.toHaveBeenCalled();
  },
);

test("a sandbox that cannot be removed keeps its record, and does not block the others", async () => {
  const { round, remove, logger, records } = collector({ a: 1, b: 2 });
  remove.mockRejectedValueOnce(new Error("busy"));
  await round();
  expect([...records.keys()]).toEqual(["a"]);
  expect(logger.warn).toHaveBeenCalledWith("sandbox collection failed", { error: "busy" });
  expect(await round()).toEqual(["a", "b", "a"]);
});

test("a stopped collector does nothing more, also in the middle of a round", async () => {
  const [idle, busy] = [collector({ a: 1 }), collector({ a: 1, b: 2 })];
  idle.stop();
  busy.remove.mockImplementation(async () => void busy.stop());
  await busy.round();
  expect([await idle.round(), await busy.round()]).toEqual([[], ["a"]]);
  expect([idle, busy].map(({ steadyMs }) => steadyMs.mock.calls.length)).toEqual([0, 1]);
});

/** Each removal frees that many of the disk's 100 bytes or inodes. */
function filled(unit: "bytes" | "inodes", free: number, freedByEach: number) {
  const removed: string[] = [];
  const remove = async (what: string) => !removed.includes(what) && removed.push(what) > 0;
  const space = async () => {
    const now = free + freedByEach * removed.length;
    return unit === "bytes" ? withFree(now) : { ...withFree(99), inodes: { total: 100, free: now } };
  };
  const images = {
    dropCachedUploads: () => remove("copies"),
    releaseUploads: (ageMs: number) => remove(`uploads until ${LOW_DISK_SANDBOX_AGE_MS_MIN + 10 - ageMs}`),
  };
  const fetcher = { evictOldest: () => remove("download") };
  return { ...collector({ a: 1, b: 2, c: 3 }, { space, remove }, { images, fetcher }), removed };
}

test.each([
  ["inodes", 2, ["a", "b"]],
  ["bytes", 4, ["download"]],
  ["bytes", 1, ["download", "copies", "a", "b", "uploads until 2"]],
  ["bytes", 0, ["download", "copies", "a", "b", "c", "uploads until 3", "uploads until 10"]],
] as const)("short of %s, with %i freed by each removal, removes %j", async (unit, freedByEach, expected) => {
  const { round, removed } = filled(unit, 9, freedByEach);
  await round();
  expect(removed).toEqual(expected);
});

test("makes room for a write beyond the headroom, unless the disk is too small for it", async () => {
  const { lowDisk, removed } = filled("bytes", 20, 10);
  await lowDisk.makeRoom(100);
  expect(removed).toEqual([]);
  await lowDisk.makeRoom(50);
  expect(removed).toEqual(["download", "copies", "a", "uploads until 1"]);
});
