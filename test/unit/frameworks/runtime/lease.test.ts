// Leader election: when the leader dies, hangs or is partitioned, another process takes over quickly and only its writes succeed.
import { expect, test, vi } from "vitest";
import { Lease, type ProbeResult } from "../../../../src/frameworks/runtime/lease.ts";
import { LeaseLost, StoreWriter } from "../../../../src/frameworks/runtime/store-writer.ts";
import type { StoreChange } from "../../../../src/frameworks/sdk/index.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";

class Group {
  readonly clock = new VirtualClock();
  readonly store = new MemoryStore();
  /** The probe result for each address. */
  readonly probeResults = new Map<string, ProbeResult>();
  /** The lease version of each process that considers itself the leader. */
  readonly active = new Map<string, number>();
  readonly errors: unknown[] = [];
  /** The time of each request to the store, and of each probe. */
  roundTripMs = 0;
  probeMs = 0;
  #ids = 0;

  async add(address: string): Promise<{ readonly lease: Lease; kill(): void; partition(): void }> {
    const { clock, die } = this.clock.ofProcess();
    this.probeResults.set(address, "alive");
    let isPartitioned = false;
    const wait = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
    const store = new Proxy(this.store, {
      get: (target, name, receiver) => {
        if (isPartitioned) return () => new Promise(() => undefined);
        if (name === "get" && this.roundTripMs > 0)
          return (key: string) => wait(this.roundTripMs).then(() => target.get(key));
        // The SDK reads a revision before a change, unless it has seen one recently, as a standby has in its challenge.
        if (name === "change" && this.roundTripMs > 0)
          return (change: StoreChange) =>
            wait((change.put?.lease === undefined ? 2 : 1) * this.roundTripMs).then(() =>
              target.change(change),
            );
        const value: unknown = Reflect.get(target, name, receiver);
        return typeof value === "function" ? value.bind(target) : value;
      },
    });
    const lease = new Lease({
      store,
      clock,
      newId: () => `id-${++this.#ids}`,
      address,
      probe: async (other) => {
        if (this.probeMs > 0) await wait(this.probeMs);
        return this.probeResults.get(other) ?? "timeout";
      },
      onAcquired: (version) => void this.active.set(address, version),
      onLost: () => void this.active.delete(address),
      onError: (error) => void this.errors.push(error),
    });
    void lease.run();
    await this.clock.advance(0);
    const partition = (): void => {
      isPartitioned = true;
    };
    const kill = (): void => {
      partition();
      die();
      this.probeResults.set(address, "refused");
      this.active.delete(address);
    };
    return { lease, kill, partition };
  }

  leaders(): readonly string[] {
    return [...this.active.keys()];
  }
}

async function groupOfTwo() {
  const group = new Group();
  const one = await group.add("one:1");
  const two = await group.add("two:1");
  return { group, one, two };
}

test("the first process leads, the second knows its address, and an idle group writes nothing", async () => {
  const { group, two } = await groupOfTwo();
  expect(group.leaders()).toEqual(["one:1"]);
  expect(two.lease.leader).toBe("one:1");
  const { revision } = await group.store.list();
  await group.clock.advance(3_600_000);
  expect((await group.store.list()).revision).toBe(revision);
});

test("a standby takes over in about a second when the leader refuses connections", async () => {
  const { group, one } = await groupOfTwo();
  one.kill();
  expect(await group.clock.until(() => group.leaders()[0] === "two:1")).toBeLessThan(1_100);
});

test("the challenge is shortened when the leader dies during a probe", async () => {
  const { group, one } = await groupOfTwo();
  one.kill();
  group.probeResults.set("one:1", "timeout");
  await group.clock.advance(600);
  expect(await group.store.get("lease/doubt")).toBeDefined();
  group.probeResults.set("one:1", "refused");
  expect(await group.clock.until(() => group.leaders()[0] === "two:1")).toBeLessThan(1_600);
});

test("a leader that cleared a challenge and then dies is challenged again at once", async () => {
  const { group, one } = await groupOfTwo();
  group.probeResults.set("one:1", "timeout");
  await group.clock.advance(1_000);
  group.probeResults.set("one:1", "alive");
  await group.clock.advance(5_000);
  expect(group.leaders()).toEqual(["one:1"]);
  one.kill();
  expect(await group.clock.until(() => group.leaders()[0] === "two:1")).toBeLessThan(1_600);
});

test("a restore ends the term of a leader that has survived it, and a new term starts", async () => {
  const group = new Group();
  await group.add("one:1");
  group.store.restoreFrom(await group.store.list());
  await group.clock.advance(5_000);
  expect(group.active.get("one:1")).toBeGreaterThan((await group.store.list()).restore?.revision ?? Infinity);
});

test("a released lease is acquired at once", async () => {
  const { group, one } = await groupOfTwo();
  await one.lease.stop();
  await group.clock.advance(0);
  expect(group.leaders()).toEqual(["two:1"]);
});

test("an unreachable leader keeps the lease as long as it clears challenges", async () => {
  const { group } = await groupOfTwo();
  group.probeResults.set("one:1", "timeout");
  await group.clock.advance(600_000);
  expect(group.leaders()).toEqual(["one:1"]);
  expect((await group.store.list()).revision).toBeLessThan(50);
});

test("a process restarted at the same address takes over without probing itself", async () => {
  const group = new Group();
  const before = await group.add("one:1");
  before.kill();
  await group.add("one:1");
  expect(await group.clock.until(() => group.leaders()[0] === "one:1")).toBeLessThan(1_100);
});

test("after a release the other processes get a head start, and the lease does not stay vacant", async () => {
  const { group, one, two } = await groupOfTwo();
  await one.lease.release(1_000);
  await group.clock.advance(0);
  expect(group.leaders()).toEqual(["two:1"]);
  two.kill();
  await group.clock.advance(2_000);
  expect(group.leaders()).toEqual(["one:1"]);
  await one.lease.release(1_000);
  expect(group.leaders()).toEqual([]);
  await group.clock.advance(1_000);
  expect(group.leaders()).toEqual(["one:1"]);
});

test("a former leader's writes are rejected once another process holds the lease", async () => {
  const { group, one } = await groupOfTwo();
  const oldWriter = await StoreWriter.claim(group.store, group.active.get("one:1") ?? 0, {
    holdsLease: true,
  });
  await oldWriter.write([[["wanted//web", '"v"']]]);
  one.kill();
  await group.clock.advance(2_000);
  await expect(oldWriter.write([[["wanted//web", '"late"']]])).rejects.toThrow(LeaseLost);
  expect((await group.store.get("wanted//web"))?.value).toBe('"v"');
  const newWriter = await StoreWriter.claim(group.store, group.active.get("two:1") ?? 0, {
    holdsLease: true,
  });
  await newWriter.write([[["wanted//web", undefined]]]);
  expect(await group.store.get("wanted//web")).toBeUndefined();
});

test("a process can be stopped when no master responds", async () => {
  const { group, one } = await groupOfTwo();
  one.partition();
  let isStopped = false;
  void one.lease.stop().then(() => {
    isStopped = true;
  });
  await group.clock.advance(5_000);
  expect(isStopped).toBe(true);
});

test("a leader that times out gets longer to clear a challenge than one that refuses connections", async () => {
  const { group, one } = await groupOfTwo();
  one.kill();
  group.probeResults.set("one:1", "timeout");
  await group.clock.advance(3_400);
  expect(group.leaders()).toEqual([]);
  await group.clock.advance(200);
  expect(group.leaders()).toEqual(["two:1"]);
});

test.each(["timeout", "refused"] as const)(
  "challenges of a live leader are rate limited: %s",
  async (result) => {
    const { group } = await groupOfTwo();
    const change = vi.spyOn(group.store, "change");
    group.probeResults.set("one:1", result);
    await group.clock.advance(45_000);
    expect(change.mock.calls.filter(([{ put }]) => put !== undefined)).toHaveLength(2);
    expect(group.leaders()).toEqual(["one:1"]);
  },
);

test("a leader steps down when it sees another holder", async () => {
  const { group, one } = await groupOfTwo();
  await group.store.change({ put: { lease: '{"id":"other","address":"two:9"}' } });
  await group.clock.advance(0);
  expect([group.leaders(), one.lease.leader]).toEqual([[], "two:9"]);
});

test.each(["not JSON", "null", '{"id":"x"}', '{"address":"old:1"}'])(
  "takes over the invalid lease %s",
  async (lease) => {
    const group = new Group();
    group.probeResults.set("old:1", "alive");
    await group.store.change({ put: { lease } });
    await group.add("one:1");
    await group.clock.advance(1_000);
    expect(group.leaders()).toEqual(["one:1"]);
  },
);

test.each(["watch", "change"] as const)("reports a failed %s and retries after a delay", async (method) => {
  const group = new Group();
  const error = new Error("no quorum");
  vi.spyOn(group.store, method).mockImplementationOnce(() => {
    throw error;
  });
  await group.add("one:1");
  expect([group.leaders(), group.errors]).toEqual([[], [error]]);
  await group.clock.advance(500);
  expect(group.leaders()).toEqual(["one:1"]);
});

test("a standby that stops neither releases the lease nor acquires it later", async () => {
  const { group, one, two } = await groupOfTwo();
  const lease = await group.store.get("lease");
  await two.lease.stop();
  one.kill();
  await group.clock.advance(5_000);
  expect([await group.store.get("lease"), await group.store.get("lease/doubt")]).toEqual([lease, undefined]);
});

test.each([1_000, 4_000, 9_000])(
  "the lease stays while the masters take %d ms for a round trip and every probe fails",
  async (roundTripMs) => {
    const { group } = await groupOfTwo();
    const lease = await group.store.get("lease");
    group.roundTripMs = roundTripMs;
    group.probeResults.set("one:1", "timeout");
    await group.clock.advance(600_000);
    expect(await group.store.get("lease")).toEqual(lease);
  },
);

test("slow masters delay the takeover from a dead leader, but do not prevent it", async () => {
  const { group, one } = await groupOfTwo();
  group.roundTripMs = 4_000;
  one.kill();
  await group.clock.advance(45_000);
  expect(group.leaders()).toEqual(["two:1"]);
});

test("a challenged leader keeps the lease once it responds to probes again", async () => {
  const { group, one } = await groupOfTwo();
  one.partition();
  group.probeResults.set("one:1", "timeout");
  await group.clock.advance(1_000);
  group.probeResults.set("one:1", "alive");
  await group.clock.advance(60_000);
  expect(group.active.has("two:1")).toBe(false);
  group.probeResults.set("one:1", "timeout");
  expect(await group.clock.until(() => group.active.has("two:1"))).toBeLessThan(4_000);
});

test.each([
  { healthyMs: 0, leastMs: 15_000, mostMs: 16_000 },
  { healthyMs: 61_000, leastMs: 3_000, mostMs: 4_000 },
])(
  "a slow probe extends a challenge for a minute: $healthyMs ms later",
  async ({ healthyMs, leastMs, mostMs }) => {
    const { group, one } = await groupOfTwo();
    group.probeMs = 3_000;
    await group.clock.advance(1_000);
    group.probeMs = 0;
    await group.clock.advance(3_000 + healthyMs);
    one.partition();
    group.probeResults.set("one:1", "timeout");
    const tookMs = await group.clock.until(() => group.active.has("two:1"));
    expect(tookMs).toBeGreaterThanOrEqual(leastMs);
    expect(tookMs).toBeLessThanOrEqual(mostMs);
  },
);
