// When the agent measures its containers, what counts against each, and which one it evicts.
import { expect, test, vi } from "vitest";
import { EVICTION_CHECK_MS, EVICTION_MEASURE_MS_MAX } from "../../../../src/agents/limits.ts";
import { evictOnDiskPressure } from "../../../../src/agents/sandboxes/disk-eviction.ts";
import { bareCore } from "../rig/bare-core.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const MB = 1024 * 1024;
const disk = (value: number, more = {}) => ({ name: "disk", scalar: { value }, ...more });
type Sizes = Record<string, number | Promise<number>>;

function watch(ids: string, ports = {}) {
  const [rig, clock, onEvicted, warn] = [bareCore(), new VirtualClock(), vi.fn(), vi.fn()];
  for (const id of ids) rig.container(id, { role: id });
  const sizes: Sizes = {};
  const usage = vi.fn(
    async (name: string) => (await (sizes[name] ?? Promise.reject(new Error("gone")))) * MB,
  );
  const diskStatus = vi.fn((): object | null => null);
  const runtime = { diskUsage: ({ sandbox }: { sandbox: string }) => usage(sandbox) };
  const stop = evictOnDiskPressure(rig.core, {
    clock,
    intervalMs: 3 * EVICTION_CHECK_MS,
    diskStatus,
    onEvicted,
    logger: { warn },
    runtime,
    volumes: { usage },
    ...ports,
  } as never);
  /** Sizes are in MB. @returns the evicted containers */
  async function check(pressure: string, freeMb: number, changed: Sizes = {}, ms = EVICTION_CHECK_MS) {
    Object.assign(sizes, changed);
    diskStatus.mockReturnValue({ pressure, freeBytes: freeMb * MB });
    onEvicted.mockClear();
    await clock.advance(ms);
    return onEvicted.mock.calls.map(([id]) => id).join();
  }
  return { ...rig, clock, check, stop, usage, onEvicted, warn, diskStatus };
}

test.each([
  ["low", 599, 1, 1],
  ["low", 600, 1, 0],
  ["low", 200, 0.9, 0],
  ["none", 599, 50, 0],
])(
  "with the pressure %s and %i MB free, a loss of %d MB/s causes %i measurements",
  async (pressure, freeMb, lostMb, count) => {
    const { check, usage, clock } = watch("a");
    await clock.advance(EVICTION_CHECK_MS);
    await check(pressure, freeMb + lostMb, { a: 500 });
    expect(await check(pressure, freeMb)).toBe("");
    expect(usage).toHaveBeenCalledTimes(count);
  },
);

test("a full disk is measured once per interval, and costs only the largest offender", async () => {
  const { check, onEvicted, warn } = watch("xabc");
  expect(await check("full", 2, { a: 127, b: 0, c: 0 })).toBe("");
  expect(await check("full", 2, { a: 200, b: 400, c: 300 }, 2 * EVICTION_CHECK_MS)).toBe("");
  expect(await check("full", 2)).toBe("b");
  expect(onEvicted).toHaveBeenCalledWith(
    "b",
    "Evicted: the agent's disk has only 2 MB free, and the container uses 400 MB more than it has allocated",
  );
  expect(warn).toHaveBeenCalledWith("stopping the container that fills the disk", {
    id: "b",
    excessBytes: 400 * MB,
    freeBytes: 2 * MB,
  });
  expect(await watch("a").check("full", 2, { a: 128 })).toBe("a");
});

test.each([
  [{ a: 10, named: 20, persistent: 30 }, null],
  [{ a: 11 }, 1],
  [{ named: 25, persistent: 32 }, 7],
  [{ a: 12, named: 53 }, 5],
])("only growth beyond the allocations counts: %j", async (sizes, excessMb) => {
  const { core, container, task, check, warn } = watch("");
  const a = container("a", { volumes: ["named"] });
  task(
    a,
    "t",
    { volumes: ["named", "persistent"] },
    { resources: [disk(10), disk(30, { disk: { persistence: { id: "p" } } })] },
  );
  task(a, "bare", {}, { resources: undefined });
  core.volumes.set("named", { named: { limitMb: 20 } } as never).set("persistent", {} as never);
  for (const freeMb of [700, 600]) await check("low", freeMb, { a: 0, named: 0, persistent: 0 });
  await check("low", 500, sizes);
  expect(warn.mock.calls.map(([, { excessBytes }]) => excessBytes / MB)).toEqual(
    excessMb === null ? [] : [excessMb],
  );
});

test("a Ceph volume takes nothing of the agent's disk", async () => {
  const { core, container, check } = watch("");
  container("a", { volumes: ["ceph"] });
  core.volumes.set("ceph", { rbd: {} } as never);
  for (const freeMb of [700, 600]) await check("low", freeMb, { a: 0, ceph: 0 });
  expect(await check("low", 500, { ceph: 100 })).toBe("");
});

test.each([{ runtime: {} }, { volumes: {} }])(
  "what cannot be measured counts as empty: %j",
  async (ports) => {
    const { container, check } = watch("", ports);
    container("a", { volumes: ["v"] });
    for (const freeMb of [700, 600]) await check("low", freeMb, { a: 0, v: 0 });
    expect(await check("low", 500, { a: 9, v: 9 })).toBe("a");
  },
);

test("a namespace that is slow to measure delays no other, and is not measured twice at once", async () => {
  const { core, check, usage } = watch("ab");
  for (const name of "ab") core.policies.set(name, { name } as never);
  expect(
    await check(
      "full",
      0,
      { a: new Promise(() => undefined), b: 200 },
      EVICTION_CHECK_MS + EVICTION_MEASURE_MS_MAX,
    ),
  ).toBe("b");
  core.containers.delete("b" as never);
  expect(await check("full", 0)).toBe("");
  expect(usage.mock.calls.flat()).toEqual(["a", "b"]);
});

test("a stopped watch evicts nothing, even if it was measuring", async () => {
  const [idle, busy] = [watch("a"), watch("a")];
  idle.stop();
  busy.usage.mockImplementation(async () => {
    busy.stop();
    return 500 * MB;
  });
  for (const { check } of [idle, busy])
    expect(await check("full", 0, { a: 500 }, 5 * EVICTION_CHECK_MS)).toBe("");
  expect([idle, busy].map(({ diskStatus }) => diskStatus.mock.calls.length)).toEqual([0, 1]);
});
