// Membership changes (Raft paper, section 6; dissertation, chapter 4).
import { describe, expect, it } from "vitest";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { MEMBERS_MAX } from "../../../../src/raft/limits.ts";
import { membershipAt } from "../../../../src/raft/membership/configurations.ts";
import { allMembers, votersOnly } from "../../../../src/raft/membership/membership.ts";
import { encodeMembershipEntry } from "../../../../src/raft/membership/membership-entry.ts";
import type { Entry, Membership, MembershipChange } from "../../../../src/raft/types.ts";
import {
  CoreCluster,
  entriesOfTerms,
  entry,
  formatMembership,
  GROUP,
  memberId,
} from "../support/core-cluster.ts";
import { runTicks } from "../support/schedule.ts";
import { accepted, append, heartbeatReply, ofKind, SingleCore } from "../support/single-core.ts";

const contact = { raftAddress: "m4:1", apiAddress: "m4:2" };
const add = (number: number): MembershipChange => ({ kind: "add-learner", id: memberId(number), contact });
const promote = (number: number): MembershipChange => ({ kind: "promote", id: memberId(number) });
const remove = (number: number): MembershipChange => ({ kind: "remove", id: memberId(number) });

function change(cluster: CoreCluster, leader: number, request: MembershipChange): string {
  const { change: outcome } = cluster.input(leader, { kind: "change-membership", change: request });
  if (outcome === null) throw new Error("no change outcome");
  return outcome.ok ? "started" : outcome.reason;
}

function bootstrapped(size: number): CoreCluster {
  const cluster = new CoreCluster(size, { bootstrapped: true });
  cluster.elect(1);
  runTicks(cluster, 4);
  return cluster;
}

function joined(size: number): CoreCluster {
  const cluster = bootstrapped(size);
  cluster.join(size + 1);
  change(cluster, 1, add(size + 1));
  runTicks(cluster, 6);
  return cluster;
}

function membershipEntry(index: number, term: number, membership: Membership): Entry {
  return { index: asIndex(index), term: asTerm(term), payload: encodeMembershipEntry(membership) };
}

describe("a change", () => {
  it("is rejected on a non-leader, for an unknown or existing member, and for the last voter", () => {
    const cluster = joined(3);
    expect(change(cluster, 2, add(9))).toBe("not-leader");
    expect(change(cluster, 1, add(3))).toBe("already-member");
    expect(change(cluster, 1, promote(3))).toBe("already-member");
    expect(change(cluster, 1, promote(9))).toBe("unknown-member");
    expect(change(cluster, 1, remove(9))).toBe("unknown-member");
    const alone = bootstrapped(1);
    expect(change(alone, 1, remove(1))).toBe("last-voter");
  });

  it("is rejected above the member limit", () => {
    const cluster = bootstrapped(MEMBERS_MAX);
    expect(change(cluster, 1, add(MEMBERS_MAX + 1))).toBe("too-many");
  });

  it("is rejected until the previous change and the leader's no-op are committed", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    core.becomeLeader();
    const requestChange = (request: MembershipChange) =>
      core.step({ kind: "change-membership", change: request }).change;
    expect(requestChange(add(4))).toEqual({ ok: false, reason: "busy" });
    core.receive(accepted(2, 2, 2));
    expect(requestChange(add(4))).toEqual({ ok: true, index: 3 });
    expect(requestChange(remove(3))).toEqual({ ok: false, reason: "busy" });
    core.receive(accepted(2, 2, 3));
    expect(requestChange(remove(3))).toEqual({ ok: true, index: 4 });
    core.receive(accepted(2, 2, 4));
    expect(formatMembership(core.state.membership)).toBe("{m1,m2<m1,m2,m3+m4}");
    expect(requestChange(remove(4))).toEqual({ ok: false, reason: "busy" });
  });

  it("is rejected during a leadership transfer", () => {
    const cluster = bootstrapped(3);
    cluster.input(1, { kind: "transfer", to: memberId(2) });
    expect(change(cluster, 1, add(4))).toBe("busy");
  });

  it("replicates the contact, and removes it with the member", () => {
    const cluster = joined(3);
    for (const { core } of cluster.members.values())
      expect(core.membership.contacts).toEqual({ m4: contact });
    expect(change(cluster, 1, remove(4))).toBe("started");
    runTicks(cluster, 4);
    expect(cluster.core(2).membership.contacts).toEqual({});
  });
});

describe("promotion", () => {
  it("is rejected for a lagging or silent learner, and accepted otherwise", () => {
    const cluster = bootstrapped(3);
    cluster.join(4);
    change(cluster, 1, add(4));
    cluster.settle(({ to }) => to !== memberId(4));
    expect(change(cluster, 1, promote(4))).toBe("not-caught-up");
    runTicks(cluster, 6);
    cluster.crash(4);
    for (let i = 0; i < 10; i++) {
      cluster.tick(1);
      cluster.settle();
    }
    expect(change(cluster, 1, promote(4))).toBe("not-caught-up");
    cluster.restart(4);
    runTicks(cluster, 4);
    expect(change(cluster, 1, promote(4))).toBe("started");
    runTicks(cluster, 4);
    for (const { core } of cluster.members.values()) {
      expect(core.membership).toMatchObject({ voters: ["m1", "m2", "m3", "m4"], outgoing: [], learners: [] });
    }
  });

  it("is rejected for a member that was removed and re-added empty, despite earlier acknowledgments", () => {
    const cluster = joined(3);
    expect(change(cluster, 1, remove(4))).toBe("started");
    cluster.settle();
    cluster.wipe(4);
    cluster.isolated = memberId(4);
    expect(change(cluster, 1, add(4))).toBe("started");
    cluster.settle();
    expect(change(cluster, 1, promote(4))).toBe("not-caught-up");
    cluster.isolated = null;
    runTicks(cluster, 6);
    expect(change(cluster, 1, promote(4))).toBe("started");
    expect(cluster.core(4).healing).toBeNull();
  });

  it("leaves the joint configuration only after both majorities have committed it", () => {
    const cluster = joined(3);
    change(cluster, 1, promote(4));
    cluster.drop(() => true);
    cluster.tick(1, 3);
    expect(formatMembership(cluster.core(1).membership)).toBe("{m1,m2,m3,m4<m1,m2,m3}");
    runTicks(cluster, 4);
    expect(formatMembership(cluster.core(1).membership)).toBe("{m1,m2,m3,m4}");
  });

  it("requires both majorities until the joint configuration is left", () => {
    const core = new SingleCore({
      term: 1,
      entries: [
        entry(1, 1, "a"),
        membershipEntry(2, 1, { ...votersOnly([1, 4, 5].map(memberId)), outgoing: [1, 2, 3].map(memberId) }),
      ],
    });
    core.timeOut();
    const vote = (number: number) =>
      core.receive({
        kind: "pre-vote-reply",
        from: memberId(number),
        to: memberId(1),
        term: asTerm(1),
        forTerm: asTerm(2),
        granted: true,
        amnesia: false,
      });
    vote(4);
    vote(5);
    expect(core.state.role.kind).toBe("precandidate");
    vote(2);
    expect(core.state.role.kind).toBe("candidate");
  });
});

describe("a configuration", () => {
  const three = { ...votersOnly([1, 2, 3].map(memberId)), groupId: GROUP };
  const four = { ...three, voters: [1, 2, 3, 4].map(memberId) };
  const joint = { ...four, outgoing: three.voters };

  it("takes effect when appended, and reverts when truncated", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    const out = core.receive(
      append(2, 1, [1, 1], [membershipEntry(2, 1, joint), membershipEntry(3, 1, four)]),
    );
    expect(out.membership).toEqual(four);
    expect(core.state.membership).toEqual(four);
    expect(core.receive(append(3, 2, [2, 1], [entry(3, 2, "x")])).membership).toEqual(joint);
    expect(core.receive(append(4, 3, [1, 1], [entry(2, 3, "y")])).membership).toEqual(three);
  });

  it("is recovered from the log after a restart, committed or not, and overrides the options", () => {
    const core = new SingleCore({ term: 1, entries: [entry(1, 1, "a"), membershipEntry(2, 1, joint)] });
    expect(core.state.commit).toBe(0);
    expect(core.state.membership).toEqual(joint);
  });

  it("is stored in a snapshot as of the snapshot's index", () => {
    const entries = [
      entry(1, 1, "a"),
      membershipEntry(2, 1, joint),
      membershipEntry(3, 1, four),
      entry(4, 1, "b"),
    ];
    const core = new SingleCore({ term: 1, entries });
    expect([1, 2, 3, 4].map((index) => membershipAt(core.state, asIndex(index)))).toEqual([
      three,
      joint,
      four,
      four,
    ]);
  });

  it("survives compaction, and is transferred with a snapshot", () => {
    const snapshot = { index: asIndex(3), term: asTerm(1), membership: joint };
    const core = new SingleCore({
      term: 1,
      snapshot,
      entries: [membershipEntry(4, 1, four), entry(5, 1, "c")],
    });
    core.state.commit = asIndex(5);
    core.step({ kind: "snapshot-saved", meta: { index: asIndex(5), term: asTerm(1), membership: four } });
    core.step({ kind: "compact", upTo: asIndex(4) });
    expect(membershipAt(core.state, asIndex(4))).toEqual(four);
    expect(core.state.configurations).toHaveLength(1);
    const fresh = new SingleCore({ term: 1, membership: votersOnly([]), snapshot });
    expect(fresh.state.membership).toEqual(joint);
  });
});

describe("removal", () => {
  it("of the last other voter completes the reads that were waiting for it", () => {
    const core = new SingleCore({ members: 2 });
    core.becomeLeader();
    core.receive(accepted(2, 1, 1));
    core.step({ kind: "change-membership", change: remove(2) });
    core.receive(accepted(2, 1, 2));
    expect(core.step({ kind: "read-index", ids: [7] }).reads).toEqual([]);
    const { reads } = core.tick(2);
    expect(formatMembership(core.state.membership)).toBe("{m1}");
    expect(reads).toEqual([{ ok: true, id: 7, index: 2 }]);
  });

  it("of the leader commits without counting the leader, which then steps down", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1), members: 2 });
    core.becomeLeader();
    core.receive(accepted(2, 2, 2));
    core.step({ kind: "change-membership", change: remove(1) });
    core.receive(accepted(2, 2, 3));
    core.tick();
    expect(formatMembership(core.state.membership)).toBe("{m2}");
    expect(core.state.commit).toBe(3);
    const out = core.receive(accepted(2, 2, 4));
    expect(core.state.commit).toBe(4);
    expect(out.changed).toMatchObject({ voters: ["m2"] });
    expect(ofKind(core.tick(), "timeout-now")).toHaveLength(1);
    for (let i = 0; i < 12; i++) {
      core.receive(heartbeatReply(2, 2, 0));
      core.tick();
    }
    expect(core.state.role.kind).toBe("follower");
  });

  it("of a leader that crashes before the commit lets it campaign again to finish it (cowsql/raft#150)", () => {
    const joint = { ...votersOnly([memberId(2)]), outgoing: [memberId(1), memberId(2)] };
    const last = votersOnly([memberId(2)]);
    const entries = [entry(1, 1, "a"), membershipEntry(2, 1, joint), membershipEntry(3, 1, last)];
    const core = new SingleCore({ term: 1, members: 2, entries });
    core.timeOut();
    expect(core.state.role.kind).toBe("precandidate");
    core.state.commit = asIndex(3);
    const removed = new SingleCore({ term: 1, members: 2, entries, commit: 3 });
    removed.tick(100);
    expect(removed.state.role.kind).toBe("follower");
  });

  it("completes even if the leader crashes while it has the only copy of the entry", () => {
    const cluster = bootstrapped(2);
    expect(change(cluster, 1, remove(1))).toBe("started");
    cluster.settle();
    cluster.tick(1);
    expect(formatMembership(cluster.core(1).membership)).toBe("{m2}");
    cluster.drop(() => true);
    cluster.crash(1);
    cluster.restart(1);
    for (let i = 0; i < 100; i++) runTicks(cluster, 1);
    expect(cluster.core(2).role.kind).toBe("leader");
    expect(cluster.core(2).membership).toMatchObject({ voters: ["m2"], outgoing: [] });
    expect(cluster.core(1).role.kind).toBe("follower");
  });

  it("is rejected while a remaining voter is repairing its log", () => {
    const core = new SingleCore({ term: 1, entries: entriesOfTerms(1) });
    core.becomeLeader();
    core.receive(accepted(2, 2, 2));
    core.receive({
      kind: "repair-request",
      from: memberId(2),
      to: memberId(1),
      term: asTerm(2),
      amnesia: false,
      round: 0,
      nonce: 1,
    });
    const requestChange = () => core.step({ kind: "change-membership", change: remove(3) }).change;
    expect(requestChange()).toEqual({ ok: false, reason: "busy" });
    core.receive(accepted(2, 2, 2));
    expect(requestChange()?.ok).toBe(true);
  });

  it("does not let an uninformed removed member disrupt the leader (leader stickiness)", () => {
    const cluster = bootstrapped(4);
    change(cluster, 1, remove(4));
    for (let i = 0; i < 200; i++) {
      for (const number of [1, 2, 3, 4]) cluster.tick(number);
      cluster.drop(({ to }) => to === memberId(4));
      cluster.settle(({ to }) => to !== memberId(4));
      cluster.drop(({ to }) => to === memberId(4));
    }
    expect(allMembers(cluster.core(1).membership)).toHaveLength(3);
    expect(cluster.core(4).role.kind).toBe("precandidate");
    expect(cluster.core(1)).toMatchObject({ term: 1, role: { kind: "leader" } });
  });
});
