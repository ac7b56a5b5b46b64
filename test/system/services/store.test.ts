// Tests the key-value store through the SDK across a leader failover.
// Guards: data.
import { rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Store, type StoreWatchEvent } from "../../../src/frameworks/sdk/index.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const KEY = join(tmpdir(), `store-${process.pid}.key`);
const CHANGES = 60;
const KILL_AT = 20;

let cluster: TestCluster;

beforeAll(async () => {
  await writeFile(KEY, "a key that only this test knows, of 50 characters..");
  cluster = await startTestCluster({ agents: 0, masterFlags: ["--store-key", KEY] });
});

afterAll(async () => {
  await cluster.destroy();
  await rm(KEY);
}, 60_000);

test("two writers lose no change and a watcher misses none while the leader is killed", async () => {
  const leader = await cluster.ready();
  const [a, b, reader] = [1, 2, 3].map(() => new Store({ masters: cluster.apis, name: "counts" }));
  if (a === undefined || b === undefined || reader === undefined) throw new Error("no stores");
  const watched = follow(reader, CHANGES);
  let killed: Promise<boolean> | undefined;
  const counted = (count: number): void => {
    if (count >= KILL_AT) killed ??= leader.stop("SIGKILL");
  };
  await Promise.all([countTo(a, CHANGES, counted), countTo(b, CHANGES, counted)]);
  const event = await watched;
  expect(killed).toBeDefined();
  expect(event.map(({ put }) => Number(put[0]?.value))).toEqual(
    Array.from({ length: CHANGES }, (_, i) => i + 1),
  );
  await b.change({ put: { password: { value: "sesame", secret: true } } });
  expect(await a.get("password")).toMatchObject({ value: "sesame", secret: true });
}, 120_000);

test("store put --expect rejects a version mismatch", async () => {
  const env = { TEPUI_MASTER: cluster.apis.join(",") };
  const put = (value: string) =>
    tepui(["store", "put", "notes", "greeting", value, "--expect", "0"], { env });
  expect(await put("hello")).toMatchObject({ code: 0 });
  expect(await put("good night")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("version mismatch"),
  });
  expect(await tepui(["store", "ls", "notes"], { env })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/greeting +\d+ +5\n/),
  });
}, 60_000);

/** Increments the shared counter with compare-and-set. */
async function countTo(store: Store, end: number, counted: (count: number) => void): Promise<void> {
  for (;;) {
    const entry = await store.get("count");
    const count = Number(entry?.value ?? 0) + 1;
    if (count > end) return;
    const done = await store.change({ expect: { count: entry?.version ?? 0 }, put: { count: `${count}` } });
    if (done.ok) counted(count);
  }
}

async function follow(store: Store, end: number): Promise<Extract<StoreWatchEvent, { kind: "changed" }>[]> {
  const changes: Extract<StoreWatchEvent, { kind: "changed" }>[] = [];
  for await (const event of store.watch("count", 0)) {
    if (event.kind !== "changed") throw new Error("the watch missed a change");
    changes.push(event);
    if (changes.length === end) break;
  }
  return changes;
}
