// Regression tests for bugs found in other Raft implementations.
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../src/kernel/ids.ts";
import { step } from "../../../src/raft/core.ts";
import { createState } from "../../../src/raft/state.ts";
import type { SnapshotMeta } from "../../../src/raft/types.ts";
import {
  bytes,
  CoreCluster,
  entriesOfTerms,
  entry,
  formatEntry,
  logOf,
  memberId,
} from "./support/core-cluster.ts";
import {
  accepted,
  append,
  from,
  heartbeat,
  heartbeatReply,
  ofKind,
  preVote,
  SingleCore,
  vote,
} from "./support/single-core.ts";

const propose = { kind: "propose", payloads: [bytes("x")] } as const;

function metaAt(core: SingleCore, index: number, term: number): SnapshotMeta {
  return { index: asIndex(index), term: asTerm(term), membership: core.state.membership };
}

function chunk(core: SingleCore, index: number, term: number, of: { offset?: number; done?: boolean } = {}) {
  return {
    kind: "snapshot-chunk",
    ...from(2, core.state.term),
    meta: metaAt(core, index, term),
    digest: "d",
    offset: of.offset ?? 0,
    bytes: bytes("data"),
    done: of.done ?? true,
  } as const;
}

describe("the commit index", () => {
  it("a heartbeat commits nothing past what the follower is known to match", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.step(propose, propose);
    core.receive(accepted(2, 1, 3));
    const out = core.tick(core.state.tuning.heartbeatTicks);
    const commits = ofKind(out, "heartbeat").map(({ to, commit }) => [to, commit]);
    expect(commits.slice(-2)).toEqual([
      [memberId(2), 3],
      [memberId(3), 0],
    ]);
  });

  it("a heartbeat whose commit index is past the end of the log commits nothing", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    expect(core.receive(heartbeat(2, 1, 5)).committed).toEqual([]);
    expect(core.state.commit).toBe(0);
  });

  it("the commit index of an append covers only what the append verifies, not a stale suffix behind it", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1, 1) });
    const out = core.receive(append(2, 2, [1, 1], [], 3));
    expect(out.committed.map(({ index }) => index)).toEqual([1]);
  });

  it("a late append never truncates committed entries", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1, 1), 3));
    const out = core.receive(append(2, 1, [0, 0], entriesOfTerms(1)));
    expect(logOf(core.state)).toEqual(["1:e1", "1:e2", "1:e3"]);
    expect(ofKind(out, "append-accepted")[0]?.match).toBe(3);
  });

  it("a leader that contradicts a committed entry stops the process instead of corrupting the log", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1), 2));
    const out = core.receive(append(3, 2, [0, 0], [entry(1, 2), entry(2, 2)]));
    expect(out.conflict).toContain("had committed");
    expect([out.write?.entries, ofKind(out, "append-accepted")]).toEqual([[], []]);
    expect(core.state.log.entries.map(({ term }) => term)).toEqual([1, 1]);
  });

  it("an acknowledgment past the leader's own log is not counted", () => {
    const core = new SingleCore();
    core.becomeLeader();
    expect(core.receive(accepted(2, 1, 99)).committed).toEqual([]);
  });
});

describe("elections", () => {
  it("a repeated vote request from the same candidate gets the same response", () => {
    const core = new SingleCore({ term: 1 });
    for (let i = 0; i < 2; i++) {
      expect(ofKind(core.receive(vote(2, 2, [0, 0])), "vote-reply")[0]?.granted).toBe(true);
    }
  });

  it("a pre-vote changes neither term nor vote", () => {
    const core = new SingleCore({ term: 1, votedFor: 3 });
    const out = core.receive(preVote(2, 7, [0, 0]));
    expect(ofKind(out, "pre-vote-reply")[0]?.granted).toBe(true);
    expect([core.state.term, core.state.votedFor, out.write]).toEqual([1, memberId(3), null]);
  });

  it("a granted pre-vote does not count as a vote", () => {
    const core = new SingleCore({ term: 1 });
    core.timeOut();
    const granted = {
      kind: "pre-vote-reply",
      ...from(2, 1),
      forTerm: asTerm(2),
      granted: true,
      amnesia: false,
    } as const;
    core.receive(granted);
    core.receive({ ...granted, from: memberId(3) });
    core.receive(granted);
    expect(core.state.role.kind).toBe("candidate");
  });

  it("a pre-vote for another term is not counted", () => {
    const core = new SingleCore({ term: 4 });
    core.timeOut();
    core.receive({
      kind: "pre-vote-reply",
      ...from(2, 4),
      forTerm: asTerm(4),
      granted: true,
      amnesia: false,
    });
    expect(core.state.role.kind).toBe("precandidate");
  });

  it("a pre-vote granted by a member with a lower term counts, so pre-vote cannot deadlock", () => {
    const core = new SingleCore({ term: 4 });
    core.timeOut();
    core.receive({
      kind: "pre-vote-reply",
      ...from(2, 2),
      forTerm: asTerm(5),
      granted: true,
      amnesia: false,
    });
    expect(core.state.role.kind).toBe("candidate");
  });

  it("a pre-vote with a stale term gets the current term in the response", () => {
    const core = new SingleCore({ term: 9 });
    const reply = ofKind(core.receive(preVote(2, 3, [5, 3])), "pre-vote-reply")[0];
    expect(reply).toMatchObject({ granted: false, term: 9 });
    const candidate = new SingleCore({ term: 3 });
    candidate.timeOut();
    candidate.receive({
      kind: "pre-vote-reply",
      ...from(2, 9),
      forTerm: asTerm(4),
      granted: false,
      amnesia: false,
    });
    expect(candidate.state.term).toBe(9);
  });

  it("the member with the longer log wins although another has a higher term (in both pre-vote orders)", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.crash(3);
    cluster.propose(1, "a");
    cluster.settle();
    cluster.crash(1);
    cluster.restart(3);
    cluster.member(3).disk.hardState = { term: asTerm(9), votedFor: null, healing: false };
    cluster.restart(3);
    for (let i = 0; i < 200 && cluster.core(2).role.kind !== "leader"; i++) {
      cluster.tick(3);
      cluster.tick(2);
      cluster.settle();
    }
    expect(cluster.core(2).role.kind).toBe("leader");
    expect(cluster.member(3).core.log.entries.map(formatEntry)).toContain("1:a");
  });

  it("a follower with a live leader rejects pre-votes and ignores vote requests (partial partition)", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(heartbeat(2, 1));
    expect(ofKind(core.receive(preVote(3, 5, [9, 1])), "pre-vote-reply")[0]?.granted).toBe(false);
    expect(core.receive(vote(3, 6, [9, 1])).messages).toEqual([]);
    expect(core.state.term).toBe(1);
  });

  it("a follower grants a pre-vote once the leader has been silent for the minimum timeout", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(heartbeat(2, 1));
    core.state.timeout = 1000;
    core.tick(core.state.tuning.electionMinTicks);
    expect(ofKind(core.receive(preVote(3, 1, [0, 0])), "pre-vote-reply")[0]?.granted).toBe(true);
  });

  it("a member with a higher term rejoins by making the leader step down", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.crash(3);
    cluster.member(3).disk.hardState = { term: asTerm(9), votedFor: null, healing: false };
    cluster.restart(3);
    for (let i = 0; i < 200; i++) {
      for (const number of [1, 2, 3]) cluster.tick(number);
      cluster.settle();
    }
    const roles = [1, 2, 3].map((number) => cluster.core(number).role.kind).sort();
    expect(roles).toEqual(["follower", "follower", "leader"]);
    expect(new Set([1, 2, 3].map((number) => cluster.core(number).term)).size).toBe(1);
  });

  it("a partitioned member does not disrupt the leader when it returns (pre-vote)", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    cluster.tick(3, 300);
    cluster.drop((message) => message.from === memberId(3) || message.to === memberId(3));
    const { term } = cluster.core(1);
    for (let i = 0; i < 30; i++) {
      for (const number of [1, 2, 3]) cluster.tick(number);
      cluster.settle();
    }
    expect([cluster.core(1).role.kind, cluster.core(1).term]).toEqual(["leader", term]);
  });

  it("the timeout is randomized once per election, not at every tick", () => {
    const core = new SingleCore({ term: 1 });
    const timeouts = new Set<number>();
    for (let election = 0; election < 40; election++) {
      const { timeout } = core.state;
      timeouts.add(timeout);
      core.tick();
      expect(core.state.timeout).toBe(timeout);
      core.timeOut();
    }
    expect(timeouts.size).toBeGreaterThan(5);
    expect(Math.min(...timeouts)).toBeGreaterThanOrEqual(core.state.tuning.electionMinTicks);
    expect(Math.max(...timeouts)).toBeLessThanOrEqual(core.state.tuning.electionMaxTicks);
  });

  it("an even number of members does not split the vote forever", () => {
    const cluster = new CoreCluster(4, { seed: 3 });
    for (let i = 0; i < 400; i++) {
      for (const number of [1, 2, 3, 4]) cluster.tick(number);
      cluster.settle();
    }
    expect([...cluster.members.values()].filter(({ core }) => core.role.kind === "leader")).toHaveLength(1);
  });
});

describe("membership", () => {
  it("neither a non-voting leader nor a learner counts toward the quorum", () => {
    const membership = {
      voters: [memberId(2), memberId(3)],
      outgoing: [],
      learners: [memberId(4)],
      contacts: {},
    };
    const core = new SingleCore({ membership });
    // Such a leader exists while its own removal is being committed (§6). It cannot be elected.
    core.state.membership = { ...membership, voters: [memberId(1), memberId(2), memberId(3)] };
    core.becomeLeader();
    core.state.membership = membership;
    core.receive(accepted(2, 1, 1));
    core.receive(accepted(4, 1, 1));
    expect(core.state.commit).toBe(0);
    core.receive(accepted(3, 1, 1));
    expect(core.state.commit).toBe(1);
  });

  it("a learner never campaigns", () => {
    const membership = { voters: [memberId(2)], outgoing: [], learners: [memberId(1)], contacts: {} };
    const core = new SingleCore({ membership });
    core.tick(500);
    core.receive({ kind: "timeout-now", ...from(2, 0) });
    expect(core.state.role.kind).toBe("follower");
  });

  it("a snapshot's membership takes effect on installation and survives a restart", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(heartbeat(2, 1));
    const membership = { voters: [1, 2, 3, 4, 5].map(memberId), outgoing: [], learners: [], contacts: {} };
    const meta = { index: asIndex(5), term: asTerm(1), membership };
    core.receive({ ...chunk(core, 5, 1), meta });
    core.step({ kind: "snapshot-received", meta });
    expect(core.state.membership).toEqual(membership);
    expect(new SingleCore({ term: 1, snapshot: meta }).state.membership).toEqual(membership);
  });

  it("ignores responses from non-members, and a non-member that claims to lead our own term", () => {
    const core = new SingleCore({ term: 1 });
    core.becomeLeader();
    const unexpected = [
      { ...accepted(2, 9, 0), from: memberId(77) },
      { ...heartbeatReply(2, 9, 0), from: memberId(77) },
      { ...heartbeat(2, 2), from: memberId(77) },
      { ...append(2, 2, [0, 0]), from: memberId(77) },
    ];
    for (const message of unexpected) {
      expect(core.receive(message).logEvents[0]?.event).toBe("raft.unknown-peer");
      expect(core.state).toMatchObject({ term: 2, role: { kind: "leader" } });
    }
  });

  it("follows an unknown leader, whose membership may be newer than ours", () => {
    const core = new SingleCore({ term: 1 });
    core.receive({ ...append(2, 9, [0, 0]), from: memberId(77) });
    expect(core.state).toMatchObject({ term: 9, role: { kind: "follower", leader: memberId(77) } });
  });
});

describe("reads", () => {
  function leading(): SingleCore {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    core.becomeLeader();
    return core;
  }

  it("wait for the leader's no-op, even if a quorum responds earlier", () => {
    const core = leading();
    core.step({ kind: "read-index", ids: [7] });
    expect(core.receive(heartbeatReply(2, 2, 1)).reads).toEqual([]);
    const out = core.receive(accepted(2, 2, 2));
    expect(out.reads).toEqual([]);
    expect(ofKind(out, "heartbeat")[0]?.round).toBe(1);
    expect(core.receive(heartbeatReply(2, 2, 1)).reads).toEqual([{ ok: true, id: 7, index: 2 }]);
  });

  it("are not confirmed by a response to an earlier round", () => {
    const core = leading();
    core.receive(accepted(2, 2, 2));
    core.step({ kind: "read-index", ids: [1] });
    core.step(propose);
    core.receive(accepted(2, 2, 3));
    core.step({ kind: "read-index", ids: [2] });
    expect(core.receive(heartbeatReply(3, 2, 1)).reads).toEqual([{ ok: true, id: 1, index: 2 }]);
    expect(core.receive(heartbeatReply(3, 2, 2)).reads).toEqual([{ ok: true, id: 2, index: 3 }]);
  });

  it("are confirmed by a later round if a heartbeat is lost", () => {
    const core = leading();
    core.receive(accepted(2, 2, 2));
    core.step({ kind: "read-index", ids: [1] });
    const again = core.tick(core.state.tuning.heartbeatTicks);
    expect(ofKind(again, "heartbeat")[0]?.round).toBe(1);
    expect(core.receive(heartbeatReply(2, 2, 1)).reads).toHaveLength(1);
  });

  it("are not confirmed by a round that was never sent, nor by an earlier term", () => {
    const core = leading();
    core.receive(accepted(2, 2, 2));
    core.step({ kind: "read-index", ids: [1] });
    expect(core.receive(heartbeatReply(2, 2, 99)).reads).toEqual([]);
    expect(core.receive(heartbeatReply(2, 1, 1)).reads).toEqual([]);
  });

  it("fail when leadership is lost", () => {
    const core = leading();
    core.step({ kind: "read-index", ids: [1] });
    expect(core.receive(heartbeat(3, 9)).reads).toEqual([{ ok: false, id: 1, reason: "not-leader" }]);
  });
});

describe("disks", () => {
  it("a leader whose write failed does not reuse the index and term for other content", () => {
    const cluster = new CoreCluster(3, { bootstrapped: true });
    cluster.elect(1);
    cluster.autoPersist = false;
    cluster.propose(1, "lost");
    cluster.drop(() => true);
    cluster.crash(1);
    cluster.restart(1);
    cluster.autoPersist = true;
    cluster.elect(1);
    cluster.propose(1, "other");
    cluster.settle();
    expect(logOf(cluster.core(1))).toEqual(["1:.", "2:.", "2:other"]);
  });

  it("a leader with a stalled disk steps down, although its heartbeats are acknowledged", () => {
    const core = new SingleCore({ tuning: { storageStallTicks: 30 } });
    core.becomeLeader();
    core.stepWithoutPersisting(propose);
    for (let i = 0; i < 40; i++) {
      core.stepWithoutPersisting({ kind: "tick" });
      core.stepWithoutPersisting({ kind: "message", message: heartbeatReply(2, 1, 0) });
    }
    expect(core.state.role.kind).toBe("follower");
  });

  it("a member with a stalled disk cannot win an election", () => {
    const core = new SingleCore({ tuning: { storageStallTicks: 30 } });
    core.becomeLeader();
    core.stepWithoutPersisting(propose);
    const sent = [];
    for (let i = 0; i < 300; i++) {
      sent.push(...core.stepWithoutPersisting({ kind: "tick" }).messages);
      for (const number of [2, 3]) {
        const forTerm = asTerm(core.state.term + 1);
        const granted = {
          kind: "pre-vote-reply",
          ...from(number, 1),
          forTerm,
          granted: true,
          amnesia: false,
        } as const;
        core.stepWithoutPersisting({ kind: "message", message: granted });
      }
    }
    expect(sent.filter(({ kind }) => kind === "vote")).toEqual([]);
    expect(core.state.role.kind).not.toBe("leader");
  });

  it("entries whose hard state was lost in a crash raise the term, so that it is not reused", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 3) });
    expect(core.state.term).toBe(3);
    expect(core.step({ kind: "tick" }).write?.hardState).toEqual({ term: 3, votedFor: null, healing: false });
  });

  it("a follower that lost its log catches up again", () => {
    const cluster = new CoreCluster(3, { bootstrapped: true });
    cluster.elect(1);
    cluster.propose(1, "a", "b");
    cluster.settle();
    cluster.crash(3);
    cluster.member(3).disk.entries = [];
    cluster.restart(3);
    cluster.propose(1, "c");
    cluster.settle();
    expect(logOf(cluster.core(3))).toEqual(["1:.", "1:a", "1:b", "1:c"]);
  });
});

describe("snapshots", () => {
  it("a snapshot does not delete a newer log that matches it", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1, 1) });
    const out = core.receive(chunk(core, 2, 1));
    expect([out.receive, out.restore]).toEqual([[], null]);
    expect(logOf(core.state)).toHaveLength(3);
    expect(ofKind(out, "append-accepted")[0]?.match).toBe(2);
    expect(out.committed.map(({ index }) => index)).toEqual([1, 2]);
  });

  it("a snapshot deletes a log that conflicts with it", () => {
    const core = new SingleCore({ term: 2, entries: entriesOfTerms(1, 1, 1) });
    core.receive(chunk(core, 2, 2));
    const out = core.step({ kind: "snapshot-received", meta: metaAt(core, 2, 2) });
    expect(logOf(core.state)).toEqual([]);
    expect([core.state.commit, core.state.log.baseIndex, core.state.log.baseTerm]).toEqual([2, 2, 2]);
    expect(out.restore?.index).toBe(2);
    expect(out.write?.resetTo?.index).toBe(2);
    expect(ofKind(out, "append-accepted")[0]?.match).toBe(2);
  });

  it("the reset of the log is durable before the snapshot is acknowledged", () => {
    const core = new SingleCore({ term: 2, entries: entriesOfTerms(1) });
    core.receive(chunk(core, 5, 2));
    const out = core.stepWithoutPersisting({ kind: "snapshot-received", meta: metaAt(core, 5, 2) });
    expect(out.messages).toEqual([]);
    expect(ofKind(core.persist(), "append-accepted")[0]?.match).toBe(5);
  });

  it("a snapshot older than the commit index changes nothing", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1, 1), 3));
    const out = core.receive(chunk(core, 2, 1));
    expect([core.state.commit, out.receive, out.restore]).toEqual([3, [], null]);
  });

  it("a log that caught up while the snapshot was being received is retained", () => {
    const core = new SingleCore({ term: 2 });
    core.receive(chunk(core, 2, 1, { done: false }));
    core.receive(append(2, 2, [0, 0], entriesOfTerms(1, 1, 1), 3));
    const out = core.step({ kind: "snapshot-received", meta: metaAt(core, 2, 1) });
    expect(out.restore).toBeNull();
    expect(logOf(core.state)).toHaveLength(3);
  });

  it("an append that starts before the snapshot is applied from the snapshot's end", () => {
    const snapshot = metaAt(new SingleCore(), 3, 1);
    const core = new SingleCore({ term: 1, snapshot });
    const out = core.receive(append(2, 1, [1, 1], [entry(2, 1), entry(3, 1), entry(4, 1, "d")]));
    expect(logOf(core.state)).toEqual(["1:d"]);
    expect(ofKind(out, "append-accepted")[0]?.match).toBe(4);
  });

  it("entries on disk that do not continue the snapshot are ignored", () => {
    const snapshot = metaAt(new SingleCore(), 3, 2);
    const stale = new SingleCore({ term: 2, snapshot, entries: entriesOfTerms(1, 1, 1, 1) });
    expect(logOf(stale.state)).toEqual([]);
    const good = new SingleCore({ term: 2, snapshot, entries: entriesOfTerms(1, 1, 2, 2) });
    expect(logOf(good.state)).toEqual(["2:e4"]);
  });

  it("a gap between the snapshot and the log fails an assertion", () => {
    const options = { self: memberId(1), tuning: new SingleCore().state.tuning, random: { uint32: () => 0 } };
    const recovered = {
      hardState: { term: asTerm(1), votedFor: null, healing: false },
      snapshot: undefined,
      entries: [entry(5, 1)],
    };
    const { membership } = new SingleCore().state;
    expect(() => createState({ ...options, membership, recovered })).toThrow(/missing/);
  });
});

describe("transfer", () => {
  it("rejects proposals while in progress, and accepts them again after it fails", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.step({ kind: "transfer", to: memberId(2) });
    expect(core.step(propose).proposal).toEqual({ ok: false, reason: "transferring" });
    for (let i = 0; i < core.state.tuning.electionMinTicks; i++) {
      core.tick();
      core.receive(heartbeatReply(2, 1, 0));
    }
    expect(core.step(propose).proposal).toMatchObject({ ok: true });
  });

  it("waits until the target has the whole log", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.step(propose);
    expect(ofKind(core.step({ kind: "transfer", to: memberId(2) }), "timeout-now")).toEqual([]);
    expect(ofKind(core.receive(accepted(2, 1, 2)), "timeout-now")).toHaveLength(1);
  });

  it("is ignored by a member that has moved on to another leader or term", () => {
    const core = new SingleCore({ term: 2 });
    core.receive(heartbeat(3, 2));
    core.receive({ kind: "timeout-now", ...from(2, 2) });
    core.receive({ kind: "timeout-now", ...from(3, 1) });
    expect(core.state.role.kind).toBe("follower");
  });

  it("overrides leader stickiness", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(heartbeat(2, 1));
    const out = core.receive({
      kind: "vote",
      ...from(3, 2),
      lastIndex: asIndex(0),
      lastTerm: asTerm(0),
      transfer: true,
    });
    expect(ofKind(out, "vote-reply")[0]?.granted).toBe(true);
  });
});

describe("size", () => {
  it("an entry larger than the limit fails an assertion", () => {
    const core = new SingleCore();
    core.becomeLeader();
    const payloads = [new Uint8Array(8 * 1024 * 1024 + 1)];
    expect(() => step(core.state, { kind: "propose", payloads })).toThrow(/too large/);
  });

  it("a leader limits uncommitted bytes, and accepts more after a commit", () => {
    const core = new SingleCore({ tuning: { uncommittedBytesMax: 100 } });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const big = { kind: "propose", payloads: [bytes("y".repeat(90))] } as const;
    expect(core.step(big).proposal?.ok).toBe(true);
    expect(core.step(big).proposal).toEqual({ ok: false, reason: "overloaded" });
    core.receive(accepted(2, 1, 2));
    expect(core.step(big).proposal?.ok).toBe(true);
  });
});

describe("a disk that is slower than a tick", () => {
  it("does not prevent a sole voter from winning its election", () => {
    const core = new SingleCore({ members: 1 });
    core.tick(5);
    expect(core.state.term).toBe(1);
    core.persist();
    expect(core.state.role.kind).toBe("leader");
  });
});
