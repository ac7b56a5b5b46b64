// What the runner and the list of Kubernetes clusters do about unreadable records and new record versions.
import { expect, onTestFinished, test, vi } from "vitest";
import { Registry } from "../../../../src/frameworks/kubernetes/hosting/registry.ts";
import type { RuntimePorts } from "../../../../src/frameworks/runtime/core.ts";
import { StepDriver } from "../../../../src/frameworks/runtime/driver.ts";
import { FAULTS_KEY } from "../../../../src/frameworks/runtime/faults.ts";
import {
  QUARANTINED_OWNERS_MAX,
  RESTART_DELAY_MS,
  STORE_RECHECK_MS,
} from "../../../../src/frameworks/runtime/limits.ts";
import {
  decodeRecord,
  encodeRecord,
  nextVersion,
  recordType,
} from "../../../../src/frameworks/runtime/records/codec.ts";
import { Quarantine } from "../../../../src/frameworks/runtime/records/quarantine.ts";
import { number, record } from "../../../../src/frameworks/runtime/records/schemas.ts";
import { TermRecords } from "../../../../src/frameworks/runtime/records/term-records.ts";
import { type BuiltInFramework, FrameworkRunner } from "../../../../src/frameworks/runtime/runner.ts";
import { quarantinedPorts, SERVICES_OWNERSHIP } from "../../../../src/frameworks/services/store/ownership.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { recorded } from "../../../records/recorded.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { ScriptedMaster } from "../sdk/scripted-master.ts";

const TIMER = nextVersion(recordType(record<{ seconds: number }>({ seconds: number }, {})), {
  since: 13,
  schema: record<{ ms: number }>({ ms: number }, {}),
  upgrade: ({ seconds, ...rest }) => ({ ...rest, ms: seconds * 1_000 }),
  downgrade: ({ ms, ...rest }) => ({ ...rest, seconds: ms / 1_000 }),
});

type Entry = readonly [key: string, value: { ms: number } | undefined];
type Toy = RuntimePorts<Entry> & { readonly timers: object };

async function start(put: Record<string, string>) {
  const master = await new ScriptedMaster().start();
  const logFormat = vi.fn(async (): Promise<number | undefined> => undefined);
  const [clock, store] = [new VirtualClock(), Object.assign(new MemoryStore(), { logFormat })];
  await store.change({ put });
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const framework: BuiltInFramework<Entry, Toy> = {
    store,
    scheduler: { name: "toy", masters: master.address },
    records: { timer: TIMER },
    ownership: () => ({
      ownersOf: ({ key }) => key.split("/").slice(1, 2),
      ownerOfTask: (id) => id,
      describe: (id) => id,
    }),
    encode: ([key, value], format) => [key, value && encodeRecord(TIMER, key, value, format)],
    async recover(stored, ports) {
      const own = stored.filter(({ key }) => key.startsWith("timer"));
      const timers = Object.fromEntries(own.map((each) => [each.key, decodeRecord(TIMER, each)]));
      return {
        core: { ...ports, timers },
        roles: ["*"],
        handle: async () => undefined,
        stop: () => undefined,
      };
    },
  };
  const runner = new FrameworkRunner(framework, { clock, logger, random: seededRandom(1) });
  onTestFinished(() => runner.stop().then(() => master.close()));
  await runner.start(1);
  const json = async (key: string) => JSON.parse((await store.get(key))?.value ?? "null");
  const toy = () => runner.core ?? expect.fail("the framework is not active");
  const nextTerm = (before: Toy | undefined) =>
    vi.waitUntil(() => clock.advance(RESTART_DELAY_MS).then(() => runner.core !== before && runner.core), {
      timeout: 30_000,
      interval: 1,
    });
  return { clock, store, framework, runner, json, toy, nextTerm };
}

test("a new version is written only after the upgrade is finalized, and without a restart", async () => {
  const { clock, store, json, toy } = await start({
    "timer/a": '{"seconds":1,"later":true}',
    "timer/b": '{"ms":5,"recordVersion":2}',
  });
  const { timers, persist } = toy();
  expect(timers).toEqual({ "timer/a": { ms: 1_000, later: true }, "timer/b": { ms: 5 } });
  for (const [format, stored] of [
    [undefined, { seconds: 2 }],
    [12, { seconds: 2 }],
    [13, { ms: 2_000, recordVersion: 2 }],
  ] as const) {
    store.logFormat.mockResolvedValue(format);
    await clock.advance(STORE_RECHECK_MS);
    await persist([[["timer/a", { ms: 2_000 }]]]);
    expect(await json("timer/a")).toEqual(stored);
  }
  store.logFormat.mockClear();
  await clock.advance(10 * STORE_RECHECK_MS);
  expect(store.logFormat).not.toHaveBeenCalled();
});

test("a core can neither see nor change the records of a quarantined owner, until the repair", async () => {
  const valid = '{"seconds":1}';
  const { store, json, toy, nextTerm } = await start({
    "timer/a/1": '{"recordVersion":3}',
    "timer/a/2": valid,
    "timer/b": valid,
  });
  expect(Object.keys(toy().timers)).toEqual(["timer/b"]);
  expect((await json(FAULTS_KEY)).unreadable).toMatchObject([{ key: "timer/a/1", owners: ["a"] }]);
  for (const value of [{ ms: 1 }, undefined]) {
    const before = toy();
    await expect(before.persist([[["timer/a/1", value]]])).rejects.toThrow();
    await nextTerm(before);
  }
  expect(await json("timer/a/1")).toEqual({ recordVersion: 3 });
  await store.change({ put: { "timer/a/1": valid } });
  await nextTerm(toy());
  expect(Object.keys(toy().timers)).toHaveLength(3);
  expect((await json(FAULTS_KEY)).unreadable).toBeUndefined();
});

const MANY = Array.from({ length: QUARANTINED_OWNERS_MAX + 1 }, (_, index) => `timer/${index}`);

test.each([[["framework"]], [MANY]])(
  "%s suspend the framework, which writes nothing until the repair",
  async (keys) => {
    const { clock, store, runner, json, nextTerm } = await start(
      Object.fromEntries(keys.map((key) => [key, "{}"])),
    );
    expect(runner.error).toContain(`the record "${keys[0]}" in the store toy is invalid`);
    expect((await json(FAULTS_KEY)).unreadable).toHaveLength(keys.length);
    const before = await store.list();
    await clock.advance(60_000);
    expect([runner.core, await store.list()]).toEqual([undefined, before]);
    await store.change({ delete: keys });
    await nextTerm(undefined);
    expect(await json(FAULTS_KEY)).toBeNull();
  },
);

test("nothing is quarantined until the framework has adjusted its store to a restore", async () => {
  const { store, framework } = await start({ "timer/a": "{}" });
  const open = async () =>
    new TermRecords("toy", framework, {
      ...(await store.list()),
      restore: { revision: 9, at: 0, backupAt: 0 },
    });
  expect((await open()).quarantine).toBeUndefined();
  await store.change({ put: { restore: "9" } });
  expect((await open()).quarantine).toBeDefined();
});

test("the config files of an unreadable record are not collected", async () => {
  const [kept, unused] = [`config/${"a".repeat(64)}`, `config/${"b".repeat(64)}`];
  const user = (contentKey: string) => JSON.stringify({ seconds: 1, configs: [{ contentKey }] });
  const { json, toy } = await start({
    [kept]: '"eA=="',
    [unused]: '"eA=="',
    "timer/a": user(kept).slice(0, -1),
    "timer/b": user(unused),
  });
  await toy().persist([[["timer/b", undefined]]]);
  expect([await json(kept), await json(unused)]).toEqual(["eA==", null]);
});

test("an invalid record is not written, and the request that repeats it is set aside", async () => {
  const { clock, store, json, toy, nextTerm } = await start({});
  store.logFormat.mockResolvedValue(13);
  await clock.advance(STORE_RECHECK_MS);
  const nothing = () => undefined;
  const request = () =>
    new StepDriver<Entry[], never, Entry, never>(
      {
        begin: () => [],
        handle: nothing,
        onTimer: nothing,
        finish: (entries) => [{ entries, actions: [] }],
        wakeInMs: () => Number.POSITIVE_INFINITY,
        perform: nothing,
      },
      toy(),
    ).run((entries) => entries.push(["timer/a", {} as never]), {
      audit: { principal: "kim", action: "set", about: ["a"] },
    });
  for (let failures = 0; failures < 4; failures++) {
    const before = toy();
    await expect(request()).rejects.toThrow("failed and is restarting");
    await nextTerm(before);
  }
  await expect(request()).rejects.toThrow("set aside");
  expect(await json("timer/a")).toBeNull();
  expect((await json(FAULTS_KEY)).last.error).toContain("ms is missing");
});

test("a service takes the others of its deployment into quarantine, and a group its members", () => {
  const entries = Object.entries({
    "spec//a@1": '{"portDefinitions":[{"port":10007',
    "deployment/d": '{"steps":[],"after":{"/a":"1","/b":"1"}}',
    "claims/b": "",
    "group//": "",
    "group//shop": "",
    "wanted//shop/web": "",
    "wanted//shopping": "",
  }).map(([key, value]) => ({ key, value }));
  const after = (key: string) => Quarantine.of("", SERVICES_OWNERSHIP, entries, [{ key, reason: "" }]);
  expect(after("spec//a@1")?.entries).toEqual(entries.slice(0, 3));
  expect(quarantinedPorts(after("spec//a@1"))).toEqual([10_007]);
  expect(after("group//shop")?.entries).toEqual(entries.slice(4, 6));
  expect(after("group//")).toBeUndefined();
});

test("an unreadable Kubernetes cluster is reported and kept, and the others are served", async () => {
  const store = new MemoryStore();
  const valid = recorded("f4763dd8", "kubernetes").find(({ key }) => key === "cluster/dev")?.value ?? "";
  await store.change({ put: { "cluster/dev": valid, "cluster/bad": '{"spec":{}}' } });
  const registry = new Registry({ store, clock: new VirtualClock(), onChange: vi.fn(), onError: vi.fn() });
  await registry.loaded();
  expect(registry.clusters).toEqual([JSON.parse(valid)]);
  const error = 'the record "cluster/bad" in the store kubernetes is invalid: spec/name is missing';
  await expect(registry.remove("bad")).rejects.toThrow(error);
  await expect(registry.put({ spec: { ...JSON.parse(valid).spec, name: "bad" } }, [])).rejects.toThrow(error);
  expect(await registry.setApiServers("dev", [])).toBe(true);
  await registry.reportUnreadable();
  expect((await store.get(FAULTS_KEY))?.value).toContain("cluster/bad");
});
