// The Raft thread's outbox sends small committed entries together, and keeps their order with other messages.
import { expect, test } from "vitest";
import { asIndex, asTerm } from "../../../src/kernel/ids.ts";
import { unbundleEntries } from "../../../src/master/consensus/entry-bundle.ts";
import type { ToDecider } from "../../../src/master/consensus/messages.ts";
import { Outbox } from "../../../src/master/consensus/outbox.ts";
import { ENTRIES_HELD_BYTES_MAX, ENTRIES_INTERVAL_MS } from "../../../src/master/limits.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";

test("holds small entries until the interval ends, another message follows, or an index is skipped", async () => {
  const clock = new VirtualClock();
  const sent: unknown[] = [];
  const post = (message: ToDecider) =>
    sent.push(
      message.kind === "entries" ? unbundleEntries(message.entries).map(({ index }) => index) : message.kind,
    );
  const outbox = new Outbox({ post, listen: () => undefined }, clock);
  const commit = (index: number, bytes = 1) =>
    outbox.postEntries([{ index: asIndex(index), term: asTerm(1), payload: new Uint8Array(bytes) }]);

  for (const index of [1, 2, 3]) commit(index);
  expect(sent).toEqual([[1]]);
  await clock.advance(ENTRIES_INTERVAL_MS);
  expect(sent.splice(0)).toEqual([[1], [2, 3]]);

  for (const index of [4, 6]) commit(index);
  outbox.post({ kind: "committed", index: asIndex(7) });
  commit(8, ENTRIES_HELD_BYTES_MAX);
  expect(sent).toEqual([[4], [6], "committed", [8]]);
});
