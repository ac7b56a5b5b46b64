// One test for each rule in figure 2 of the Raft paper and the sections it summarizes.
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../src/kernel/ids.ts";
import { bytes, entriesOfTerms, entry, logOf, memberId } from "./support/core-cluster.ts";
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

const payload = { kind: "propose", payloads: [bytes("x")] } as const;

describe("all servers (figure 2; §5.1)", () => {
  it.each(["follower", "candidate", "leader"] as const)(
    "§5.1: if a message contains a term greater than the current one, a %s adopts it and follows",
    (role) => {
      const core = new SingleCore({ term: 1 });
      if (role === "leader") core.becomeLeader();
      if (role === "candidate") {
        core.timeOut();
        core.receive({
          kind: "pre-vote-reply",
          ...from(2, 1),
          forTerm: asTerm(2),
          granted: true,
          amnesia: false,
        });
      }
      expect(core.state.role.kind).toBe(role);
      core.receive(append(2, 9, [0, 0]));
      expect(core.state.term).toBe(9);
      expect(core.state.role).toEqual({ kind: "follower", leader: memberId(2) });
    },
  );

  it("§5.1: a request with a stale term is rejected with the current term", () => {
    const core = new SingleCore({ term: 5 });
    expect(ofKind(core.receive(vote(2, 4, [9, 4])), "vote-reply")[0]).toMatchObject({
      granted: false,
      term: 5,
    });
    const out = core.receive(append(2, 4, [0, 0], entriesOfTerms(1)));
    expect(ofKind(out, "append-accepted")).toEqual([]);
    expect(out.messages[0]).toMatchObject({ term: 5, to: memberId(2) });
    expect(logOf(core.state)).toEqual([]);
  });

  it("§5.3: entries are applied when the commit index passes them, in order, each once", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1, 1)));
    expect(core.receive(heartbeat(2, 1, 2)).committed.map(({ index }) => index)).toEqual([1, 2]);
    expect(core.receive(heartbeat(2, 1, 2)).committed).toEqual([]);
    expect(core.receive(heartbeat(2, 1, 3)).committed.map(({ index }) => index)).toEqual([3]);
  });
});

describe("followers (figure 2; §5.2)", () => {
  it("§5.2: campaign when the timeout passes without contact from a leader", () => {
    const core = new SingleCore({ term: 1 });
    core.tick(core.state.timeout - 1);
    expect(core.state.role.kind).toBe("follower");
    core.tick();
    expect(core.state.role.kind).toBe("precandidate");
  });

  it("§5.2: do not campaign while in contact with a leader", () => {
    const core = new SingleCore({ term: 1 });
    for (let i = 0; i < 20; i++) {
      core.tick(5);
      core.receive(heartbeat(2, 1));
    }
    expect(core.state.role.kind).toBe("follower");
    expect(core.state.term).toBe(1);
  });

  it("§5.2: a granted vote resets the election timer, a rejected one does not", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1) });
    core.tick(5);
    core.receive(vote(2, 1, [1, 1]));
    expect(core.state.elapsed).toBe(5);
    core.receive(vote(3, 1, [2, 1]));
    expect(core.state.elapsed).toBe(0);
  });
});

describe("candidates (figure 2; §5.2)", () => {
  function candidate(): SingleCore {
    const core = new SingleCore({ term: 1 });
    core.timeOut();
    core.receive({
      kind: "pre-vote-reply",
      ...from(2, 1),
      forTerm: asTerm(2),
      granted: true,
      amnesia: false,
    });
    expect(core.state.role.kind).toBe("candidate");
    return core;
  }

  it("§5.2: increment the term, vote for themselves and request votes from all others", () => {
    const core = new SingleCore({ term: 1 });
    core.timeOut();
    const out = core.receive({
      kind: "pre-vote-reply",
      ...from(2, 1),
      forTerm: asTerm(2),
      granted: true,
      amnesia: false,
    });
    expect(core.state.term).toBe(2);
    expect(core.state.votedFor).toBe(memberId(1));
    expect(ofKind(out, "vote").map(({ to, term }) => [to, term])).toEqual([
      [memberId(2), 2],
      [memberId(3), 2],
    ]);
  });

  it("§5.2: become the leader with a majority of votes", () => {
    const core = candidate();
    core.receive({ kind: "vote-reply", ...from(2, 2), granted: true, amnesia: false });
    expect(core.state.role.kind).toBe("leader");
  });

  it("§5.2: do not count rejections or duplicate votes", () => {
    const core = new SingleCore({ term: 1, members: 5 });
    core.timeOut();
    for (const number of [2, 3]) {
      core.receive({
        kind: "pre-vote-reply",
        ...from(number, 1),
        forTerm: asTerm(2),
        granted: true,
        amnesia: false,
      });
    }
    core.receive({ kind: "vote-reply", ...from(2, 2), granted: true, amnesia: false });
    core.receive({ kind: "vote-reply", ...from(2, 2), granted: true, amnesia: false });
    core.receive({ kind: "vote-reply", ...from(3, 2), granted: false, amnesia: false });
    core.receive({ kind: "vote-reply", ...from(3, 2), granted: true, amnesia: false });
    expect(core.state.role.kind).toBe("candidate");
  });

  it("§5.2: become followers on a message from a leader of their term", () => {
    const core = candidate();
    core.receive(append(3, 2, [0, 0]));
    expect(core.state.role).toEqual({ kind: "follower", leader: memberId(3) });
    expect(core.state.votedFor).toBe(memberId(1));
  });

  it("§5.2: start a new election when the timeout passes without a result", () => {
    const core = candidate();
    core.timeOut();
    expect(core.state.role.kind).toBe("precandidate");
    core.receive({
      kind: "pre-vote-reply",
      ...from(3, 2),
      forTerm: asTerm(3),
      granted: true,
      amnesia: false,
    });
    expect(core.state.term).toBe(3);
  });

  it("§5.2: resend unanswered vote requests", () => {
    const core = candidate();
    const again = core.tick(core.state.tuning.heartbeatTicks);
    expect(ofKind(again, "vote").map(({ to }) => to)).toEqual([memberId(2), memberId(3)]);
  });
});

describe("RequestVote (figure 2; §5.2, §5.4)", () => {
  it("§5.2: at most one vote per term, first come first served", () => {
    const core = new SingleCore({ term: 1 });
    expect(ofKind(core.receive(vote(2, 2, [0, 0])), "vote-reply")[0]?.granted).toBe(true);
    expect(ofKind(core.receive(vote(3, 2, [0, 0])), "vote-reply")[0]?.granted).toBe(false);
  });

  it("§5.2: the vote survives a restart", () => {
    const core = new SingleCore({ term: 2, votedFor: 2 });
    expect(ofKind(core.receive(vote(3, 2, [9, 2])), "vote-reply")[0]?.granted).toBe(false);
    expect(ofKind(core.receive(vote(2, 2, [9, 2])), "vote-reply")[0]?.granted).toBe(true);
  });

  it.each([
    ["a later last term", [1, 3], true],
    ["the same last term and a longer log", [4, 2], true],
    ["the same log", [3, 2], true],
    ["the same last term and a shorter log", [2, 2], false],
    ["an earlier last term and a longer log", [9, 1], false],
  ] as const)("§5.4.1: a candidate with %s", (_, last, granted) => {
    const core = new SingleCore({ term: 3, entries: entriesOfTerms(1, 1, 2) });
    expect(ofKind(core.receive(vote(2, 4, last)), "vote-reply")[0]?.granted).toBe(granted);
    const other = new SingleCore({ term: 3, entries: entriesOfTerms(1, 1, 2) });
    expect(ofKind(other.receive(preVote(2, 3, last)), "pre-vote-reply")[0]?.granted).toBe(granted);
  });
});

describe("AppendEntries (figure 2; §5.3)", () => {
  it("§5.3: is rejected if the log has no entry at prevIndex whose term is prevTerm", () => {
    const core = new SingleCore({ term: 2, entries: entriesOfTerms(1, 2) });
    for (const message of [append(2, 2, [3, 2]), append(2, 2, [2, 1])]) {
      const out = core.receive(message);
      expect(ofKind(out, "append-rejected")).toHaveLength(1);
      expect(ofKind(out, "append-accepted")).toEqual([]);
    }
  });

  it("§5.3: an entry that conflicts is deleted with all that follow it", () => {
    const core = new SingleCore({ term: 2, entries: entriesOfTerms(1, 1, 1, 1) });
    core.receive(append(2, 3, [1, 1], [entry(2, 3, "new")]));
    expect(logOf(core.state)).toEqual(["1:e1", "3:new"]);
  });

  it("§5.3: existing entries and those after them are retained", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1, 1) });
    const out = core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1)));
    expect(logOf(core.state)).toEqual(["1:e1", "1:e2", "1:e3"]);
    expect(ofKind(out, "append-accepted")[0]?.match).toBe(2);
    expect(out.write).toBeNull();
  });

  it("§5.3: the commit index becomes min(leader's commit, index of the last new entry)", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1), 9));
    expect(core.state.commit).toBe(2);
    const longer = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1, 1) });
    longer.receive(append(2, 1, [0, 0], entriesOfTerms(1), 3));
    expect(longer.state.commit).toBe(1);
  });
});

describe("leaders (figure 2; §5.3, §5.4)", () => {
  it("§5.2, §8: start their term with a no-op, which is also the first heartbeat", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1, 1) });
    const out = core.becomeLeader();
    expect(logOf(core.state)).toEqual(["1:e1", "1:e2", "2:."]);
    expect(ofKind(out, "append").map(({ to, entries }) => [to, entries.length])).toEqual([
      [memberId(2), 1],
      [memberId(3), 1],
    ]);
  });

  it("§5.2: send heartbeats to all followers when idle", () => {
    const core = new SingleCore();
    core.becomeLeader();
    const out = core.tick(core.state.tuning.heartbeatTicks);
    expect(ofKind(out, "heartbeat").map(({ to }) => to)).toEqual([memberId(2), memberId(3)]);
  });

  it("§5.3: append proposals and replicate them", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    const out = core.step(payload);
    expect(out.proposal).toEqual({ ok: true, first: 2, term: 1 });
    expect(ofKind(out, "append").map(({ to }) => to)).toEqual([memberId(2)]);
    expect(ofKind(core.receive(accepted(3, 1, 1)), "append").map(({ to }) => to)).toEqual([memberId(3)]);
  });

  it("§5.3: commit entries stored on a majority, and notify the followers", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.step(payload);
    expect(core.receive(accepted(2, 1, 2)).committed.map(({ index }) => index)).toEqual([1, 2]);
    expect(ofKind(core.tick(), "heartbeat").find(({ to }) => to === memberId(2))?.commit).toBe(2);
  });

  it("§5.3: decrement nextIndex until the logs match, then send the rest", () => {
    const core = new SingleCore({ term: 3, entries: entriesOfTerms(1, 2, 3) });
    core.becomeLeader();
    const out = core.receive({
      kind: "append-rejected",
      ...from(2, 4),
      prevIndex: asIndex(3),
      hintIndex: asIndex(1),
      hintTerm: asTerm(1),
    });
    expect(ofKind(out, "append")[0]).toMatchObject({ prevIndex: 1, prevTerm: 1 });
    expect(ofKind(out, "append")[0]?.entries).toHaveLength(3);
  });

  it("§5.4.2: do not commit entries of earlier terms by counting replicas (figure 8)", () => {
    const core = new SingleCore({ term: 2, entries: entriesOfTerms(1, 2), members: 5 });
    core.becomeLeader();
    core.receive(accepted(2, 3, 2));
    expect(core.receive(accepted(3, 3, 2)).committed).toEqual([]);
    core.receive(accepted(2, 3, 3));
    expect(core.receive(accepted(3, 3, 3)).committed.map(({ index }) => index)).toEqual([1, 2, 3]);
  });

  it("§5.3: never overwrite or delete entries of their own log", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.step(payload, payload);
    core.receive({
      kind: "append-rejected",
      ...from(2, 1),
      prevIndex: asIndex(0),
      hintIndex: asIndex(0),
      hintTerm: asTerm(0),
    });
    expect(logOf(core.state)).toEqual(["1:.", "1:x", "1:x"]);
  });

  it("§6.2 of the dissertation: step down when no majority responds within an election timeout", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.tick(core.state.tuning.electionMaxTicks);
    expect(core.state.role.kind).toBe("leader");
    core.tick();
    expect(core.state.role).toEqual({ kind: "follower", leader: null });
  });

  it("§6.2 of the dissertation: remain the leader while a majority responds", () => {
    const core = new SingleCore();
    core.becomeLeader();
    for (let i = 0; i < 20; i++) {
      core.tick(10);
      core.receive(heartbeatReply(3, 1, 0));
    }
    expect(core.state.role.kind).toBe("leader");
  });
});

describe("durability (figure 2, 'updated on stable storage before responding')", () => {
  it("a vote is sent only once it is durable", () => {
    const core = new SingleCore({ term: 1 });
    const out = core.stepWithoutPersisting({ kind: "message", message: vote(2, 2, [0, 0]) });
    expect(out.messages).toEqual([]);
    expect(out.write?.hardState).toEqual({ term: 2, votedFor: memberId(2), healing: false });
    expect(ofKind(core.persist(), "vote-reply")[0]?.granted).toBe(true);
  });

  it("an acknowledgment waits for its own entries, even if an earlier write is durable", () => {
    const core = new SingleCore({ term: 1 });
    const [a, b] = entriesOfTerms(1, 1);
    if (a === undefined || b === undefined) throw new Error("expected two entries");
    const first = core.stepWithoutPersisting({ kind: "message", message: append(2, 1, [0, 0], [a]) });
    const second = core.stepWithoutPersisting({ kind: "message", message: append(2, 1, [1, 1], [b]) });
    expect([...first.messages, ...second.messages]).toEqual([]);
    const early = core.stepWithoutPersisting({ kind: "persisted", write: first.write?.number ?? 0 });
    expect(ofKind(early, "append-accepted").map(({ match }) => match)).toEqual([1]);
    expect(ofKind(core.persist(), "append-accepted").map(({ match }) => match)).toEqual([2]);
  });

  it("a duplicate append is acknowledged only once its entries are durable", () => {
    const core = new SingleCore({ term: 1 });
    core.stepWithoutPersisting({ kind: "message", message: append(2, 1, [0, 0], entriesOfTerms(1)) });
    const again = core.stepWithoutPersisting({
      kind: "message",
      message: append(2, 1, [0, 0], entriesOfTerms(1)),
    });
    expect(again.messages).toEqual([]);
    expect(ofKind(core.persist(), "append-accepted").at(-1)?.match).toBe(1);
  });

  it("a candidate counts its own vote and requests others only once its term is durable", () => {
    const alone = new SingleCore({ members: 1 });
    const out = alone.stepWithoutPersisting({ kind: "tick" });
    expect(out.write?.hardState).toEqual({ term: 1, votedFor: memberId(1), healing: false });
    expect(alone.state.role.kind).toBe("candidate");
    alone.persist();
    expect(alone.state.role.kind).toBe("leader");
    const core = new SingleCore({ term: 1 });
    core.timeOut();
    const granted = {
      kind: "pre-vote-reply",
      ...from(2, 1),
      forTerm: asTerm(2),
      granted: true,
      amnesia: false,
    } as const;
    expect(core.stepWithoutPersisting({ kind: "message", message: granted }).messages).toEqual([]);
    expect(ofKind(core.persist(), "vote")).toHaveLength(2);
  });

  it("a leader sends appends immediately, but counts itself only after its own write", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.receive(accepted(3, 1, 1));
    const out = core.stepWithoutPersisting(payload);
    expect(ofKind(out, "append")).toHaveLength(2);
    expect(core.stepWithoutPersisting({ kind: "message", message: accepted(2, 1, 2) }).committed).toEqual([]);
    expect(core.persist().committed.map(({ index }) => index)).toEqual([2]);
  });

  it("a majority of followers commits without the leader's own disk", () => {
    const core = new SingleCore();
    core.becomeLeader();
    core.stepWithoutPersisting(payload);
    core.stepWithoutPersisting({ kind: "message", message: accepted(2, 1, 2) });
    const out = core.stepWithoutPersisting({ kind: "message", message: accepted(3, 1, 2) });
    expect(out.committed.map(({ index }) => index)).toEqual([2]);
  });

  it("a truncation lowers the durable index", () => {
    const core = new SingleCore({ term: 1 });
    core.receive(append(2, 1, [0, 0], entriesOfTerms(1, 1, 1)));
    expect(core.state.durability.durableIndex).toBe(3);
    core.stepWithoutPersisting({
      kind: "message",
      message: append(3, 2, [1, 1], [entry(2, 2, "b"), entry(3, 2, "c")]),
    });
    expect(core.state.durability.durableIndex).toBe(1);
  });

  it("a truncation lowers the last index of pending writes", () => {
    const core = new SingleCore({ term: 1 });
    core.stepWithoutPersisting({ kind: "message", message: append(2, 1, [0, 0], entriesOfTerms(1, 1, 1)) });
    core.stepWithoutPersisting({ kind: "message", message: append(3, 2, [1, 1], [entry(2, 2, "b")]) });
    core.stepWithoutPersisting({ kind: "persisted", write: 1 });
    expect(core.state.durability.durableIndex).toBe(1);
    core.persist();
    expect(core.state.durability.durableIndex).toBe(2);
  });
});
