// Identical queued requests share one response, which is always built after they arrived.
import { gunzipSync } from "node:zlib";
import { expect, test, vi } from "vitest";
import { TakingOver } from "../../../src/api/answers/handed-over.ts";
import { PAGES_KEPT_MS } from "../../../src/api/limits.ts";
import type { AskedList } from "../../../src/api/types.ts";
import type { Pieces } from "../../../src/contract/composed.ts";
import { gzipOf, packedPiece } from "../../../src/contract/packed-pieces.ts";
import { Follower } from "../../../src/history/index.ts";
import type { FromThread } from "../../../src/host/history.ts";
import { ListDesk } from "../../../src/host/list-desk.ts";
import { asIndex } from "../../../src/kernel/ids.ts";
import { silentTracer } from "../../../src/kernel/ports.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/migrations/index.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { eventually } from "../../support/cluster.ts";
import { Cluster } from "../state/cluster.ts";

const OWN = {
  advertised: { id: "m", host: "127.0.0.1", port: 5050, version: "0" },
  startedAt: 0,
  flags: {},
};

function asking(kind: "state" | "summary", eyes: AskedList["eyes"] = null): AskedList {
  return { question: { kind }, asOf: asIndex(0), own: OWN, eyes, leader: null, isPacked: false };
}

test("identical requests share a response, and a restricted principal gets a separate one", async () => {
  const follower = new Follower(createClusterState(), 0);
  const told: (readonly [ids: string, frameworks: number])[] = [];
  const taking = new TakingOver();
  const take = (message: FromThread): void => {
    if (message.kind !== "list" || message.answer === null) return;
    const text = Buffer.concat(taking.unpack(message.series, message.answer)).toString();
    told.push([message.ids.join(), JSON.parse(text).frameworks.length]);
  };
  const desk = new ListDesk(follower, OWN, take, silentTracer);
  for (const id of [1, 2]) desk.ask(id, asking("state"));
  desk.ask(3, asking("summary"));
  desk.ask(4, asking("state", { caller: { name: "web", role: "framework" }, acls: null }));
  await eventually("the first answers", () => told.length === 3);
  expect(told.toSorted()).toEqual([
    ["1,2", 0],
    ["3", 0],
    ["4", 0],
  ]);

  const cluster = new Cluster();
  cluster.subscribe();
  for (const [i, entry] of cluster.entries().entries())
    follower.take({ index: i + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
  desk.ask(5, asking("state"));
  desk.ask(6, asking("state", { caller: { name: "web", role: "framework" }, acls: null }));
  await eventually("the next answers", () => told.length === 5);
  expect(told.slice(3).toSorted()).toEqual([
    ["5", 1],
    ["6", 0],
  ]);
});

test("compresses responses on the replica, once per state", async () => {
  const flags = Object.fromEntries(Array.from({ length: 1_000 }, (_, i) => [`flag_${i}`, "some value"]));
  const follower = new Follower(createClusterState(), 0);
  const taking = new TakingOver();
  const told: { readonly sent: number; readonly pieces: Pieces }[] = [];
  const take = (message: FromThread): void => {
    if (message.kind !== "list" || message.answer === null) return;
    const { pages, packed } = message.answer;
    told.push({ sent: pages.size + packed.size, pieces: taking.unpack(message.series, message.answer) });
  };
  const desk = new ListDesk(follower, { ...OWN, flags }, take, silentTracer);
  for (const id of [1, 2]) {
    desk.ask(id, { ...asking("state"), isPacked: true });
    await eventually("the answer", () => told.length === id);
  }
  expect(told.map(({ sent }) => sent)).toEqual([2, 0]);
  for (const { pieces } of told) {
    const parts = pieces.map((piece) => taking.packed(piece) ?? packedPiece(piece));
    expect(pieces.some((piece) => taking.packed(piece) !== undefined)).toBe(true);
    expect(gunzipSync(Buffer.concat(gzipOf(parts)))).toEqual(Buffer.concat(pieces));
  }
});

test("expires cached responses that only restricted principals requested", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  try {
    const told: FromThread[] = [];
    const desk = new ListDesk(
      new Follower(createClusterState(), 0),
      OWN,
      (message) => told.push(message),
      silentTracer,
    );
    desk.ask(1, asking("state", { caller: { name: "kim" }, acls: null }));
    while (told.length === 0) await vi.advanceTimersByTimeAsync(1);
    await vi.advanceTimersByTimeAsync(PAGES_KEPT_MS);
    expect(told.map(({ kind }) => kind)).toEqual(["list", "forget"]);
  } finally {
    vi.useRealTimers();
  }
});
