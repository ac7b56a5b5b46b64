// The member list, and membership changes and leadership transfers under load.
import { expect, test } from "vitest";
import { asId, type MemberId } from "../../../src/kernel/ids.ts";
import type { RemoteMember } from "../../../src/master/consensus/remote-member.ts";
import { OPEN_LOG_POLL_MS } from "../../../src/master/limits.ts";
import { Members } from "../../../src/master/members.ts";
import type { Outcome } from "../../../src/master/types.ts";
import { votersOnly } from "../../../src/raft/membership/membership.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";
import { MasterCluster } from "./cluster.ts";
import { subscribe } from "./leader/pipeline-rig.ts";

const [m1, m2, m3, m9] = ["m1", "m2", "m3", "m9"].map((name) => asId<MemberId>(name)) as [
  MemberId,
  MemberId,
  MemberId,
  MemberId,
];

async function startCluster(size: number): Promise<MasterCluster> {
  const cluster = new MasterCluster(size);
  await cluster.start();
  return cluster;
}

test("lists members with addresses and kind, and only the leader reports progress", async () => {
  const cluster = await startCluster(3);
  await cluster.waitUntilApplied();
  const leader = cluster.leader();
  const members = leader.master.members();
  expect(members.map(({ id, raftAddress, apiAddress, kind }) => [id, raftAddress, apiAddress, kind])).toEqual(
    [
      ["m1", "m1", "m1:5050", "voter"],
      ["m2", "m2", "m2:5050", "voter"],
      ["m3", "m3", "m3:5050", "voter"],
    ],
  );
  const { lastIndex } = leader.master.status();
  await cluster.clock.advance(200);
  for (const { id, progress } of leader.master.members())
    expect(progress).toEqual(
      id === leader.id ? null : { match: lastIndex, state: "replicate", healing: false, isResponding: true },
    );
  for (const { master } of cluster.followers())
    expect(master.members().every(({ progress }) => progress === null)).toBe(true);
});

test("transfers leadership to the target, and every concurrent command gets an outcome", async () => {
  const cluster = await startCluster(3);
  for (let round = 0; round < 5; round++) {
    const old = cluster.leader();
    const target = cluster.followers()[round % 2]?.id ?? m1;
    const outcomes: Outcome[] = [];
    const commandCount = 30;
    const transfer = old.master.transferLeadership(target);
    for (let i = 0; i < commandCount; i++) {
      void old.master.submit(subscribe(`r${round} ${i}`)).then((outcome) => outcomes.push(outcome));
      await cluster.clock.advance(1);
    }
    expect(await cluster.within(transfer)).toEqual({ kind: "done", leader: target });
    await cluster.clock.until(() => cluster.leader().id === target && outcomes.length === commandCount);
  }
  await cluster.waitUntilApplied();
  expect(new Set(cluster.digests()).size).toBe(1);
  expect(cluster.members.flatMap(({ fatal }) => fatal)).toEqual([]);
});

const ADD_M9 = {
  kind: "add-learner",
  id: m9,
  contact: { raftAddress: "m9", apiAddress: "m9:5050" },
} as const;

test("a membership change that reaches the Raft thread late takes no command's index", async () => {
  const cluster = await startCluster(3);
  const { master, messageDelaysMs } = cluster.leader();
  await cluster.waitUntilApplied();
  messageDelaysMs.push(0, OPEN_LOG_POLL_MS + 1);
  const change = master.changeMembers(ADD_M9);
  await cluster.clock.advance(OPEN_LOG_POLL_MS + 2);
  expect((await cluster.submit(subscribe("during"))).kind).toBe("done");
  expect((await cluster.within(change)).kind).toBe("done");
  await cluster.waitUntilApplied();
  expect(new Set(cluster.digests()).size).toBe(1);
});

test("rejects invalid requests, and requests to a non-leader", async () => {
  const cluster = await startCluster(3);
  const leader = cluster.leader();
  const [follower] = cluster.followers();
  if (follower === undefined) throw new Error("no follower");
  const run = (promise: Promise<unknown>) => cluster.within(promise);
  const notLeader = { kind: "refused", reason: "not-leader" };
  expect(await run(follower.master.transferLeadership(null))).toEqual(notLeader);
  expect(await run(follower.master.changeMembers({ kind: "remove", id: m1 }))).toEqual(notLeader);
  const unknown = { kind: "refused", reason: "unknown-member" };
  expect(await run(leader.master.transferLeadership(m9))).toEqual(unknown);
  expect(await run(leader.master.changeMembers({ kind: "promote", id: m9 }))).toEqual(unknown);
  const contact = { raftAddress: "m9", apiAddress: "m9:5050" };
  const added = await run(leader.master.changeMembers({ kind: "add-learner", id: m9, contact }));
  expect(added).toMatchObject({ kind: "done" });
  expect(await run(leader.master.transferLeadership(m9))).toEqual({ kind: "refused", reason: "not-voter" });
  expect(leader.master.members().find(({ id }) => id === m9)).toMatchObject({ kind: "learner", ...contact });
});

test("does not list a removed member, even on masters that have it in their flags", async () => {
  const cluster = await startCluster(3);
  const [removed] = cluster.followers();
  if (removed === undefined) throw new Error("no follower");
  const outcome = await cluster.within(
    cluster.leader().master.changeMembers({ kind: "remove", id: removed.id }),
  );
  expect(outcome.kind).toBe("done");
  await cluster.submit(subscribe("after"));
  await cluster.clock.advance(1_000);
  const rest = [m1, m2, m3].filter((id) => id !== removed.id);
  for (const member of cluster.members.filter(({ id }) => id !== removed.id))
    expect(member.master.members().map(({ id }) => id)).toEqual(rest);
});

test("detects when the initial members could bootstrap a second cluster", () => {
  const outgrown = (initialMembers: readonly string[], voters: readonly string[]): boolean => {
    const membership = { ...votersOnly(voters.map((id) => asId<MemberId>(id))) };
    const node = { status: () => ({ membership }) } as unknown as RemoteMember;
    const configured = initialMembers.map((id) => ({
      id: asId<MemberId>(id),
      raftAddress: id,
      apiAddress: id,
    }));
    return new Members(node, configured, new VirtualClock(), 10).hasOutgrownInitialMembers();
  };
  expect(outgrown(["m1"], [])).toBe(false);
  expect(outgrown(["m1"], ["m1"])).toBe(false);
  expect(outgrown(["m1"], ["m1", "m2"])).toBe(true);
  expect(outgrown(["m1"], ["m1", "m2", "m3"])).toBe(true);
  expect(outgrown(["m1", "m2", "m3"], ["m1", "m2", "m3"])).toBe(false);
  expect(outgrown(["m1", "m2", "m3"], ["m2", "m3", "m4"])).toBe(false);
  expect(outgrown(["m1", "m2", "m3"], ["m1", "m2", "m3", "m4", "m5"])).toBe(false);
  expect(outgrown(["m1", "m2", "m3"], ["m3", "m4", "m5"])).toBe(true);
});
