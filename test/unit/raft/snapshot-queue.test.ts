// Concurrent snapshots: their chunks never mix, and the newest wins.
import { setImmediate as nextTick } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../src/kernel/ids.ts";
import type { Input } from "../../../src/raft/io.ts";
import type { Message } from "../../../src/raft/messages.ts";
import { SnapshotQueue } from "../../../src/raft/snapshots/snapshot-queue.ts";
import { SnapshotSave } from "../../../src/raft/snapshots/snapshot-save.ts";
import type { SnapshotMeta } from "../../../src/raft/types.ts";
import { bytes, memberId } from "./support/core-cluster.ts";
import { MemoryStorage } from "./support/memory-storage.ts";
import { VirtualClock } from "./support/virtual-clock.ts";

function harness(waitForLogReset = (): Promise<void> => Promise.resolve(), sending: number[] = []) {
  const clock = new VirtualClock();
  const storage = new MemoryStorage(clock);
  const fed: Input[] = [];
  const failures: unknown[] = [];
  const queue = new SnapshotQueue({
    storage,
    chunkBytes: 4,
    sending: () => sending.map(asIndex),
    waitForLogReset,
    feed: (input) => fed.push(input),
    onFailure: (error) => failures.push(error),
  });
  return { clock, storage, fed, failures, queue };
}

function metaAt(index: number): SnapshotMeta {
  const membership = { voters: [memberId(1)], outgoing: [], learners: [], contacts: {} };
  return { index: asIndex(index), term: asTerm(1), membership };
}

const noop = (): void => undefined;

/** A chunk source that the test controls. */
function createManualSource() {
  const waiting: ((result: IteratorResult<Uint8Array>) => void)[] = [];
  let ended = false;
  const iterator: AsyncIterator<Uint8Array> = {
    next: () => new Promise((resolve) => waiting.push(resolve)),
    return: () => {
      ended = true;
      return Promise.resolve({ done: true, value: undefined });
    },
  };
  return {
    data: { [Symbol.asyncIterator]: () => iterator },
    push: (chunk: string) => waiting.shift()?.({ done: false, value: bytes(chunk) }),
    end: () => waiting.shift()?.({ done: true, value: undefined }),
    isEnded: () => ended,
  };
}

describe("the snapshot queue", () => {
  it("aborts a received snapshot that a local one has superseded", async () => {
    const { clock, storage, fed, queue } = harness();
    queue.receive({ kind: "begin", meta: metaAt(5) });
    void queue.save(metaAt(8), bytes("own"), noop);
    await clock.advance(20);
    queue.receive({ kind: "chunk", meta: metaAt(5), offset: 0, bytes: bytes("old"), done: true });
    await clock.advance(20);
    expect(storage.snapshot()?.index).toBe(8);
    expect(fed.map(({ kind }) => kind)).toEqual(["snapshot-saved", "receive-failed"]);
  });

  it("skips a local snapshot if a newer one was received", async () => {
    const { clock, storage, fed, queue } = harness();
    queue.receive({ kind: "begin", meta: metaAt(9) });
    queue.receive({ kind: "chunk", meta: metaAt(9), offset: 0, bytes: bytes("new"), done: true });
    void queue.save(metaAt(8), bytes("own"), noop);
    await clock.advance(20);
    expect(storage.snapshot()?.index).toBe(9);
    expect(fed.map(({ kind }) => kind)).toEqual(["snapshot-received"]);
  });

  it("publishes no snapshot while the log is being reset to the previous one", async () => {
    let open = noop;
    const gate = new Promise<void>((resolve) => {
      open = resolve;
    });
    const { clock, storage, queue } = harness(() => gate);
    queue.receive({ kind: "begin", meta: metaAt(9) });
    queue.receive({ kind: "chunk", meta: metaAt(9), offset: 0, bytes: bytes("new"), done: true });
    void queue.save(metaAt(10), bytes("own"), noop);
    await clock.advance(20);
    expect(storage.snapshot()).toBeUndefined();
    open();
    await clock.advance(20);
    expect(storage.snapshot()?.index).toBe(10);
  });

  it("serves chunks of the newest snapshot only", async () => {
    const { clock, queue } = harness();
    const sent: Message[] = [];
    const request = { to: memberId(2), term: asTerm(1), meta: metaAt(5), offset: 0, length: 4 };
    void queue.save(metaAt(5), bytes("12345"), noop);
    await clock.advance(20);
    queue.serve(request, memberId(1), (message) => sent.push(message));
    queue.serve({ ...request, offset: 4 }, memberId(1), (message) => sent.push(message));
    void queue.save(metaAt(6), bytes("another"), noop);
    await clock.advance(20);
    queue.serve(request, memberId(1), (message) => sent.push(message));
    await clock.advance(30);
    const source = sent.map((message) =>
      message.kind === "snapshot-chunk" ? [message.offset, message.done] : [],
    );
    expect(source).toEqual([
      [0, false],
      [4, true],
    ]);
  });

  it("reports a failure once and does nothing more", async () => {
    const { clock, storage, fed, failures, queue } = harness();
    storage.broken = true;
    void queue.save(metaAt(5), bytes("x"), noop);
    void queue.save(metaAt(6), bytes("y"), noop);
    await clock.advance(20);
    expect([fed, failures.length]).toEqual([[], 1]);
  });

  it("serves, receives and restores while a local snapshot is being written", async () => {
    const { clock, storage, fed, queue } = harness();
    const sent: Message[] = [];
    void queue.save(metaAt(5), bytes("five"), noop);
    await clock.advance(10);
    const source = createManualSource();
    let saved = false;
    void queue.save(metaAt(8), source.data, () => {
      saved = true;
    });
    await clock.advance(10);
    source.push("eig");
    const request = { to: memberId(2), term: asTerm(1), meta: metaAt(5), offset: 0, length: 4 };
    queue.serve(request, memberId(1), (message) => sent.push(message));
    await clock.advance(10);
    expect(sent).toHaveLength(1);
    source.push("ht");
    await clock.advance(10);
    expect([storage.snapshot()?.index, saved]).toEqual([5, false]);
    source.end();
    await clock.advance(10);
    expect([storage.snapshot()?.index, saved]).toEqual([8, true]);
    expect(fed.map(({ kind }) => kind)).toEqual(["snapshot-saved", "snapshot-saved"]);
  });

  it("aborts a local snapshot as soon as a newer one is received, and saves the next", async () => {
    const { clock, storage, fed, failures, queue } = harness();
    const source = createManualSource();
    let saved = 0;
    void queue.save(metaAt(8), source.data, () => saved++);
    await clock.advance(10);
    queue.receive({ kind: "begin", meta: metaAt(9) });
    queue.receive({ kind: "chunk", meta: metaAt(9), offset: 0, bytes: bytes("new"), done: true });
    void queue.save(metaAt(10), bytes("ten"), () => saved++);
    await clock.advance(20);
    expect(source.isEnded()).toBe(true);
    expect(storage.snapshot()?.index).toBe(10);
    expect([fed.map(({ kind }) => kind), saved, failures]).toEqual([
      ["snapshot-received", "snapshot-saved"],
      1,
      [],
    ]);
  });

  it("stops without waiting for a stalled state machine", async () => {
    const { clock, storage, fed, queue } = harness();
    const source = createManualSource();
    void queue.save(metaAt(8), source.data, noop);
    void queue.save(metaAt(9), bytes("nine"), noop);
    await clock.advance(10);
    let stopped = false;
    void queue.stop().then(() => {
      stopped = true;
    });
    await clock.advance(10);
    expect([stopped, source.isEnded(), storage.snapshot(), fed]).toEqual([true, true, undefined, []]);
  });

  it("publishes nothing while a queued task reads the previous snapshot", async () => {
    const { clock, storage, queue } = harness();
    void queue.save(metaAt(5), bytes("five"), noop);
    await clock.advance(10);
    let finish = noop;
    void queue.run(
      () =>
        new Promise((resolve) => {
          finish = resolve;
        }),
    );
    void queue.save(metaAt(8), bytes("eight"), noop);
    await clock.advance(20);
    expect(storage.snapshot()?.index).toBe(5);
    finish();
    await clock.advance(20);
    expect(storage.snapshot()?.index).toBe(8);
  });

  it("coalesces duplicate requests for a chunk", async () => {
    const { clock, storage, queue } = harness();
    void queue.save(metaAt(5), bytes("five"), noop);
    await clock.advance(10);
    const sent: Message[] = [];
    const request = { to: memberId(2), term: asTerm(1), meta: metaAt(5), offset: 0, length: 4 };
    storage.delayMs = 100;
    for (let i = 0; i < 5; i++) queue.serve(request, memberId(1), (message) => sent.push(message));
    await clock.advance(1000);
    expect(sent.length).toBe(1);
    queue.serve(request, memberId(1), (message) => sent.push(message));
    await clock.advance(1000);
    expect(sent.length).toBe(2);
  });
});

describe("a snapshot that is being saved", () => {
  it("does not retain chunks that storage has consumed", async () => {
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const yielded: WeakRef<Uint8Array>[] = [];
    async function* source(): AsyncGenerator<Uint8Array> {
      for (let i = 0; i < 40; i++) {
        const chunk = new Uint8Array(1024);
        yielded.push(new WeakRef(chunk));
        yield chunk;
      }
    }
    const chunks = new SnapshotSave(source(), () => Promise.resolve(null)).chunks();
    for (let i = 0; i < 40; i++) await chunks.next();
    await nextTick();
    collect();
    expect(yielded.filter((chunk) => chunk.deref() !== undefined).length).toBeLessThan(5);
    await chunks.return(undefined);
  });
});
