// The scheduling of allocation cycles, on a manual clock.
import { describe, expect, it } from "vitest";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { AllocationSchedule, type SliceResult } from "../../../../src/master/leader/allocation-schedule.ts";
import {
  ALLOCATION_GAP_MS,
  ALLOCATION_PAUSE_FACTOR,
  CYCLE_PAUSE_PER_OFFER_MS,
  SLICE_PAUSE_PER_OFFER_MS,
} from "../../../../src/master/limits.ts";

const INTERVAL_MS = 1_000;

/** A manual clock that records when slices run. */
class Rig {
  now = 0;
  readonly slices: number[] = [];
  readonly schedule: AllocationSchedule;
  readonly #timers = new Set<{ readonly at: number; readonly action: () => void }>();
  readonly #runSlice: (time: number) => SliceResult | "rejected" | "pending";

  constructor(runSlice: (time: number) => SliceResult | "rejected" | "pending") {
    this.#runSlice = runSlice;
    const clock = {
      monotonicMs: () => asMillis(this.now),
      after: (delayMs: number, action: () => void) => {
        const timer = { at: this.now + delayMs, action };
        this.#timers.add(timer);
        return { cancel: () => void this.#timers.delete(timer) };
      },
    };
    this.schedule = new AllocationSchedule(
      clock,
      () => INTERVAL_MS,
      () => this.#slice(),
    );
  }

  #slice(): void {
    this.slices.push(this.now);
    const result = this.#runSlice(this.now);
    if (result === "rejected") this.schedule.onSliceRejected();
    else if (result !== "pending") this.schedule.onSliceDone(result);
  }

  /** @param onMs called for every millisecond that passes */
  run(ms: number, onMs: () => void = () => undefined): void {
    const end = this.now + ms;
    while (this.now < end) {
      onMs();
      this.now++;
      for (const timer of [...this.#timers]) {
        if (timer.at > this.now) continue;
        this.#timers.delete(timer);
        timer.action();
      }
    }
  }
}

const quick: SliceResult = { tookMs: 0, offers: 0, isInProgress: false };

describe("allocation cycles", () => {
  it("start soon after a request, and coalesce requests", () => {
    const rig = new Rig(() => quick);
    rig.run(500);
    for (let count = 0; count < 100; count++) rig.schedule.request();
    rig.run(5 * ALLOCATION_GAP_MS);
    expect(rig.slices).toEqual([500 + ALLOCATION_GAP_MS]);
  });

  it("start after a shorter gap on request, but not during the pause after a cycle", () => {
    const rig = new Rig(() => ({ ...quick, tookMs: 10 }));
    rig.run(50, () => rig.schedule.request(3));
    expect(rig.slices).toEqual([3, 3 + 10 * ALLOCATION_PAUSE_FACTOR]);
  });

  it("pause for a multiple of their own duration", () => {
    const rig = new Rig(() => ({ ...quick, tookMs: 50 }));
    rig.run(10_000, () => rig.schedule.request());
    const share = (rig.slices.length * 50) / 10_000;
    expect(rig.slices.length).toBeGreaterThan(10);
    expect(share).toBeLessThanOrEqual(1 / ALLOCATION_PAUSE_FACTOR);
  });

  it("limit the offer rate, however often a framework declines and revives", () => {
    for (const agents of [10, 1_000, 5_000, 50_000]) {
      let remaining = agents;
      const offered: { readonly time: number; readonly offers: number }[] = [];
      const rig = new Rig((time) => {
        const offers = Math.min(remaining, 1_000);
        remaining = remaining === offers ? agents : remaining - offers;
        offered.push({ time, offers });
        return { tookMs: 1, offers, isInProgress: remaining !== agents };
      });
      rig.run(60_000, () => rig.schedule.request());
      const perSecond = offered.reduce((all, { offers }) => all + offers, 0) / 60;
      expect(perSecond).toBeLessThanOrEqual(1_000 / SLICE_PAUSE_PER_OFFER_MS);
      if (agents <= 1_000) expect(perSecond).toBeLessThanOrEqual(1_000 / CYCLE_PAUSE_PER_OFFER_MS);
      expect(perSecond).toBeGreaterThan(Math.min(agents, 1_000) / 2);
    }
  });

  it("never pause for longer than the allocation interval", () => {
    const rig = new Rig(() => ({ ...quick, offers: 1_000_000 }));
    rig.run(3 * INTERVAL_MS, () => rig.schedule.request());
    expect(rig.slices).toHaveLength(3);
  });

  it("run to completion, then restart if requested meanwhile", () => {
    const inProgress = [true, true, false, false];
    const rig = new Rig(() => ({ ...quick, isInProgress: inProgress.shift() ?? false }));
    rig.schedule.request();
    rig.run(ALLOCATION_GAP_MS);
    expect(rig.slices).toHaveLength(1);
    rig.schedule.request();
    rig.run(1_000);
    expect(rig.slices).toHaveLength(4);
  });

  it("are retried after overload, even in mid-cycle", () => {
    const results = [{ ...quick, isInProgress: true }, "rejected", "rejected", quick] as const;
    let at = 0;
    const rig = new Rig(() => results[at++] ?? quick);
    rig.schedule.request();
    rig.run(1_000);
    expect(rig.slices).toHaveLength(4);
  });

  it("schedule only one slice at a time, and none after stop", () => {
    const rig = new Rig(() => "pending");
    rig.schedule.request();
    rig.run(1_000, () => rig.schedule.request());
    expect(rig.slices).toHaveLength(1);
    rig.schedule.stop();
    rig.schedule.request();
    rig.schedule.stop();
    rig.run(1_000);
    expect(rig.slices).toHaveLength(1);
  });
});
