// The faults that a lab injects. Each checks that the cluster makes progress where it can and recovers afterward.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { EXIT } from "../../src/host/exit-codes.ts";
import { eventually } from "../support/cluster.ts";
import type { Capabilities } from "./capabilities.ts";
import type { FreezableDisk } from "./disks.ts";
import { type Lab, MASTERS, MEMBER_WITH_SMALL_DISK, TIMEOUT_MS } from "./lab.ts";
import type { Member } from "./member.ts";
import { leaderDiesDuringChange, leaderLeavesAndReturns, newMasterLeads } from "./membership-faults.ts";
import type { Cut } from "./network.ts";

export interface Fault {
  readonly name: string;
  /** The capability that the fault needs in addition to network namespaces. */
  readonly needs?: "fullDisk" | "hangingDisk";
  /** Too slow for the short run. */
  readonly long?: true;
  run(lab: Lab): Promise<void>;
}

/** The number of responses that clients must receive during a fault. */
const RESPONSES = 20;
const LOSS_PERCENT = 10;
/** How long a fault is held so that clients encounter it. */
const LINGER_MS = 1_000;

export const FAULTS: readonly Fault[] = [
  {
    name: "the leader is partitioned from the other masters but not from clients",
    run: (lab) => partition(lab, (leader, others) => bothWays(leader, others)),
  },
  {
    name: "packets from the leader to the other masters are dropped",
    run: (lab) => partition(lab, (leader, others) => others.map((to) => ({ from: leader, to }))),
  },
  {
    name: "packets from the other masters to the leader are dropped",
    run: (lab) => partition(lab, (leader, others) => others.map((from) => ({ from, to: leader }))),
  },
  { name: "10% packet loss at all masters", run: lossEverywhere },
  {
    name: "the leader and one follower are partitioned, and both reach the third master",
    run: brokenTriangle,
  },
  { name: "all masters are partitioned from each other", run: noMajority },
  { name: "a follower's link goes down", run: followerLinkDown },
  { name: "the leader's link goes down", run: leaderLinkDown },
  { name: "the leader's link stays down until its agents find the new leader", long: true, run: lostLeader },
  { name: "an agent's link goes down", run: agentLinkDown },
  { name: "kill -9 of the leader", run: killLeader },
  { name: "kill -9 of all masters at once", run: killAll },
  { name: "the leader is paused and resumed", run: pauseLeader },
  { name: "a master's disk is full", needs: "fullDisk", run: fullDisk },
  { name: "the leader's disk hangs", needs: "hangingDisk", run: hangingDisk },
  { name: "kill -9 of an agent", run: killAgent },
  { name: "leadership is transferred and transferred back", run: transferLeadership },
  { name: "membership: a new master joins, leads, dies and is removed", long: true, run: newMasterLeads },
  { name: "membership: the leader dies during a change", long: true, run: leaderDiesDuringChange },
  { name: "membership: the leader is removed and added again", long: true, run: leaderLeavesAndReturns },
];

/** Returns the faults that this machine supports. */
export function possibleFaults(capabilities: Capabilities): readonly Fault[] {
  return FAULTS.filter(({ needs }) => needs === undefined || capabilities[needs] === null);
}

async function partition(
  lab: Lab,
  cuts: (leader: string, others: readonly string[]) => readonly Cut[],
): Promise<void> {
  const { host } = await lab.leaderOtherThan([]);
  const before = await lab.network.dropped();
  await lab.network.setFaults({ cuts: cuts(host, othersThan(host)) });
  await lab.leaderOtherThan([host]);
  await lab.waitForProgress(RESPONSES);
  assert((await lab.network.dropped()) > before, "no packet was dropped");
  await lab.network.setFaults({});
  await lab.allCaughtUp();
}

async function lossEverywhere(lab: Lab): Promise<void> {
  const before = await lab.network.dropped();
  await lab.network.setFaults({ losses: MASTERS.map((at) => ({ at, percent: LOSS_PERCENT })) });
  await lab.waitForProgress(RESPONSES);
  assert((await lab.network.dropped()) > before, "no packet was dropped");
  await lab.network.setFaults({});
  await lab.allCaughtUp();
}

async function brokenTriangle(lab: Lab): Promise<void> {
  const { host } = await lab.leaderOtherThan([]);
  await lab.network.setFaults({ cuts: bothWays(host, othersThan(host).slice(0, 1)) });
  await sleep(LINGER_MS);
  await lab.waitForProgress(RESPONSES);
  await lab.network.setFaults({});
  await lab.allCaughtUp();
}

/** Once no master considers itself leader, no request may succeed. */
async function noMajority(lab: Lab): Promise<void> {
  await lab.network.setFaults({ cuts: MASTERS.flatMap((host) => bothWays(host, othersThan(host))) });
  await eventually(
    "no master to lead",
    async () => (await Promise.all(MASTERS.map(lab.status))).every((each) => each !== null && !each.ready),
    TIMEOUT_MS,
  );
  // Lets the clients report earlier responses.
  await sleep(LINGER_MS);
  const before = lab.answered();
  await sleep(LINGER_MS);
  assert.equal(lab.answered(), before, "clients received responses without a quorum");
  await lab.network.setFaults({});
  await lab.allCaughtUp();
  await lab.waitForProgress(RESPONSES);
}

async function followerLinkDown(lab: Lab): Promise<void> {
  const { host } = await lab.leaderOtherThan([]);
  const follower = othersThan(host)[0] ?? "";
  await lab.network.setLink(follower, false);
  await lab.waitForProgress(2 * RESPONSES);
  await lab.network.setLink(follower, true);
  await lab.allCaughtUp();
}

async function leaderLinkDown(lab: Lab): Promise<void> {
  const { host } = await lab.leaderOtherThan([]);
  await lab.network.setLink(host, false);
  await lab.leaderOtherThan([host]);
  await lab.waitForProgress(RESPONSES);
  await lab.network.setLink(host, true);
  await lab.allCaughtUp();
}

/** The agents' connections are never closed, so the agents must time out. */
async function lostLeader(lab: Lab): Promise<void> {
  await lab.agentsRegistered();
  const { host } = await lab.leaderOtherThan([]);
  await lab.network.setLink(host, false);
  await lab.leaderOtherThan([host]);
  await lab.agentsRegistered();
  await lab.network.setLink(host, true);
  await lab.allCaughtUp();
}

async function agentLinkDown(lab: Lab): Promise<void> {
  const host = lab.agents[1]?.host ?? "";
  await lab.network.setLink(host, false);
  await sleep(LINGER_MS);
  await lab.waitForProgress(RESPONSES);
  await lab.network.setLink(host, true);
}

async function killLeader(lab: Lab): Promise<void> {
  const leader = await lab.leaderOtherThan([]);
  await leader.end("SIGKILL");
  await lab.leaderOtherThan([leader.host]);
  await lab.waitForProgress(RESPONSES);
  leader.start();
  await lab.allCaughtUp();
}

async function killAll(lab: Lab): Promise<void> {
  await Promise.all(lab.masters.map((master) => master.end("SIGKILL")));
  for (const master of lab.masters) master.start();
  await lab.allCaughtUp();
  await lab.waitForProgress(RESPONSES);
}

async function pauseLeader(lab: Lab): Promise<void> {
  const leader = await lab.leaderOtherThan([]);
  leader.signal("SIGSTOP");
  await lab.leaderOtherThan([leader.host]);
  await lab.waitForProgress(2 * RESPONSES);
  leader.signal("SIGCONT");
  await lab.allCaughtUp();
}

async function transferLeadership(lab: Lab): Promise<void> {
  const { host } = await lab.leaderOtherThan([]);
  await lab.tepui(["members", "transfer"]);
  await lab.leaderOtherThan([host]);
  await lab.waitForProgress(RESPONSES);
  await lab.tepui(["members", "transfer", host]);
  await lab.waitForProgress(RESPONSES);
  await lab.allCaughtUp();
}

/** The master must exit with an explanation, and recover once space is freed. */
async function fullDisk(lab: Lab): Promise<void> {
  const member = memberOf(lab, MEMBER_WITH_SMALL_DISK);
  const disk = lab.disk(member.host);
  await disk?.fill();
  const exit = await member.waitForExit(TIMEOUT_MS);
  assert.deepEqual(exit, { code: EXIT.diskFailed, signal: null });
  await eventually("the fatal error in its log", async () =>
    /this master must stop: .*ENOSPC/.test(await member.output()),
  );
  await lab.waitForProgress(RESPONSES);
  // A restart on the still-full disk must fail the same way and corrupt nothing.
  member.start();
  assert.deepEqual(await member.waitForExit(TIMEOUT_MS), { code: EXIT.diskFailed, signal: null });
  await disk?.freeSpace();
  member.start();
  await lab.allCaughtUp();
}

/** The leader blocks in the kernel until the disk is thawed, so another master takes over. */
async function hangingDisk(lab: Lab): Promise<void> {
  const small = memberOf(lab, MEMBER_WITH_SMALL_DISK);
  if ((await lab.leaderOtherThan([])) === small) {
    await small.end("SIGKILL");
    await lab.leaderOtherThan([small.host]);
    small.start();
    await lab.allCaughtUp();
  }
  const leader = await lab.leaderOtherThan([small.host]);
  const disk = lab.disk(leader.host) as FreezableDisk;
  await disk.freeze();
  try {
    await lab.leaderOtherThan([leader.host]);
    await lab.waitForProgress(RESPONSES);
  } finally {
    await disk.thaw();
  }
  await lab.allCaughtUp();
}

async function killAgent(lab: Lab): Promise<void> {
  const agent = lab.agents[0];
  if (agent === undefined) return;
  await agent.end("SIGKILL");
  await lab.waitForProgress(RESPONSES);
  agent.start();
  await lab.waitForProgress(RESPONSES);
}

function memberOf(lab: Lab, host: string): Member {
  const found = lab.masters.find((master) => master.host === host);
  if (found === undefined) throw new Error(`there is no ${host}`);
  return found;
}

function othersThan(host: string): readonly string[] {
  return MASTERS.filter((each) => each !== host);
}

function bothWays(host: string, others: readonly string[]): readonly Cut[] {
  return others.flatMap((other) => [
    { from: host, to: other },
    { from: other, to: host },
  ]);
}
