// Faults that change the masters' membership while the clients work. Each ends with the lab's three voters.
import assert from "node:assert/strict";
import type { MembersView } from "../../src/cli/client/members.ts";
import { eventually } from "../support/cluster.ts";
import { type Lab, MASTERS, TIMEOUT_MS } from "./lab.ts";

const RESPONSES = 20;

/** The clients have never been given the new master's address. */
export async function newMasterLeads(lab: Lab): Promise<void> {
  const { id, member } = lab.newMaster();
  member.start();
  await lab.tepui(["members", "add", id, ...lab.addressesOf(member.host), "--promote"]);
  await expectVoters(lab, [...MASTERS, id]);
  await eventually(
    `${id} to lead`,
    () => lab.tepui(["members", "transfer", id]).then(Boolean, () => false),
    TIMEOUT_MS,
  );
  await lab.waitForProgress(RESPONSES);
  await member.end("SIGKILL");
  await lab.leaderOtherThan([]);
  await lab.tepui(["members", "remove", id]);
  await expectVoters(lab, MASTERS);
}

/** The leader is lost as soon as it has started to remove a voter. The command must succeed anyway. */
export async function leaderDiesDuringChange(lab: Lab): Promise<void> {
  const { id, member } = lab.newMaster();
  member.start();
  await lab.tepui(["members", "add", id, ...lab.addressesOf(member.host), "--promote"]);
  const leader = await lab.leaderOtherThan([]);
  const removal = lab.tepui(["members", "remove", id]);
  const hasStarted = async () =>
    (await lab.status(leader.host))?.members.every((each) => each.id !== id || each.kind !== "voter");
  await Promise.race([removal, eventually("the change to start", hasStarted, TIMEOUT_MS)]);
  await leader.end("SIGKILL");
  leader.start();
  await removal;
  await member.end("SIGKILL");
  await expectVoters(lab, MASTERS);
}

/** It keeps its data, so it may keep its id. */
export async function leaderLeavesAndReturns(lab: Lab): Promise<void> {
  const leader = await lab.leaderOtherThan([]);
  await lab.tepui(["members", "remove", leader.host]);
  await expectVoters(
    lab,
    MASTERS.filter((host) => host !== leader.host),
  );
  await leader.end("SIGTERM");
  leader.start();
  await lab.tepui(["members", "add", leader.host, ...lab.addressesOf(leader.host), "--promote"]);
  await expectVoters(lab, MASTERS);
  await lab.allCaughtUp();
}

async function expectVoters(lab: Lab, ids: readonly string[]): Promise<void> {
  const { members } = JSON.parse(await lab.tepui(["members", "list", "--json"])) as MembersView;
  const expected = ids.map((id) => `${id} voter`);
  assert.deepEqual(members.map(({ id, kind }) => `${id} ${kind}`).sort(), expected.sort());
  await lab.waitForProgress(RESPONSES);
}
