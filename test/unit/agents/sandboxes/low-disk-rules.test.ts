// The order, the limits and the failures of the collection of sandboxes.
import { expect, test, vi } from "vitest";
import { LOW_DISK_CHECK_MS, LOW_DISK_SANDBOX_AGE_MS_MIN } from "../../../../src/agents/limits.ts";
import { collectOnLowDisk } from "../../../../src/agents/sandboxes/low-disk.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

function collector(ended: Record<string, number>, disk: object = {}) {
  const [clock, logger] = [new VirtualClock(), { info: vi.fn(), warn: vi.fn() }];
  const records = new Map(Object.entries(ended).map(([path, endedMs]) => [path, { path, endedMs }]));
  const containers = new Map(["other", "reused"].map((sandbox) => [sandbox, { sandbox }]));
  const remove = vi.fn(async (_path: string) => undefined);
  const steadyMs = vi.fn(() => LOW_DISK_SANDBOX_AGE_MS_MIN + 10);
  const stop = collectOnLowDisk({ sandboxes: records, containers } as never, {
    headroom: 0.1,
    clock,
    steadyMs,
    logger: logger as never,
    sandboxes: { remove, freeFraction: async () => 0, ...disk } as never,
    onRemoved: (path) => records.delete(path),
  });
  const round = () => clock.advance(LOW_DISK_CHECK_MS).then(() => remove.mock.calls.flat());
  return { round, stop, remove, logger, records, steadyMs };
}

test("removes by age, but no sandbox that is too young or that a container uses again", async () => {
  const { round, logger } = collector({ b: 5, young: 11, c: 10, reused: 0, a: 1 });
  expect(await round()).toEqual(["a", "b", "c"]);
  expect(logger.info).toHaveBeenCalledWith("sandbox removed because the disk is nearly full", { path: "a" });
});

test.each([async () => 0.1, undefined])(
  "removes nothing with the headroom free or unknown",
  async (freeFraction) => {
    const { round, logger } = collector({ a: 1 }, { freeFraction });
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
