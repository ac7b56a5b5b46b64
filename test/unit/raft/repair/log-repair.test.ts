// Log repair: a member that has lost data must not vote as if it still had it.
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { CoreCluster, entriesOfTerms, entry, logOf, memberId } from "../support/core-cluster.ts";
import { runTicks } from "../support/schedule.ts";
import { append, from, heartbeat, ofKind, preVote, SingleCore, vote } from "../support/single-core.ts";

function bootstrapped(size: number, ...texts: string[]): CoreCluster {
  const cluster = new CoreCluster(size);
  cluster.elect(1);
  cluster.propose(1, ...texts);
  runTicks(cluster, 4);
  return cluster;
}

function withCorruptLog(): SingleCore {
  const core = new SingleCore({ term: 2, entries: entriesOfTerms(1, 1), amnesiac: true });
  core.state.healing = {
    kind: "damage",
    nonce: 5,
    requested: false,
    target: null,
    reached: false,
    completeAfterWrite: null,
    inFirstWrite: false,
    flagRequired: false,
  };
  return core;
}

function target(term: number, index: number, nonce: number) {
  return { kind: "repair-target", ...from(2, term), index: asIndex(index), nonce } as const;
}

describe("a member with a corrupt log", () => {
  it("grants no vote or pre-vote, and does not campaign", () => {
    const core = withCorruptLog();
    expect(ofKind(core.receive(vote(2, 3, [9, 3])), "vote-reply")[0]?.granted).toBe(false);
    expect(ofKind(core.receive(preVote(2, 3, [9, 3])), "pre-vote-reply")[0]?.granted).toBe(false);
    core.tick(100);
    expect(core.state.role.kind).toBe("follower");
  });

  it("requests repair on the leader's first message and on each heartbeat until it gets a target", () => {
    const core = withCorruptLog();
    const countRequests = (out: ReturnType<SingleCore["receive"]>) => ofKind(out, "repair-request").length;
    expect(countRequests(core.receive(append(2, 2, [2, 1])))).toBe(1);
    expect(countRequests(core.receive(append(2, 2, [2, 1])))).toBe(0);
    expect(countRequests(core.receive(heartbeat(2, 2)))).toBe(1);
    core.receive(target(2, 4, 5));
    expect(countRequests(core.receive(heartbeat(2, 2)))).toBe(0);
  });

  it("finishes the repair when its log is durable up to the target, and persists that", () => {
    const core = withCorruptLog();
    core.receive(append(2, 2, [2, 1]));
    core.receive(target(2, 4, 5));
    core.receive(append(2, 2, [2, 1], [entry(3, 2, "a")]));
    expect(core.state.healing).not.toBeNull();
    const write = core.stepWithoutPersisting({
      kind: "message",
      message: append(2, 2, [3, 2], [entry(4, 2, "b")]),
    }).write;
    expect(write?.hardState?.healing ?? true).toBe(true);
    expect(core.state.healing).not.toBeNull();
    const after = core.persist();
    expect(core.state.healing).toBeNull();
    expect(after.write?.hardState).toMatchObject({ term: 2, healing: false });
  });

  it("restarts the repair in a new term, and ignores a response to an earlier process", () => {
    const core = withCorruptLog();
    core.receive(append(2, 2, [2, 1]));
    core.receive(target(2, 2, 4));
    expect(core.state.healing?.target).toBeNull();
    core.receive(target(2, 2, 5));
    core.receive(heartbeat(3, 3));
    expect(core.state.healing?.target).toBeNull();
  });

  it("votes for no other candidate in the term of its repair", () => {
    const core = withCorruptLog();
    core.receive(append(2, 2, [2, 1]));
    core.receive(target(2, 2, 5));
    core.receive(append(2, 2, [2, 1]));
    core.tick();
    expect(core.state.healing).toBeNull();
    expect(core.state.votedFor).toBe(memberId(2));
  });

  it("catches up whatever match index the leader had", () => {
    const cluster = bootstrapped(3, "a", "b", "c");
    cluster.corrupt(2, 3);
    runTicks(cluster, 6);
    expect(logOf(cluster.core(2))).toEqual(logOf(cluster.core(1)));
    expect(cluster.core(2).healing).toBeNull();
    expect(cluster.member(2).disk.hardState.healing).toBe(false);
  });

  it("cannot elect a member that lacks an entry held only by itself and a dead member", () => {
    const cluster = bootstrapped(3);
    cluster.propose(1, "only on m1 and m2");
    cluster.settle(({ to }) => to !== memberId(3));
    cluster.drop(() => true);
    expect(cluster.core(1).commit).toBe(2);
    cluster.corrupt(2, 2);
    cluster.crash(1);
    settle(cluster, 100);
    expect(cluster.core(3).role.kind).not.toBe("leader");
    cluster.restart(1);
    runTicks(cluster, 60);
    expect(logOf(cluster.core(3)).filter((item) => item.includes("only"))).toHaveLength(1);
  });
});

/** Ticks the running members and delivers their messages. */
function settle(cluster: CoreCluster, ticks: number): void {
  for (let i = 0; i < ticks; i++) {
    for (const [number, up] of [2, 3].map((item) => [item, cluster.member(item).up] as const)) {
      if (up) cluster.tick(number);
    }
    cluster.settle();
  }
}

describe("a member with an empty disk", () => {
  it("acknowledges no entries or rounds until a leader has sent a target", () => {
    const core = new SingleCore({ amnesiac: true });
    const out = core.receive(append(2, 1, [0, 0], [entry(1, 1, "a")]));
    expect(out.messages.map(({ kind }) => kind)).toEqual(["repair-request"]);
    expect(core.receive(heartbeat(2, 1, 0, 7)).messages).toMatchObject([
      { kind: "repair-request", amnesia: true, round: 7 },
    ]);
    expect(core.state.log.entries).toEqual([]);
  });

  it("marks its votes as amnesiac, so they count only in a unanimous election", () => {
    const fresh = new SingleCore({ amnesiac: true });
    expect(ofKind(fresh.receive(vote(2, 1, [0, 0])), "vote-reply")[0]).toMatchObject({
      granted: true,
      amnesia: true,
    });
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    core.timeOut();
    const reply = { kind: "pre-vote-reply", forTerm: asTerm(2), granted: true } as const;
    core.receive({ ...reply, ...from(2, 1), amnesia: true });
    expect(core.state.role.kind).toBe("precandidate");
    core.receive({ ...reply, ...from(3, 1), amnesia: true });
    expect(core.state.role.kind).toBe("candidate");
  });

  it("bootstraps a cluster only together with all other initial members", () => {
    const cluster = new CoreCluster(3);
    for (let i = 0; i < 100; i++) {
      for (const number of [1, 2]) cluster.tick(number);
      cluster.settle(({ to }) => to !== memberId(3));
      cluster.drop(() => true);
    }
    expect([1, 2].map((number) => cluster.core(number).role.kind)).not.toContain("leader");
    runTicks(cluster, 60);
    const leaders = [...cluster.members.values()].filter(({ core }) => core.role.kind === "leader");
    expect(leaders).toHaveLength(1);
    for (const { core } of cluster.members.values()) expect(core.healing).toBeNull();
  });

  it("gets no target from a stale leader, because all other voters must confirm it first", () => {
    const cluster = bootstrapped(3, "a");
    // m2 leads term 2 with m3's vote, while the partitioned m1 still acts as the leader of term 1.
    const cut = ({ from: a, to: b }: { from: string; to: string }): boolean => a === "m1" || b === "m1";
    cluster.core(3).lastLeaderContact = Number.NEGATIVE_INFINITY;
    cluster.campaign(2);
    cluster.settle((message) => !cut(message));
    cluster.propose(2, "newer");
    cluster.settle((message) => !cut(message));
    expect(cluster.core(2).commit).toBe(4);
    cluster.drop(() => true);
    // After its disk is wiped, m3 can reach only m1.
    cluster.wipe(3);
    cluster.propose(1, "older");
    for (let i = 0; i < 10; i++) {
      cluster.tick(1);
      cluster.settle(({ from: a, to: b }) => a !== "m2" && b !== "m2");
      cluster.drop(() => true);
    }
    expect(cluster.core(1).commit).toBe(2);
    expect(cluster.core(3).healing).not.toBeNull();
    runTicks(cluster, 60);
    expect(logOf(cluster.core(3)).at(3)).toBe("2:newer");
    expect(cluster.core(3).healing).toBeNull();
  });

  it("persists the repair flag before storing a snapshot", () => {
    const core = new SingleCore({ amnesiac: true });
    core.receive(heartbeat(2, 1));
    core.receive(target(1, 9, core.state.healing?.nonce ?? -1));
    const chunk = {
      kind: "snapshot-chunk",
      ...from(2, 1),
      meta: { index: asIndex(5), term: asTerm(1), membership: core.state.membership },
      digest: "d",
      offset: 0,
      bytes: new Uint8Array(4),
      done: false,
    } as const;
    const first = core.stepWithoutPersisting({ kind: "message", message: chunk });
    expect(first.write?.hardState?.healing).toBe(true);
    expect(first.receive).toEqual([]);
    expect(ofKind(core.persist(), "snapshot-progress").map(({ offset }) => offset)).toEqual([0]);
    expect(core.receive(chunk).receive.map(({ kind }) => kind)).toEqual(["begin", "chunk"]);
  });

  it("keeps the repair flag across a term change, because the snapshot may still be written", () => {
    const core = new SingleCore({ amnesiac: true });
    const meta = { index: asIndex(5), term: asTerm(1), membership: core.state.membership };
    const bytes = new Uint8Array(4);
    const chunk = { kind: "snapshot-chunk", meta, digest: "d", offset: 0, bytes, done: true } as const;
    core.receive(heartbeat(2, 1));
    core.receive(target(1, 9, core.state.healing?.nonce ?? -1));
    core.receive({ ...chunk, ...from(2, 1) });
    expect(core.receive({ ...chunk, ...from(2, 1) }).receive.at(-1)).toMatchObject({ done: true });
    const write = core.stepWithoutPersisting({ kind: "message", message: heartbeat(3, 2) }).write;
    expect(write?.hardState).toMatchObject({ term: 2, healing: true });
  });
});
