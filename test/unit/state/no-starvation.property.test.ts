// With optimistic offers, holding offers cannot starve another framework. Tested on random histories of all commands,
// and against framework behaviors that cause starvation in Mesos.
// Guards: nothing.

import { describe, expect, it } from "vitest";
import { replay } from "../../../src/debugger/replay.ts";
import { asId, type FrameworkId } from "../../../src/kernel/ids.ts";
import type { Offer } from "../../../src/state/model.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";
import { someOf } from "../../support/thorough.ts";
import { Cluster, scalars, taskSpec } from "./support/cluster.ts";
import { clusterAfter, runStep, steps } from "./support/random-commands.ts";
import { StarvationCheckingCluster } from "./support/starvation-cluster.ts";

const timeout = fc.constantFrom(0, 1_000, 5_000, 30_000);

describe("over every history", () => {
  it("a framework without an offer for the configured time gets one it can use, and the invariants hold", async () => {
    let served = 0;
    await fc.assert(
      fc.property(steps, timeout, (all, afterMs) => {
        const cluster = new StarvationCheckingCluster(afterMs);
        clusterAfter(all, cluster);
        served += cluster.served;
      }),
      { numRuns: someOf(80) },
    );
    expect(served).toBeGreaterThan(someOf(100));
  });

  it("gives the same digest when it is replayed from the log's bytes, and from a snapshot at any point", async () => {
    await fc.assert(
      fc.property(steps, timeout, fc.nat(), (all, afterMs, point) => {
        const whole = clusterAfter(all, new StarvationCheckingCluster(afterMs));
        const replayed = replay(undefined, whole.entries());
        expect(replayed.ok && digest(replayed.value)).toBe(digest(whole.state));
        const cut = point % (all.length + 1);
        const cluster = clusterAfter(all.slice(0, cut), new StarvationCheckingCluster(afterMs));
        const restored = decodeSnapshot(encodeSnapshot(cluster.state));
        if (!restored.ok) throw new Error(restored.error.message);
        cluster.state = restored.value;
        for (const step of all.slice(cut)) runStep(cluster, step);
        expect(digest(cluster.state)).toBe(digest(whole.state));
      }),
      { numRuns: someOf(40) },
    );
  });
});

type Behavior =
  /** Never responds. */
  | "hoard"
  /** Responds late, uses a little and returns the rest without a filter. */
  | "respond-late"
  /** Declines immediately, without a filter. */
  | "decline-at-once"
  /** Declines with the default five-second filter. */
  | "decline-for-5s"
  /** Immediately uses a tiny part of every offer and soon releases it. */
  | "launch-tiny-tasks"
  /** Holds each offer for slightly less than the configured time. */
  | "hold-just-under-timeout";

const behaviors = fc.constantFrom<Behavior>(
  "hoard",
  "respond-late",
  "decline-at-once",
  "decline-for-5s",
  "launch-tiny-tasks",
  "hold-just-under-timeout",
);

interface Rival {
  readonly id: FrameworkId;
  readonly behavior: Behavior;
}

const CYCLE_MS = 1_000;
const TIMEOUT_MS = 5_000;
const SLOW_MS = 60_000;

class Contest {
  readonly cluster: Cluster;
  readonly victim: FrameworkId;
  /** Times at which the victim was given an offer. */
  readonly offeredAt: number[] = [];
  readonly #rivals: readonly Rival[];
  #tasks = 0;

  constructor(cluster: Cluster, rivals: readonly Behavior[], agents: number) {
    this.cluster = cluster;
    for (let n = 0; n < agents; n++) cluster.agent(scalars({ cpus: 4, mem: 1_024 }));
    this.victim = cluster.subscribe({
      roles: [asId("victim")],
      minimums: [{ role: asId("victim"), minimum: [{ cpus: 3_000 }] }],
    });
    this.#takeLargestShare();
    this.#rivals = rivals.map((behavior, n) => ({
      behavior,
      id: cluster.subscribe({ roles: [asId(`r${n}`)] }),
    }));
  }

  /** Uses part of each agent, so that the victim has the largest share and is served last. */
  #takeLargestShare(): void {
    for (const offer of this.cluster.allocate()) {
      this.cluster.accept([offer], [taskSpec(`big-${this.#tasks++}`, offer.agentId, { cpus: 0.9 })]);
    }
  }

  cycle(): void {
    this.cluster.wait(CYCLE_MS);
    this.cluster.do({ kind: "expire" });
    for (const offer of this.cluster.allocate()) {
      if (offer.frameworkId === this.victim) this.offeredAt.push(this.cluster.now);
    }
    for (const rival of this.#rivals) this.#respond(rival);
    const own = this.#offersOf(this.victim).map(({ id }) => id);
    if (own.length > 0) this.cluster.decline(this.victim, own, 0);
  }

  #offersOf(frameworkId: FrameworkId): readonly Offer[] {
    return [...this.cluster.state.offers.values()].filter((offer) => offer.frameworkId === frameworkId);
  }

  #respond({ id, behavior }: Rival): void {
    const { cluster } = this;
    const offers = this.#offersOf(id);
    const agedAtLeast = (ms: number) => offers.filter(({ madeAt }) => madeAt + ms <= cluster.now);
    const decline = (some: readonly Offer[], refuseMs: number) => {
      if (some.length > 0)
        cluster.decline(
          id,
          some.map((offer) => offer.id),
          refuseMs,
        );
    };
    if (behavior === "decline-at-once") decline(offers, 0);
    if (behavior === "decline-for-5s") decline(offers, 5_000);
    if (behavior === "hold-just-under-timeout") decline(agedAtLeast(TIMEOUT_MS - CYCLE_MS), 0);
    if (behavior === "respond-late")
      for (const offer of agedAtLeast(SLOW_MS)) this.#launchTinyTask(id, offer);
    if (behavior === "launch-tiny-tasks") for (const offer of offers) this.#launchTinyTask(id, offer);
  }

  /** Uses 0.01 CPUs for one cycle. */
  #launchTinyTask(id: FrameworkId, offer: Offer): void {
    const { cluster } = this;
    if (!cluster.state.offers.has(offer.id)) return;
    const before = [...cluster.framework(id).tasks.keys()];
    for (const task of before) {
      const { uuid } = cluster.status(id, task, "TASK_FINISHED");
      cluster.acknowledge(id, task, uuid);
    }
    cluster.accept([offer], [taskSpec(`crumb-${this.#tasks++}`, offer.agentId, { cpus: 0.01 })]);
  }

  /** The longest time without an offer to the victim. */
  longestGap(): number {
    const times = [...this.offeredAt, this.cluster.now];
    return Math.max(...times.map((at, n) => at - (times[n - 1] ?? at)));
  }
}

function contest(
  afterMs: number | null,
  rivals: readonly Behavior[],
  agents: number,
  cycles: number,
): Contest {
  const cluster = afterMs === null ? new Cluster() : new StarvationCheckingCluster(afterMs);
  const result = new Contest(cluster, rivals, agents);
  for (let n = 0; n < cycles; n++) result.cycle();
  return result;
}

describe("a framework that has the largest share and wants most of an agent", () => {
  it.each<readonly [string, readonly Behavior[], number]>([
    ["a framework that hoards offers", ["hoard"], 1],
    ["a slow framework", ["respond-late"], 1],
    [
      "frameworks with smaller shares that decline immediately",
      ["decline-at-once", "decline-at-once", "decline-at-once"],
      2,
    ],
    [
      "two frameworks that alternate in holding offers",
      ["hold-just-under-timeout", "hold-just-under-timeout"],
      1,
    ],
    [
      "frameworks that launch tiny tasks and hold offers",
      ["launch-tiny-tasks", "hold-just-under-timeout"],
      1,
    ],
  ])("is starved by %s as in Mesos, but not with optimistic offers", (_, rivals, agents) => {
    const starved = contest(null, rivals, agents, 100);
    expect(starved.offeredAt.length).toBeLessThanOrEqual(1);
    const served = contest(TIMEOUT_MS, rivals, agents, 100);
    expect(served.offeredAt.length).toBeGreaterThan(10);
    expect(served.longestGap()).toBeLessThanOrEqual(TIMEOUT_MS + 2 * CYCLE_MS);
  });

  it("is not starved by any combination or number of rivals", async () => {
    await fc.assert(
      fc.property(
        fc.array(behaviors, { minLength: 1, maxLength: 8 }),
        fc.integer({ min: 1, max: 3 }),
        fc.constantFrom(0, TIMEOUT_MS),
        (rivals, agents, afterMs) => {
          const { offeredAt } = contest(afterMs, rivals, agents, 25);
          expect(offeredAt.length).toBeGreaterThan(1);
        },
      ),
      { numRuns: someOf(30) },
    );
  });

  it("is not starved by hundreds of frameworks with small shares (eBay's Jenkins masters beside Marathon)", () => {
    const masters = Array.from({ length: 200 }, (): Behavior => "decline-for-5s");
    const starved = contest(null, masters, 3, 15);
    expect(starved.offeredAt).toEqual([]);
    const served = contest(TIMEOUT_MS, masters, 3, 15);
    expect(served.offeredAt.length).toBeGreaterThan(1);
  });
});
