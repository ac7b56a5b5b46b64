// The runtime with a toy core, in-memory stores and scripted masters.
import { expect, it, onTestFinished, vi } from "vitest";
import type { SchedulerAction } from "../../../../src/frameworks/runtime/core.ts";
import { Outbox } from "../../../../src/frameworks/runtime/outbox.ts";
import type { BuiltInFramework } from "../../../../src/frameworks/runtime/runner.ts";
import { FrameworkRuntime } from "../../../../src/frameworks/runtime/runtime.ts";
import type { KeyWrite } from "../../../../src/frameworks/runtime/store-writer.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { ScriptedMaster } from "../sdk/scripted-master.ts";

/** The toy core: counts its kill requests. */
interface ToyCore {
  count(): number;
  kill(taskId: string): Promise<void>;
}

async function toyFramework(name: string) {
  const master = await new ScriptedMaster().start();
  onTestFinished(() => master.close());
  const store = new MemoryStore();
  const framework: BuiltInFramework<KeyWrite, ToyCore> = {
    store,
    scheduler: { name, masters: master.address },
    records: {},
    encode: (entry) => entry,
    async recover(stored, ports) {
      let count = Number(stored.find(({ key }) => key === "count")?.value ?? 0);
      const outbox = new Outbox<KeyWrite, SchedulerAction>({
        persist: ports.persist,
        send: (actions) => actions.forEach(ports.send),
      });
      const kill = (taskId: string) =>
        outbox.add({
          entries: [["count", String(++count)]],
          actions: [{ kind: "kill", taskId, reason: { cause: "user" } }],
        });
      return {
        core: { count: () => count, kill },
        roles: ["toys"],
        async handle(input) {
          if (input.kind !== "subscribed") return;
          await outbox.add({ entries: [["framework", JSON.stringify(input.frameworkId)]], actions: [] });
        },
        stop: (cause) => outbox.close(cause),
      };
    },
  };
  const registered = () => vi.waitUntil(() => store.get("framework"), { timeout: 10_000, interval: 5 });
  return { master, store, framework, registered };
}

async function setUp() {
  const clock = new VirtualClock();
  const [primary, second] = [await toyFramework("primary"), await toyFramework("second")];
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  let ids = 0;
  async function startProcess(address: string) {
    const runtime = new FrameworkRuntime(primary.framework, {
      clock,
      logger,
      address,
      random: seededRandom(1),
      newId: () => `id-${++ids}`,
      probe: async () => "alive",
    });
    const added = runtime.add(second.framework);
    runtime.start();
    onTestFinished(async () => {
      await Promise.all([runtime.stop(), clock.advance(1_000)]);
    });
    await clock.advance(0);
    return { runtime, added };
  }
  return { clock, primary, second, logger, startProcess };
}

async function setUpLeader() {
  const cluster = await setUp();
  const leader = await cluster.startProcess("one:1");
  await Promise.all([cluster.primary.registered(), cluster.second.registered()]);
  return { ...cluster, ...leader };
}

it("subscribes with the core's roles suppressed, and sends the core's actions", async () => {
  const { primary, runtime } = await setUpLeader();
  expect(primary.master.calls[0]?.subscribe).toMatchObject({
    framework_info: { name: "primary", roles: ["toys"] },
    suppressed_roles: ["toys"],
  });
  await runtime.core?.kill("t");
  await primary.master.until(() => primary.master.ofType("KILL").length === 1);
});

it("writes the lease and the term key in the format of earlier releases", async () => {
  const { primary, second } = await setUpLeader();
  const lease = await primary.store.get("lease");
  expect(lease?.value).toBe('{"id":"id-1","address":"one:1"}');
  expect((await primary.store.get("turn"))?.value).toBe(String(lease?.version));
  expect((await second.store.get("turn"))?.value).toBe(String(lease?.version));
});

it("recovers every framework's state and id in the standby after a failover", async () => {
  const { clock, primary, second, runtime, added, startProcess } = await setUpLeader();
  const standby = await startProcess("two:1");
  expect([standby.runtime.core, standby.added.core, standby.runtime.leader]).toEqual([
    undefined,
    undefined,
    "one:1",
  ]);
  const oldCore = runtime.core;
  await Promise.all([oldCore?.kill("a"), added.core?.kill("b"), added.core?.kill("c")]);
  runtime.abdicate();
  await clock.advance(0);
  expect([runtime.core, added.core]).toEqual([undefined, undefined]);
  expect([standby.runtime.core?.count(), standby.added.core?.count()]).toEqual([1, 2]);
  await expect(oldCore?.kill("late")).rejects.toThrow("no longer active");
  for (const { master } of [primary, second]) {
    await master.until(() => master.subscribedAs.length === 2);
    expect(master.subscribedAs).toEqual([undefined, "f-1"]);
  }
});

it("restarts only the primary framework when its write fails, and recovers from the store", async () => {
  const { clock, primary, runtime, added } = await setUpLeader();
  const secondCore = added.core;
  vi.spyOn(primary.store, "change").mockRejectedValueOnce(new Error("no quorum"));
  await expect(runtime.core?.kill("t")).rejects.toThrow("no quorum");
  await clock.advance(0);
  expect([runtime.core, runtime.leader]).toEqual([undefined, "one:1"]);
  await clock.advance(1_000);
  expect(runtime.core?.count()).toBe(0);
  expect(added.core).toBe(secondCore);
  expect((await primary.store.get("runtime/faults"))?.value).toContain("no quorum");
  expect(primary.master.ofType("KILL")).toEqual([]);
});

it("fences a failed write of the primary framework that arrives after the restart", async () => {
  const { clock, primary, runtime } = await setUpLeader();
  const change = vi.spyOn(primary.store, "change").mockRejectedValueOnce(new Error("timeout"));
  await expect(runtime.core?.kill("t")).rejects.toThrow("timeout");
  await clock.advance(1_000);
  expect(await primary.store.change(change.mock.calls[0]?.[0] ?? {})).toMatchObject({ ok: false });
});

it("restarts only the failed framework if it is not the primary", async () => {
  const { clock, second, runtime, added } = await setUpLeader();
  const primaryCore = runtime.core;
  vi.spyOn(second.store, "change").mockRejectedValueOnce(new Error("no quorum"));
  await expect(added.core?.kill("t")).rejects.toThrow("no quorum");
  await clock.advance(0);
  expect(added.core).toBeUndefined();
  await clock.advance(1_000);
  expect(added.core?.count()).toBe(0);
  expect(runtime.core).toBe(primaryCore);
});

it("does not restart a framework whose store a later term has claimed", async () => {
  const { clock, second, logger, added } = await setUpLeader();
  await second.store.change({ put: { turn: "1000" } });
  await expect(added.core?.kill("t")).rejects.toThrow("another process");
  const get = vi.spyOn(second.store, "get");
  await clock.advance(10_000);
  expect([added.core, get.mock.calls, logger.error.mock.calls]).toEqual([undefined, [], []]);
});

it("starts the other frameworks although the primary cannot recover", async () => {
  const { clock, primary, startProcess } = await setUp();
  vi.spyOn(primary.framework, "recover").mockRejectedValueOnce(new Error("corrupt"));
  const { runtime, added } = await startProcess("one:1");
  expect([runtime.core, added.core?.count()]).toEqual([undefined, 0]);
  await clock.advance(1_000);
  expect([runtime.core?.count(), added.core?.count()]).toEqual([0, 0]);
});

it.each([
  ["primary", "Framework has been removed", undefined],
  ["second", "Framework has been removed", undefined],
  ["primary", "Framework failed over", "f-1"],
  ["second", "Framework failed over", "f-1"],
] as const)("resubscribes the %s framework after '%s' with the id %s", async (which, message, id) => {
  const cluster = await setUpLeader();
  const { master } = cluster[which];
  master.sendEvent({ type: "ERROR", error: { message } });
  await vi.waitUntil(() => cluster.logger.error.mock.calls.length > 0, { timeout: 10_000, interval: 5 });
  await cluster.clock.advance(1_000);
  await master.until(() => master.subscribedAs.length === 2);
  expect(master.subscribedAs).toEqual([undefined, id]);
});

it("stops after a timeout while a term is stuck in recovery", async () => {
  const { clock, primary, startProcess } = await setUp();
  vi.spyOn(primary.store, "list").mockReturnValue(new Promise(() => undefined));
  const { runtime } = await startProcess("one:1");
  await Promise.all([runtime.stop(), clock.advance(1_000)]);
  expect(await primary.store.get("lease")).toBeUndefined();
});
