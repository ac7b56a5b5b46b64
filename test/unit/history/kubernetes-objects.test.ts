// Writes of Kubernetes' objects stay out of the history and its views.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { describeEvent } from "../../../src/debugger/index.ts";
import { ChangeTracker, HistoryReader, LogFollower, SegmentCache } from "../../../src/history/index.ts";
import { compressors } from "../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { Cluster } from "../state/support/cluster.ts";

const KEY = "object:/registry/pods/default/web";

test("the history has neither the objects nor their events, and other stores keep their versions", async ({
  onTestFinished,
}) => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-history-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  const tracker = new ChangeTracker(follower);
  function write(name: string, value: string) {
    cluster.do({
      kind: "change-store",
      store: { owner: "", name },
      expect: [],
      put: [{ key: KEY, value }],
      deleted: [],
    });
    for (const entry of cluster.entries().slice(follower.index))
      follower.apply({ index: follower.index + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
    return tracker.take(0).touched;
  }

  expect(write("kubernetes-dev.data", "x".repeat(100_000))).not.toContain("stores");
  expect(cluster.entries().at(-1)?.events.map(describeEvent)).toEqual([
    `StoreChanged kubernetes-dev.data: put ${KEY}`,
  ]);
  expect(write("kubernetes-dev", "1")).toContain("stores");
  expect([...follower.state.stores.all.values()]).toEqual([cluster.state.stores.all.get("/kubernetes-dev")]);
  expect(follower.currentSegment().segment.entries.filter(({ payload }) => payload.length > 10_000)).toEqual(
    [],
  );
  expect([...new LogFollower(cluster.state, 0).state.stores.all.keys()]).toEqual(["/kubernetes-dev"]);

  const reader = new HistoryReader(await SegmentCache.open(createNodeDisk(dir), compressors()), [follower]);
  const query = { about: null, without: new Set<never>(), limit: 100 };
  const { events } = await reader.events({
    from: { kind: "index", index: 0 },
    to: { kind: "now" },
    ...query,
  });
  expect(events.filter(({ kind }) => kind === "StoreChanged").map(({ text }) => text)).toEqual([
    `StoreChanged kubernetes-dev: put ${KEY} = "1"`,
  ]);
});
