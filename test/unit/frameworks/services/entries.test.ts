// The core's entries survive a round trip through the store.
import { expect, test } from "vitest";
import { CHANGE_KEYS_MAX } from "../../../../src/frameworks/runtime/limits.ts";
import { StoreWriter } from "../../../../src/frameworks/runtime/store-writer.ts";
import { keyOf, type StateEntry } from "../../../../src/frameworks/services/core/state/entries.ts";
import type { Deployment, Instance, RunSpec } from "../../../../src/frameworks/services/model.ts";
import { decodeEntries, encodeValue } from "../../../../src/frameworks/services/store/codec.ts";
import { STORE_VALUE_CHARACTERS_MAX } from "../../../../src/state/limits.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

async function write(
  store: MemoryStore,
  leaseVersion: number,
  entries: readonly StateEntry[],
): Promise<void> {
  const groups = entries.map((entry) => [[keyOf(entry), encodeValue(entry)] as const]);
  await (await StoreWriter.claim(store, leaseVersion, { holdsLease: true })).write(groups);
}

function specOf(version: string): RunSpec {
  const definition = { id: "/a/web@1", containers: [], role: "*", scaling: { kind: "fixed", instances: 1 } };
  return {
    kind: "pod",
    definition: { ...definition, executorResources: {}, scheduling: {}, version },
  } as RunSpec;
}

const [old, next] = [specOf("2026-01-01T00:00:00.000Z"), specOf("2026-01-02T00:00:00.000Z")];

const deployment: Deployment = {
  id: "d",
  version: next.definition.version,
  steps: [[{ action: "RestartPod", specId: "/a/web@1" }]],
  step: 0,
  startedAt: 1,
  before: new Map([
    ["/a/web@1", old],
    ["/new", undefined],
  ]),
  after: new Map([["/a/web@1", next]]),
};

const instance: Instance = {
  id: "a_web.instance-1",
  specId: "/a/web@1",
  specVersion: old.definition.version,
  incarnation: 1,
  condition: "Scheduled",
  goal: "Running",
  since: 1,
  tasks: {},
};

const all: readonly StateEntry[] = [
  { kind: "framework", value: "f" },
  { kind: "group", id: "/a", value: { id: "/a", dependencies: [], version: "v" } },
  { kind: "spec", id: "/a/web@1", version: old.definition.version, value: old },
  { kind: "spec", id: "/a/web@1", version: next.definition.version, value: next },
  { kind: "wanted", id: "/a/web@1", value: next.definition.version },
  { kind: "instance", id: instance.id, value: instance },
  { kind: "deployment", id: "d", value: deployment },
  { kind: "delay", id: "/a/web@1", value: { specVersion: "v", ms: 1, until: 2 } },
];

test("reads back every kind of entry, and ignores other keys", async () => {
  const store = new MemoryStore();
  await store.change({ put: { lease: "{}", "secret/x": "no JSON" } });
  const { version = 0 } = (await store.get("lease")) ?? {};
  await write(store, version, all);
  const read = decodeEntries((await store.list()).entries);
  const sorted = (entries: readonly StateEntry[]) =>
    entries.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  expect(sorted(read)).toEqual(sorted(all));
});

test("does not mistake a pruned version for a deleted run spec", () => {
  const entry: StateEntry = { kind: "deployment", id: "d", value: deployment };
  const [read] = decodeEntries([{ key: "deployment/d", value: encodeValue(entry) ?? "", version: 1 }]);
  expect(read?.kind === "deployment" && [...(read.value?.before.keys() ?? [])]).toEqual(["/new"]);
});

test("a deployment of ten thousand apps fits into one store value", () => {
  const ids = Array.from({ length: 10_000 }, (_, i) => `/shop/team-${i % 100}/service-${i}`);
  const large: Deployment = {
    ...deployment,
    steps: [ids.map((specId) => ({ action: "StopApplication", specId }))],
    before: new Map(ids.map((id) => [id, undefined])),
    after: new Map(ids.map((id) => [id, undefined])),
  };
  const value = encodeValue({ kind: "deployment", id: "d", value: large }) ?? "";
  expect(value.length).toBeLessThan(STORE_VALUE_CHARACTERS_MAX / 2);
  expect(decodeEntries([{ key: "deployment/d", value, version: 1 }])).toEqual([
    { kind: "deployment", id: "d", value: large },
  ]);
});

test("names the key of a corrupt entry", () => {
  expect(() => decodeEntries([{ key: "instance/x", value: "{", version: 1 }])).toThrow('"instance/x"');
});

test("splits many entries into several changes, in order", async () => {
  const store = new MemoryStore();
  await store.change({ put: { lease: "{}" } });
  const entries = Array.from({ length: CHANGE_KEYS_MAX + 1 }, (_, i): StateEntry => {
    return { kind: "wanted", id: `/${i}`, value: "v" };
  });
  await write(store, 1, entries);
  expect((await store.get(`wanted//${CHANGE_KEYS_MAX - 1}`))?.version).toBe(3);
  expect((await store.get(`wanted//${CHANGE_KEYS_MAX}`))?.version).toBe(4);
});
