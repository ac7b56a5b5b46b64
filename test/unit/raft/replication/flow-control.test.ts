// The leader's flow control, and recovery from lost messages.
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { becomeSnapshot, type Progress } from "../../../../src/raft/replication/progress.ts";
import {
  lowestNeededIndex,
  snapshotsBeingSent,
  snapshotToSend,
} from "../../../../src/raft/snapshots/snapshots.ts";
import { bytes, CoreCluster, entriesOfTerms, entry, logOf, memberId, text } from "../support/core-cluster.ts";
import { accepted, append, from, heartbeatReply, ofKind, SingleCore } from "../support/single-core.ts";

const propose = (text: string) => ({ kind: "propose", payloads: [bytes(text)] }) as const;

function progressOf(core: SingleCore, number: number): Progress {
  const { role } = core.state;
  const progress = role.kind === "leader" ? role.progress.get(memberId(number)) : undefined;
  if (progress === undefined) throw new Error("no progress");
  return progress;
}

describe("replication", () => {
  it("probes with one append until it gets a response, then pipelines", () => {
    const core = new SingleCore();
    core.becomeLeader();
    expect(progressOf(core, 2).mode.kind).toBe("probe");
    expect(ofKind(core.step(propose("a")), "append")).toEqual([]);
    core.receive(accepted(2, 1, 1));
    expect(progressOf(core, 2).mode.kind).toBe("replicate");
    for (const text of ["b", "c"]) {
      expect(ofKind(core.step(propose(text)), "append").map(({ to }) => to)).toEqual([memberId(2)]);
    }
  });

  it("stops at the inflight message limit and resumes with each response", () => {
    const core = new SingleCore({ tuning: { inflightMessagesMax: 2 } });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const sent = ["a", "b", "c", "d"].map((text) => ofKind(core.step(propose(text)), "append").length);
    expect(sent).toEqual([1, 1, 0, 0]);
    const next = ofKind(core.receive(accepted(2, 1, 2)), "append");
    expect(next.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([[3, 2]]);
  });

  it("stops at the inflight byte limit", () => {
    const core = new SingleCore({ tuning: { inflightBytesMax: 200 } });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const sent = Array.from({ length: 4 }, () => ofKind(core.step(propose("x".repeat(90))), "append").length);
    expect(sent).toEqual([1, 1, 0, 0]);
  });

  it("splits messages at the size limit", () => {
    const core = new SingleCore({ tuning: { messageBytesMax: 250 } });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const out = core.step({
      kind: "propose",
      payloads: Array.from({ length: 5 }, () => bytes("x".repeat(90))),
    });
    expect(ofKind(out, "append").map(({ entries }) => entries.length)).toEqual([2, 2, 1]);
  });

  it("a heartbeat response repeats the probe and reveals lost appends", () => {
    const core = new SingleCore();
    core.becomeLeader();
    expect(ofKind(core.receive(heartbeatReply(2, 1, 0)), "append")).toHaveLength(1);
    core.receive(accepted(2, 1, 1));
    core.step(propose("lost"));
    const probe = ofKind(core.receive(heartbeatReply(2, 1, 0)), "append");
    expect(probe.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([[2, 0]]);
    const repair = core.receive({
      kind: "append-rejected",
      ...from(2, 1),
      prevIndex: asIndex(2),
      hintIndex: asIndex(1),
      hintTerm: asTerm(1),
    });
    expect(ofKind(repair, "append")[0]?.entries).toHaveLength(1);
  });

  it("ignores a stale rejection", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.step(propose("a"));
    core.receive(accepted(2, 1, 2));
    const stale = {
      kind: "append-rejected",
      ...from(2, 1),
      prevIndex: asIndex(2),
      hintIndex: asIndex(2),
      hintTerm: asTerm(1),
    } as const;
    expect(core.receive(stale).messages).toEqual([]);
    expect(progressOf(core, 2)).toMatchObject({ match: 2, next: 3 });
  });

  it("probes an unreachable member from its match index", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.step(propose("a"));
    core.step({ kind: "unreachable", member: memberId(2) });
    expect(progressOf(core, 2)).toMatchObject({ match: 1, next: 2, inflightBytes: 0 });
    expect(ofKind(core.step(propose("b")), "append")).toEqual([]);
    const again = ofKind(core.receive(heartbeatReply(2, 1, 0)), "append");
    expect(again.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([[1, 0]]);
    const resumed = ofKind(core.receive(accepted(2, 1, 1)), "append");
    expect(resumed.map(({ prevIndex, entries }) => [prevIndex, entries.length])).toEqual([[1, 2]]);
  });

  it("sends a new commit index at the next tick instead of the next heartbeat", () => {
    const core = new SingleCore({
      tuning: { heartbeatTicks: 1000, electionMinTicks: 3000, electionMaxTicks: 4000 },
    });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const heartbeats = ofKind(core.tick(), "heartbeat");
    expect(heartbeats.map(({ to, commit }) => [to, commit])).toEqual([[memberId(2), 1]]);
    expect(core.tick().messages).toEqual([]);
  });
});

describe("conflicts", () => {
  it("are found in one step per term, not one per entry (§5.3)", () => {
    const cluster = new CoreCluster(3);
    const terms = (counts: readonly number[]): number[] =>
      counts.flatMap((count, i) => Array.from({ length: count }, () => i + 1));
    const histories = [terms([1, 0, 0, 30, 1]), terms([1, 40, 40]), terms([1, 0, 0, 30, 1])];
    histories.forEach((history, i) => {
      const member = cluster.member(i + 1);
      member.disk.entries = entriesOfTerms(...history);
      member.disk.hardState = { term: asTerm(5), votedFor: null, healing: false };
      cluster.restart(i + 1);
    });
    cluster.elect(1);
    const rounds = cluster
      .member(1)
      .outputs.flatMap(({ messages }) =>
        messages.filter(({ kind, to }) => kind === "append" && to === memberId(2)),
      );
    expect(logOf(cluster.core(2))).toEqual(logOf(cluster.core(1)));
    expect(rounds.length).toBeLessThan(8);
  });
});

const snapshotAt5 = {
  index: asIndex(5),
  term: asTerm(1),
  membership: { voters: [1, 2, 3].map(memberId), outgoing: [], learners: [], contacts: {} },
};

/** A leader that has started sending its snapshot to member 2, with a window of two four-byte chunks. */
function sendingSnapshot(): SingleCore {
  const tuning = { snapshotChunkBytes: 4, snapshotWindowChunks: 2, laggardTicks: 30 };
  const core = new SingleCore({ term: 1, snapshot: snapshotAt5, tuning });
  core.becomeLeader();
  const rejection = { kind: "append-rejected", ...from(2, 2), prevIndex: asIndex(5) } as const;
  const first = core.receive({ ...rejection, hintIndex: asIndex(1), hintTerm: asTerm(1) });
  expect(first.chunkRequests.map(({ offset }) => offset)).toEqual([0, 4]);
  return core;
}

describe("catching up by snapshot", () => {
  it("sends chunks, then continues with entries", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.crash(3);
    cluster.propose(1, "a", "b", "c");
    cluster.settle();
    cluster.snapshot(1);
    cluster.restart(3);
    cluster.propose(1, "d");
    cluster.settle();
    cluster.tick(1, 2);
    cluster.settle();
    const chunkCount = cluster.member(1).disk.snapshotBytes.length / cluster.chunkBytes;
    const received = cluster.member(3).outputs.flatMap(({ receive }) => receive);
    expect(received.filter(({ kind }) => kind === "chunk")).toHaveLength(Math.ceil(chunkCount));
    expect(logOf(cluster.core(3))).toEqual(["1:d"]);
    expect(cluster.member(3).applied).toEqual(cluster.member(1).applied);
  });

  it("resends a lost chunk, and switches to a newer snapshot if there is one", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.crash(3);
    cluster.propose(1, "a", "b", "c");
    cluster.settle();
    cluster.snapshot(1);
    cluster.restart(3);
    cluster.propose(1, "d");
    cluster.settle(({ kind }) => kind !== "snapshot-chunk");
    expect(cluster.drop(({ kind }) => kind === "snapshot-chunk")).toBe(4);
    cluster.snapshot(1);
    for (let i = 0; i < 12; i++) {
      cluster.tick(1);
      cluster.settle();
    }
    expect(cluster.core(3).log.baseIndex).toBe(5);
    expect(cluster.member(3).applied).toEqual(cluster.member(1).applied);
  });

  /** Members 2, 3 and so on are receiving these snapshots. The newest is at index 9. */
  function sending(indexes: readonly number[]): SingleCore {
    const membership = { ...snapshotAt5.membership, voters: [1, 2, 3, 4, 5, 6, 7, 8, 9].map(memberId) };
    const snapshotAt = (index: number) => ({ ...snapshotAt5, membership, index: asIndex(index) });
    const core = new SingleCore({ term: 1, snapshot: snapshotAt(5) });
    core.becomeLeader();
    for (const [at, index] of indexes.entries())
      becomeSnapshot(progressOf(core, at + 2), snapshotAt(index), core.state.now);
    core.state.snapshot = snapshotAt(9);
    return core;
  }

  it.each([
    [[5, 6, 7], 9],
    [[5, 5, 6, 6, 7], 9],
    [[5, 6, 7, 9], 9],
    [[5, 6, 7, 8], 8],
  ])(
    "starts with the newest snapshot unless another transfer would have to restart: with %j in progress, sends %i",
    (indexes, chosenIndex) => {
      const core = sending(indexes);
      const rejection = {
        kind: "append-rejected",
        ...from(9, core.state.term),
        prevIndex: asIndex(5),
      } as const;
      core.receive({ ...rejection, hintIndex: asIndex(1), hintTerm: asTerm(1) });
      expect(progressOf(core, 9).mode).toMatchObject({ kind: "snapshot", meta: { index: chosenIndex } });
      const pinned = snapshotsBeingSent(core.state);
      for (const index of indexes) expect(pinned).toContain(index);
      // The transfer is not restarted, although the follower has stored nothing yet.
      core.receive({
        kind: "snapshot-progress",
        ...from(9, core.state.term),
        index: asIndex(chosenIndex),
        offset: 0,
      });
      expect(snapshotsBeingSent(core.state)).toEqual(pinned);
    },
  );

  it("starts with the newest snapshot if the log continues none of the pinned ones", () => {
    const core = sending([5, 6, 7, 8]);
    core.state.log.baseIndex = asIndex(9);
    expect(snapshotToSend(core.state, progressOf(core, 9))?.index).toBe(9);
  });

  it("continues a started transfer when newer snapshots appear", () => {
    const core = sendingSnapshot();
    const progress = { kind: "snapshot-progress", ...from(2, 2), index: asIndex(5) } as const;
    core.receive({ ...progress, offset: 4 });
    core.receive(accepted(3, 2, 6));
    core.step({ kind: "snapshot-saved", meta: { ...snapshotAt5, index: asIndex(6), term: asTerm(2) } });
    const next = core.receive({ ...progress, offset: 8 }).chunkRequests;
    expect(next.map(({ meta, offset }) => [meta.index, offset])).toEqual([[5, 12]]);
    const lost = core.tick(12).chunkRequests;
    expect(lost.map(({ meta, offset }) => [meta.index, offset])).toEqual([
      [5, 8],
      [5, 12],
    ]);
    expect(snapshotsBeingSent(core.state)).toEqual([5]);
    expect(lowestNeededIndex(core.state)).toBe(5);
  });

  it("restarts with the newest snapshot if the old one is gone or none of it has arrived", () => {
    for (const cause of ["gone", "nothing"] as const) {
      const core = sendingSnapshot();
      core.receive(accepted(3, 2, 6));
      core.step({ kind: "snapshot-saved", meta: { ...snapshotAt5, index: asIndex(6), term: asTerm(2) } });
      const { chunkRequests } =
        cause === "gone"
          ? core.step({ kind: "snapshot-gone", to: memberId(2), meta: snapshotAt5 })
          : core.receive({ kind: "snapshot-progress", ...from(2, 2), index: asIndex(5), offset: 0 });
      expect(chunkRequests.map(({ meta, offset }) => [meta.index, offset])).toEqual([
        [6, 0],
        [6, 4],
      ]);
    }
  });

  it("retains nothing for a member that has been silent for too long", () => {
    const core = sendingSnapshot();
    for (let i = 0; i < 40; i++) {
      core.tick(1);
      core.receive(heartbeatReply(3, 2, 0));
    }
    expect([snapshotsBeingSent(core.state), lowestNeededIndex(core.state)]).toEqual([[], null]);
  });

  it("does not resend a chunk on a duplicate response", () => {
    const core = sendingSnapshot();
    const response = { kind: "snapshot-progress", ...from(2, 2), index: asIndex(5), offset: 4 } as const;
    expect(core.receive(response).chunkRequests.map(({ offset }) => offset)).toEqual([8]);
    expect(core.receive(response).chunkRequests).toEqual([]);
  });

  it("starts over at most once per tick while the first chunk keeps getting lost", () => {
    const core = sendingSnapshot();
    const response = { kind: "snapshot-progress", ...from(2, 2), index: asIndex(5), offset: 0 } as const;
    const resent = () => core.receive(response).chunkRequests.length;
    expect([resent(), resent(), resent()]).toEqual([2, 0, 0]);
    core.tick(1);
    expect([resent(), resent()]).toEqual([2, 0]);
  });

  it("is aborted when the receiver becomes the leader", () => {
    const core = new SingleCore({ term: 1 });
    const meta = { index: asIndex(5), term: asTerm(1), membership: core.state.membership };
    core.receive({
      kind: "snapshot-chunk",
      ...from(2, 1),
      meta,
      digest: "d",
      offset: 0,
      bytes: bytes("some"),
      done: false,
    });
    expect(core.becomeLeader().receive).toEqual([{ kind: "abort", meta }]);
    expect(core.state.receiving).toBeNull();
  });

  it("handles appends from other leaders at and below the snapshot's index, before and after the log is reset", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1, 1), commit: 1 });
    const meta = { index: asIndex(6), term: asTerm(1), membership: core.state.membership };
    core.receive({
      kind: "snapshot-chunk",
      ...from(2, 1),
      meta,
      digest: "d",
      offset: 0,
      bytes: bytes("all"),
      done: true,
    });
    // While the snapshot is being published, the next term's leader sends the entries it covers and one more.
    const third = core.receive(append(3, 2, [2, 1], [entry(3, 1), entry(4, 1), entry(5, 1)], 2));
    expect(ofKind(third, "append-accepted").map(({ match }) => match)).toEqual([5]);
    core.stepWithoutPersisting({ kind: "message", message: append(2, 3, [1, 1], [entry(2, 1)], 1) });
    expect(core.step({ kind: "snapshot-received", meta }).restore).toEqual(meta);
    for (const message of [
      append(2, 3, [3, 1], [entry(4, 1)], 4),
      append(3, 4, [5, 1], [entry(6, 1), entry(7, 4)], 5),
    ]) {
      const match = message.term === 3 ? 6 : 7;
      expect(ofKind(core.receive(message), "append-accepted").map((response) => response.match)).toEqual([
        match,
      ]);
    }
    expect([core.state.commit, logOf(core.state)]).toEqual([6, ["4:."]]);
  });

  /** Member 3 has received the first chunk of member 1's snapshot, then member 2 becomes the leader. */
  function leaderChanges(differs: boolean) {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.crash(3);
    cluster.propose(1, "a", "b", "c");
    cluster.settle();
    cluster.tick(1);
    cluster.settle();
    cluster.snapshot(1);
    cluster.snapshot(2);
    if (differs) {
      const { disk } = cluster.member(2);
      disk.snapshotBytes = bytes(` ${text(disk.snapshotBytes)}`);
    }
    cluster.restart(3);
    cluster.propose(1, "d");
    cluster.settle(
      ({ kind, offset }: { kind: string; offset?: number }) => kind !== "snapshot-chunk" || offset === 0,
    );
    cluster.drop(() => true);
    cluster.elect(2);
    for (let i = 0; i < 40; i++) {
      cluster.tick(2);
      cluster.settle();
    }
    expect(cluster.member(3).applied).toEqual(cluster.member(2).applied);
    const received = cluster.member(3).outputs.flatMap(({ receive }) => receive);
    return received.map((step) => (step.kind === "chunk" ? step.offset : step.kind));
  }

  it("resumes if the new leader has the same snapshot", () => {
    const steps = leaderChanges(false);
    expect(steps.slice(0, 3)).toEqual(["begin", 0, 4]);
    expect(new Set(steps).size).toBe(steps.length);
  });

  it("restarts if the new leader's snapshot differs", () => {
    const steps = leaderChanges(true);
    expect(steps.slice(0, 5)).toEqual(["begin", 0, "abort", "begin", 0]);
  });

  it("is aborted when appended entries make it unnecessary", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1) });
    const meta = { index: asIndex(4), term: asTerm(1), membership: core.state.membership };
    const chunk = { kind: "snapshot-chunk", ...from(2, 1), meta, digest: "d", offset: 0 } as const;
    core.receive({ ...chunk, bytes: bytes("some"), done: false });
    const entries = [entry(3, 1), entry(4, 1)];
    expect(core.receive(append(3, 2, [2, 1], entries, 3)).receive).toEqual([]);
    expect(core.receive(append(3, 2, [4, 1], [], 4)).receive).toEqual([{ kind: "abort", meta }]);
  });
});
