// The group id is generated once, carried by every membership, and enforced between peers.
import { describe, expect, it } from "vitest";
import { asId, asIndex, asTerm, type GroupId } from "../../../../src/kernel/ids.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { RECONNECT_MS_MAX } from "../../../../src/raft/limits.ts";
import { generateGroupId, groupIdOf, groupIdToPersist } from "../../../../src/raft/membership/group-id.ts";
import { votersOnly } from "../../../../src/raft/membership/membership.ts";
import {
  decodeMembershipEntry,
  encodeMembershipEntry,
  packMembership,
  unpackMembership,
} from "../../../../src/raft/membership/membership-entry.ts";
import type { Membership, MembershipChange } from "../../../../src/raft/types.ts";
import { CoreCluster, entriesOfTerms, entry, memberId } from "../support/core-cluster.ts";
import { type Host, NodeCluster } from "../support/node-cluster.ts";
import { accepted, append, heartbeat, ofKind, SingleCore, vote } from "../support/single-core.ts";

const ONE = asId<GroupId>("1".repeat(32));
const TWO = asId<GroupId>("2".repeat(32));
const three = votersOnly([1, 2, 3].map(memberId));

function membershipEntry(index: number, term: number, membership: Membership) {
  return { index: asIndex(index), term: asTerm(term), payload: encodeMembershipEntry(membership) };
}

describe("the group id", () => {
  it("is 16 random bytes in hex", () => {
    const random = seededRandom("ids");
    const ids = Array.from({ length: 20 }, () => generateGroupId(random));
    for (const id of ids) expect(id).toMatch(/^[0-9a-f]{32}$/);
    expect(new Set(ids).size).toBe(20);
    expect(generateGroupId(seededRandom("ids"))).toBe(ids[0]);
  });

  it("is encoded with the membership, optional in older encodings, and validated", () => {
    const membership = { ...three, groupId: ONE };
    expect(decodeMembershipEntry(encodeMembershipEntry(membership))).toEqual(membership);
    expect(unpackMembership(packMembership(three))).toEqual(three);
    expect(unpackMembership(packMembership(three))).not.toHaveProperty("groupId");
    for (const bad of ["", "1".repeat(31), "G".repeat(32), 7])
      expect(unpackMembership(packMembership({ ...three, groupId: bad as GroupId }))).toBeNull();
  });

  it("is in a group's first entry and in every later membership", () => {
    const cluster = new CoreCluster(3);
    cluster.elect(1);
    const bootstrap = decodeMembershipEntry(cluster.core(1).log.entries[0]?.payload ?? new Uint8Array(0));
    expect(bootstrap).toMatchObject({ voters: three.voters, contacts: {} });
    cluster.join(4);
    const contact = { raftAddress: "m4", apiAddress: "" };
    cluster.input(1, {
      kind: "change-membership",
      change: { kind: "add-learner", id: memberId(4), contact },
    });
    cluster.settle();
    expect(cluster.core(1).membership).toMatchObject({ learners: ["m4"], groupId: bootstrap?.groupId });
    cluster.crash(1);
    cluster.elect(2);
    expect(cluster.core(2).log.entries.at(-1)?.payload).toHaveLength(0);
    expect(groupIdOf(cluster.core(2))).toBe(bootstrap?.groupId);
  });

  it("is enforced by the first leader only once it is durable there", () => {
    const core = new SingleCore({ membership: three });
    core.becomeLeader();
    expect(groupIdOf(core.state)).toMatch(/^[0-9a-f]{32}$/);
    const soleVoter = new SingleCore({ membership: votersOnly([memberId(1)]) });
    soleVoter.stepWithoutPersisting({ kind: "tick" });
    soleVoter.persist();
    expect(soleVoter.state.role.kind).toBe("leader");
    expect(groupIdOf(soleVoter.state)).toBeNull();
    soleVoter.persist();
    expect(groupIdOf(soleVoter.state)).not.toBeNull();
  });

  it("is written without the initial members' addresses, which the first membership change adds", () => {
    const contacts = Object.fromEntries(
      three.voters.map((id) => [id, { raftAddress: `raft ${id}`, apiAddress: `api ${id}` }]),
    );
    const core = new SingleCore({ membership: { ...three, contacts } });
    core.becomeLeader();
    expect(core.state.membership.contacts).toEqual({});
    core.receive(accepted(2, 1, 1));
    const contact = { raftAddress: "raft m4", apiAddress: "api m4" };
    core.step({ kind: "change-membership", change: { kind: "add-learner", id: memberId(4), contact } });
    expect(core.state.membership.contacts).toEqual({ ...contacts, m4: contact });
  });

  it("survives a restart and a snapshot", () => {
    const bootstrap = membershipEntry(1, 1, { ...three, groupId: ONE });
    const restarted = new SingleCore({ term: 1, membership: three, entries: [bootstrap, entry(2, 1, "a")] });
    expect(groupIdOf(restarted.state)).toBe(ONE);
    const snapshot = { index: asIndex(9), term: asTerm(1), membership: { ...three, groupId: TWO } };
    expect(groupIdOf(new SingleCore({ term: 1, membership: three, snapshot }).state)).toBe(TWO);
  });

  it("is not taken from the log during repair, because a recovered group's log starts with the old id", () => {
    const entries = [membershipEntry(1, 1, { ...three, groupId: ONE }), entry(2, 1, "a")];
    const core = new SingleCore({ term: 1, membership: three, entries });
    core.state.healing = { ...new SingleCore({ amnesiac: true }).state.healing } as never;
    expect(groupIdOf(core.state)).toBeNull();
  });

  it("is taken from the group file during repair, and blocks bootstrap", () => {
    const repairing = new SingleCore({ membership: three, amnesiac: true, groupId: TWO });
    expect(groupIdOf(repairing.state)).toBe(TWO);
    repairing.tick(100);
    expect(repairing.state.role.kind).toBe("follower");
    expect(repairing.state.term).toBe(0);
    const entries = [membershipEntry(1, 1, { ...three, groupId: ONE }), entry(2, 1, "a")];
    const recovered = new SingleCore({ term: 1, membership: three, entries, groupId: TWO });
    recovered.state.healing = { ...repairing.state.healing } as never;
    expect(groupIdOf(recovered.state)).toBe(TWO);
    recovered.state.healing = null;
    expect(groupIdOf(recovered.state)).toBe(ONE);
  });

  it("is written to the group file only once it is committed", () => {
    const core = new SingleCore({ membership: three });
    core.becomeLeader();
    expect([groupIdOf(core.state) !== null, groupIdToPersist(core.state)]).toEqual([true, null]);
    core.receive(accepted(2, 1, 1));
    expect(groupIdToPersist(core.state)).toBe(groupIdOf(core.state));
  });

  it("is not overwritten in the group file by the older id in a recovered group's snapshot", () => {
    const snapshot = { index: asIndex(9), term: asTerm(1), membership: { ...three, groupId: ONE } };
    const alone = { ...votersOnly([memberId(1)]), groupId: TWO };
    const entries = [entry(10, 1, "a"), membershipEntry(11, 2, alone)];
    const core = new SingleCore({ term: 2, membership: three, snapshot, entries, groupId: TWO });
    expect([core.state.commit, groupIdOf(core.state), groupIdToPersist(core.state)]).toEqual([9, TWO, null]);
  });

  it("is the newest id in a recovered log, even before it commits", () => {
    const alone = { ...votersOnly([memberId(1)]), groupId: TWO };
    const others = { ...alone, learners: [memberId(5)] };
    const entries = [
      membershipEntry(1, 1, { ...three, groupId: ONE }),
      entry(2, 1, "a"),
      membershipEntry(3, 2, alone),
      membershipEntry(4, 2, others),
    ];
    for (const count of [3, 4]) {
      const core = new SingleCore({ term: 2, membership: three, entries: entries.slice(0, count) });
      expect([core.state.commit, groupIdOf(core.state)]).toEqual([0, TWO]);
    }
  });
});

describe("a sole initial member", () => {
  it("campaigns immediately, unless it has heard from a leader, even one without a group id", () => {
    const alone = { membership: votersOnly([memberId(1)]), amnesiac: true };
    const initialMember = new SingleCore(alone);
    initialMember.tick();
    expect(initialMember.state.role.kind).toBe("leader");
    const wiped = new SingleCore(alone);
    wiped.receive(heartbeat(2, 3));
    wiped.tick(100);
    expect([wiped.state.role.kind, wiped.state.term]).toEqual(["follower", 3]);
    wiped.receive(vote(2, 4, [9, 3]));
    wiped.tick(100);
    expect([wiped.state.role.kind, wiped.state.term]).toEqual(["follower", 4]);
  });

  it("does not campaign after a vote request from a candidate with a log, and votes for it", () => {
    const wiped = new SingleCore({ membership: votersOnly([memberId(1)]), amnesiac: true });
    expect(ofKind(wiped.receive(vote(2, 4, [9, 3])), "vote-reply")[0]?.granted).toBe(true);
    wiped.tick(100);
    expect(wiped.state.role.kind).toBe("follower");
    const initialMember = new SingleCore({ membership: votersOnly([memberId(1)]), amnesiac: true });
    initialMember.receive(vote(2, 4, [0, 0]));
    initialMember.tick(100);
    expect(initialMember.state.role.kind).toBe("leader");
  });
});

describe("a group that predates ids", () => {
  it("gets an id from its next leader, which is enforced once committed", () => {
    const core = new SingleCore({ term: 1, membership: three, entries: entriesOfTerms(1) });
    core.becomeLeader();
    expect(decodeMembershipEntry(core.state.log.entries[1]?.payload ?? new Uint8Array(0))).toMatchObject(
      three,
    );
    expect(groupIdOf(core.state)).toBeNull();
    core.receive(accepted(2, 2, 2));
    expect(groupIdOf(core.state)).toBe(core.state.membership.groupId);
  });

  it("can replace an uncommitted id, which no member enforces", () => {
    const entries = [entry(1, 1, "a"), membershipEntry(2, 1, { ...three, groupId: ONE })];
    const core = new SingleCore({ term: 1, membership: three, entries });
    expect([core.state.membership.groupId, groupIdOf(core.state)]).toEqual([ONE, null]);
    core.receive(append(2, 2, [1, 1], [membershipEntry(2, 2, { ...three, groupId: TWO })], 2));
    expect(groupIdOf(core.state)).toBe(TWO);
  });

  it("gets no id while a membership change is uncommitted", () => {
    const grown = votersOnly([1, 2].map(memberId));
    const entries = [entry(1, 1, "a"), membershipEntry(2, 1, grown)];
    const core = new SingleCore({ term: 1, membership: three, entries });
    core.becomeLeader();
    expect(core.state.log.entries.at(-1)?.payload).toHaveLength(0);
  });
});

/**
 * Runs in virtual time.
 * @returns true if the change succeeded
 */
async function tryChange(cluster: NodeCluster, request: MembershipChange): Promise<boolean> {
  let outcome: boolean | undefined;
  const settle = (value: boolean) => () => {
    outcome = value;
  };
  cluster.leader().node.changeMembership(request).then(settle(true), settle(false));
  await cluster.clock.until(() => outcome !== undefined);
  return outcome === true;
}

/** A cluster that one member bootstrapped and two joined later. */
async function grown(): Promise<NodeCluster> {
  const cluster = new NodeCluster(1);
  await cluster.start();
  for (const number of [2, 3]) {
    cluster.join(number);
    const id = memberId(number);
    await tryChange(cluster, { kind: "add-learner", id, contact: { raftAddress: id, apiAddress: "" } });
    while (!(await tryChange(cluster, { kind: "promote", id }))) await cluster.clock.advance(20);
  }
  cluster.propose("old");
  await cluster.clock.until(() => cluster.hosts.every(({ machine }) => machine.texts.includes("old")));
  return cluster;
}

function groups(hosts: readonly Host[]) {
  return hosts.map(({ node }) => node.status().groupId);
}

describe("a member that has lost its log", () => {
  it("enforces its previous group id and rejects another group with the same member names", async () => {
    const cluster = await grown();
    const [one, two, three] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const old = two.node.status().groupId;
    await cluster.clock.advance(100);
    expect(cluster.hosts.map(({ storage }) => storage.groupId)).toEqual([old, old, old]);
    cluster.kill(one);
    cluster.isolate(one);
    cluster.wipe(one);
    await cluster.clock.until(() => one.node.status().ready);
    cluster.kill(two);
    cluster.kill(three);
    cluster.network.heal();
    two.storage.entries = [];
    two.storage.hardState = { ...two.storage.hardState, healing: true };
    cluster.restart(two);
    const contact = { raftAddress: two.id, apiAddress: "" };
    await tryChange(cluster, { kind: "add-learner", id: two.id, contact });
    one.node.propose(new TextEncoder().encode("new"));
    await cluster.clock.advance(10 * RECONNECT_MS_MAX);
    expect(two.node.status().groupId).toBe(old);
    expect(one.node.status().groupId).not.toBe(old);
    expect(two.machine.texts).toEqual([]);
    const mismatches = cluster.errors.filter(({ event }) => event === "raft.other-cluster");
    expect(mismatches.map(({ fields }) => fields?.ours)).toContain(old);
  });

  it("is repaired by its group", async () => {
    const cluster = await grown();
    const two = cluster.host(2);
    const old = two.node.status().groupId;
    await cluster.clock.advance(100);
    cluster.kill(two);
    two.storage.entries = [];
    two.storage.hardState = { ...two.storage.hardState, healing: true };
    await cluster.clock.until(() => cluster.readyLeader() !== undefined);
    cluster.restart(two);
    await cluster.clock.until(() => two.node.status().healing === null);
    expect([two.machine.texts, two.node.status().groupId]).toEqual([["old"], old]);
    expect(cluster.errors).toEqual([]);
  });
});

describe("an initial member that is wiped after its cluster has grown", () => {
  it("does not bootstrap while another member can reach it, and is repaired", async () => {
    const cluster = await grown();
    const [id] = groups(cluster.hosts);
    expect(groups(cluster.hosts)).toEqual([id, id, id]);
    const [one, two] = [cluster.host(1), cluster.host(2)];
    cluster.kill(one);
    await cluster.clock.until(() => cluster.readyLeader() !== undefined);
    await cluster.clock.advance(3 * RECONNECT_MS_MAX);
    cluster.propose("meanwhile");
    cluster.wipe(one);
    await cluster.clock.until(() => one.machine.texts.length === 2);
    expect(one.machine.texts).toEqual(["old", "meanwhile"]);
    expect(one.machine.roles.some(({ role }) => role === "leader")).toBe(false);
    await cluster.clock.until(() => one.node.status().healing === null);
    expect(groups([one, two])).toEqual([id, id]);
  });

  it("bootstraps a second cluster if unreachable, and the two never merge", async () => {
    const cluster = await grown();
    const [one, two, three] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const old = two.node.status().groupId;
    cluster.kill(one);
    cluster.isolate(one);
    await cluster.clock.until(() => cluster.readyLeader() !== undefined);
    cluster.wipe(one);
    await cluster.clock.until(() => one.node.status().ready);
    const { term } = one.node.status();
    one.node.propose(new TextEncoder().encode("new"));
    cluster.network.heal();
    await cluster.clock.advance(10 * RECONNECT_MS_MAX);
    expect([one.node.status().role, one.node.status().term]).toEqual(["leader", term]);
    expect(one.machine.texts).toEqual(["new"]);
    for (const { machine } of [two, three]) expect(machine.texts).toEqual(["old"]);
    expect(groups([two, three])).toEqual([old, old]);
    expect(one.node.status().groupId).not.toBe(old);
    expect([one, two, three].map(({ fatal }) => fatal)).toEqual([null, null, null]);
    const reasons = cluster.errors.map(({ event, fields }) => `${event}: ${fields?.reason}`);
    const advice = "stop it, empty its data directory and start it with --join under a new name";
    for (const [member, prefix] of [
      ["m2", "refused: this data directory belongs to another cluster"],
      ["m1", "refused: the data directory of m1 (m1) belongs to another cluster"],
    ])
      expect(
        reasons.filter((each) => each.includes(`${prefix}`) && each.includes(advice)).length,
        member,
      ).toBeGreaterThan(0);
    const leader = [two, three].find(({ node }) => node.status().ready);
    expect(leader?.node.propose(new TextEncoder().encode("later"))).toMatchObject({ ok: true });
    await cluster.clock.until(() => [two, three].every(({ machine }) => machine.texts.includes("later")));
    expect(one.machine.texts).toEqual(["new"]);
  });

  it("logs the group mismatch once on each side, however often they reconnect", async () => {
    const cluster = await grown();
    const one = cluster.host(1);
    cluster.kill(one);
    cluster.isolate(one);
    cluster.wipe(one);
    await cluster.clock.until(() => one.node.status().ready);
    cluster.network.heal();
    await cluster.clock.advance(60 * RECONNECT_MS_MAX);
    expect(cluster.errors.map(({ fields }) => fields?.member).sort()).toEqual(["m1", "m1", "m2", "m3"]);
  });
});
