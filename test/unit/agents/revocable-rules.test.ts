// The thresholds at which an agent offers revocable resources, and evicts their containers.
import { expect, test } from "vitest";
import { CPU_AVERAGE_MS, REOPEN_MS, STARVED_MS_MAX } from "../../../src/agents/oversubscription/limits.ts";
import { assessLoad, type GateState, withheldMbOf } from "../../../src/agents/oversubscription/policy.ts";

const NOW = 1_000_000;

/** The agent has 10 CPUs and 1,000 MB, and offers up to 400 MB. Each revocable container has requested 50 MB. */
function assess(
  previous: Partial<GateState> | undefined,
  cpus: number,
  memoryMb: number,
  revocableMb: readonly number[] = [],
) {
  const usual = {
    gate: "open",
    steps: 2,
    widensAtMs: NOW,
    atMs: 0,
    cpuFraction: cpus / 10,
    starvedSinceMs: null,
  } as const;
  const revocable = revocableMb.map((each) => ({ memoryMb: each, requestedMb: 50 }));
  const load = {
    atMs: NOW,
    capacity: { cpus: 10, memoryMb: 1_000 },
    shareMb: 400,
    regular: { cpus, memoryMb },
    revocable,
  };
  return assessLoad(previous && { ...usual, ...previous }, load);
}

const CLOSED = { gate: "memory", steps: 0 } as const;
const WAITING = { widensAtMs: NOW + 1 };

test.each<[Partial<GateState> | undefined, number, number, number[], string]>([
  [undefined, 4.9, 0, [], "open 4"],
  [undefined, 5, 0, [], "cpu 0"],
  [undefined, 0, 451, [], "open 3"],
  [undefined, 0, 751, [], "memory 0"],
  [undefined, 0, 450, [200, 199], "open 4"],
  [undefined, 0, 450, [200, 200], "memory 0"],
  [{}, 5.9, 0, [], "open 4"],
  [{}, 6, 0, [], "cpu 0"],
  [{}, 6, 751, [], "memory 0"],
  [{ gate: "cpu", steps: 0 }, 6, 751, [], "cpu 0"],
  [{ gate: "cpu", steps: 0 }, 0, 751, [], "memory 0"],
  [{}, 0, 700, [], "open 2"],
  [WAITING, 0, 701, [], "open 1"],
  [WAITING, 0, 650, [], "open 2"],
  [WAITING, 0, 550, [], "open 2, waits"],
  [{ ...CLOSED, ...WAITING }, 0, 0, [], "memory 0, waits"],
])(
  "the gate %j, with %d CPUs and %i MB used and the revocable %j, becomes %s",
  (previous, cpus, memoryMb, revocable, expected) => {
    const { gate, steps, widensAtMs } = assess(previous, cpus, memoryMb, revocable).state;
    expect([`${gate} ${steps}`, widensAtMs - NOW]).toEqual([
      expected.split(",")[0],
      expected.includes("waits") ? 1 : REOPEN_MS,
    ]);
  },
);

test("a narrow gate withholds a part of the memory, and a closed one offers nothing anyway", () => {
  expect([0, 1, 4].map((steps) => withheldMbOf({ steps } as never, 401))).toEqual([0, 301, 0]);
});

test("the CPU usage is a moving average of a fraction", () => {
  expect(assess({ atMs: NOW - CPU_AVERAGE_MS, cpuFraction: 0.7 }, 2, 0).state.cpuFraction).toBeCloseTo(
    0.2 + 0.5 / Math.E,
    9,
  );
  expect(assess(undefined, 20, 0).state.cpuFraction).toBe(1);
  const nothing = { cpus: 0, memoryMb: 0 };
  expect(
    assessLoad(undefined, { atMs: 0, capacity: nothing, shareMb: 0, regular: nothing, revocable: [] }).state
      .cpuFraction,
  ).toBe(0);
});

test.each<[number | null, number, number | null, number]>([
  [null, 9, NOW, 0],
  [NOW - STARVED_MS_MAX + 1, 9, NOW - STARVED_MS_MAX + 1, 0],
  [NOW - STARVED_MS_MAX, 9, NOW - STARVED_MS_MAX, 2],
  [0, 8.9, null, 0],
])(
  "containers that have starved since %s, at %d CPUs, are evicted together after a long time",
  (starvedSinceMs, cpus, since, count) => {
    const { state, victims, shortage } = assess({ starvedSinceMs }, cpus, 0, [1, 2]);
    expect([state.starvedSinceMs, victims.length, shortage]).toEqual([
      since,
      count,
      count > 0 ? "cpu" : "memory",
    ]);
  },
);

test.each([
  [869, [30, 50], []],
  [870, [30, 50], [50]],
  [871, [30, 50], [50, 30]],
  [800, [10, 51, 60, 50, 20], [60, 51]],
  [880, [10, 51, 60, 50, 20], [60, 51, 20, 50]],
])(
  "with %i MB of regular use and the containers %j, the memory of %j is freed",
  (memoryMb, revocable, victims) => {
    expect(assess(undefined, 0, memoryMb, revocable).victims.map((each) => each.memoryMb)).toEqual(victims);
  },
);
