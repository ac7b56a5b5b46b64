// The cluster clock continues from observed timestamps and ignores the wall clock.
import { expect, test } from "vitest";
import { asMillis } from "../../../src/kernel/ids.ts";
import { ClusterClock } from "../../../src/master/cluster-clock.ts";

class Machine {
  wall = 1_700_000_000_000;
  monotonic = 17.25;
  readonly clock = new ClusterClock({
    wallMs: () => asMillis(this.wall),
    monotonicMs: () => asMillis(this.monotonic),
  });

  advance(ms: number): void {
    this.wall += ms;
    this.monotonic += ms;
  }
}

test("a new cluster reads the wall clock once and then counts elapsed time", () => {
  const machine = new Machine();
  expect(machine.clock.now()).toBe(1_700_000_000_000);
  machine.wall -= 3_600_000;
  machine.advance(250);
  expect(machine.clock.now()).toBe(1_700_000_000_250);
  machine.wall += 24 * 3_600_000;
  expect(machine.clock.now()).toBe(1_700_000_000_250);
});

test("counts the time since another leader's newest entry, and ignores replayed entries", () => {
  const machine = new Machine();
  machine.clock.observe(asMillis(5_000));
  machine.advance(700);
  for (const time of [1_000, 3_000, 5_000]) machine.clock.observe(asMillis(time));
  expect(machine.clock.now()).toBe(5_700);
});

test("does not drift however many entries the leader writes", () => {
  const machine = new Machine();
  machine.clock.observe(asMillis(5_000));
  for (let entry = 0; entry < 10_000; entry++) {
    machine.advance(0.3);
    machine.clock.recordOwn(machine.clock.now());
  }
  expect(Math.abs(machine.clock.now() - 8_000)).toBeLessThanOrEqual(1);
});

test("is never earlier than an entry's timestamp", () => {
  const machine = new Machine();
  let last = 0;
  for (let entry = 0; entry < 10_000; entry++) {
    machine.advance((entry * 0.137) % 2);
    const now = machine.clock.now();
    expect(now).toBeGreaterThanOrEqual(last);
    machine.clock.recordOwn(now);
    last = now;
  }
});
