// `tepui members`: lists the masters and changes the membership, one member at a time.

import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { trustFromEnvironment } from "../../../http/client.ts";
import { clusterTarget, fetchAnyStatus, fetchMemberStatus } from "../../client/masters.ts";
import {
  changeMembers,
  fetchMembers,
  type Member,
  type MembershipChange,
  type MembersView,
} from "../../client/members.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { parseMemberAddresses } from "../../flags/member-addresses.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { createProgressBar } from "../../output/progress-bar.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printUnlessJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";

const TIMEOUT_SECONDS = 600;
/** Listing the members uses a shorter timeout than changing them. */
const LIST_TIMEOUT_SECONDS = 10;
const POLL_MS = 250;
/** The API of a master that is starting, which reports its store keys, may respond later than its Raft listener. */
const API_START_MS_MAX = 20_000;
const STATE_LABELS: Readonly<Record<string, string>> = {
  probe: "probing",
  replicate: "replicating",
  snapshot: "receiving snapshot",
};

const settings: readonly Setting[] = [
  mastersSetting,
  { flags: "--json", description: "print the resulting membership as JSON" },
  {
    flags: "--timeout <seconds>",
    description:
      "maximum time to wait for a leader, for another membership change, or for a learner to catch up",
    default: TIMEOUT_SECONDS,
    parse: wholeNumber(1, 1_000_000),
  },
];

interface AddFlags extends OperatorFlags {
  readonly promote?: boolean;
}

export function membersCommand(): Command {
  const command = new Command("members").description("list, add and remove masters");
  withSettings(command.command("list"), [watchSetting, ...settings])
    .description("list the masters with their Raft role and replication progress")
    .action(withWatch(list));
  addShow(command, settings, {
    noun: "master",
    description: "show a master's addresses and role",
    argument: ["<id>", "id of the master"],
    fetch: async (flags: OperatorFlags) => {
      const { members, leader } = await fetchMembers(clusterTarget(flags));
      return members.map((member) => ({ ...member, isLeader: member.id === leader }));
    },
    namesOf: ({ id }) => [id],
  });
  withSettings(command.command("add"), [
    ...settings,
    { flags: "--promote", description: "wait until the learner has caught up, then promote it to a voter" },
  ])
    .description(
      "add a master as a learner, which replicates the log but does not vote until it is promoted\n" +
        "(start it with: tepui master --join --id ID --member ID=RAFT,API)",
    )
    .argument("<id>", "id of the new master; never reuse the id of a master whose data was lost")
    .argument("<raft>", "host:port at which the other members reach its Raft listener")
    .argument("<api>", "host:port of its API")
    .action(add);
  withSettings(command.command("promote"), settings)
    .description("wait until a learner has caught up, then promote it to a voter")
    .argument("<id>", "id of the master")
    .action(promote);
  withSettings(command.command("remove"), settings)
    .description("remove a master, which may be the leader; stop its process afterward")
    .argument("<id>", "id of the master")
    .action(remove);
  withSettings(command.command("transfer"), settings)
    .description("transfer leadership to the given voter, or to the most up-to-date one")
    .argument("[id]", "id of the new leader")
    .action(transfer);
  return command;
}

async function list(flags: OperatorFlags): Promise<void> {
  const timeout = Math.min(flags.timeout, LIST_TIMEOUT_SECONDS);
  const view = await fetchMembers(clusterTarget({ ...flags, timeout })).catch(async (error: unknown) => {
    if (flags.json !== true) await printWithoutLeader(flags).catch(() => undefined);
    throw error;
  });
  await printMembers(view, flags);
}

/** The members as any master knows them, which shows those that are missing from the quorum. */
async function printWithoutLeader(flags: OperatorFlags): Promise<void> {
  const status = await fetchAnyStatus(flags.master);
  const members = status.members.map((member) => ({ raftAddress: "", ...member, progress: null }));
  await printMembers({ ...status, leader: "", members }, flags);
}

async function add(id: string, raft: string, api: string, flags: AddFlags): Promise<void> {
  const { raftAddress, apiAddress } = parseMemberAddresses(raft, api);
  await applyChange({ kind: "add-learner", id, raftAddress, apiAddress }, flags);
  printUnlessJson(flags, `Added ${id} as a learner.`);
  if (!(await isResponding({ id, apiAddress })))
    printUnlessJson(
      flags,
      "It does not respond yet. If you have not started it, start its systemd unit, or with an empty data directory:",
      `  tepui master --join --id ${id} --member ${id}=${raftAddress},${apiAddress} …`,
    );
  if (flags.promote === true) await promote(id, flags);
  else {
    printUnlessJson(flags, `Then promote it to a voter: tepui members promote ${id}`, "");
    await list(flags);
  }
}

async function promote(id: string, flags: OperatorFlags): Promise<void> {
  const target = clusterTarget(flags);
  const bar = createProgressBar(process.stderr);
  let apiDeadlineMs: number | undefined;
  const mayBeStarting = (): boolean => {
    apiDeadlineMs ??= Math.min(performance.now() + API_START_MS_MAX, target.deadlineMs);
    return performance.now() < apiDeadlineMs;
  };
  try {
    for (;;) {
      const outcome = await changeMembers({ kind: "promote", id }, target);
      if (outcome.kind === "done") break;
      if (outcome.reason === "store-keys-unknown" ? !mayBeStarting() : outcome.reason !== "not-caught-up")
        throw new Error(rejectionMessage({ kind: "promote", id }, outcome.reason));
      const view = await fetchMembers(target);
      const member = view.members.find((each) => each.id === id);
      if (outcome.reason === "not-caught-up" && performance.now() > target.deadlineMs)
        throw new Error(catchUpTimeoutMessage(id, member));
      bar.update(member?.progress?.match ?? 0, Math.max(1, view.lastIndex), `entries replicated to ${id}`);
      await sleep(POLL_MS);
    }
  } finally {
    bar.end();
  }
  printUnlessJson(flags, `Promoted ${id} to a voter.`, "");
  await list(flags);
}

async function remove(id: string, flags: OperatorFlags): Promise<void> {
  await applyChange({ kind: "remove", id }, flags);
  printUnlessJson(
    flags,
    `Removed ${id} from the cluster. Stop its process; its data directory is no longer needed.`,
    "",
  );
  await list(flags);
}

async function transfer(id: string | undefined, flags: OperatorFlags): Promise<void> {
  await applyChange({ kind: "transfer", ...(id === undefined ? {} : { id }) }, flags);
  await list(flags);
}

/** @throws Error with the reason for a rejection and how to resolve it */
async function applyChange(change: MembershipChange, flags: OperatorFlags): Promise<void> {
  const outcome = await changeMembers(change, clusterTarget(flags));
  if (outcome.kind === "rejected") throw new Error(rejectionMessage(change, outcome.reason));
}

function rejectionMessage(change: MembershipChange, reason: string): string {
  const { id = "the other voter" } = change;
  switch (reason) {
    case "already-member":
      return change.kind === "promote"
        ? `${id} is already a voter`
        : `${id} is already a member; a replacement master needs a new id`;
    case "unknown-member":
      return `${id} is not a member; see tepui members list`;
    case "not-voter":
      return `${id} is a learner; promote it first: tepui members promote ${id}`;
    case "last-voter":
      return change.kind === "transfer"
        ? "there is no other voter"
        : `${id} is the only voter; add and promote another first`;
    case "loses-quorum":
      return `without ${id}, too few voters respond for a quorum; first start or remove those that tepui members list shows as not responding`;
    case "store-key-missing":
      return `${id} lacks a store key that the cluster's secrets are encrypted with; copy the --store-key file of the leader to it, and try again in five seconds`;
    case "store-keys-unknown":
      return `the leader cannot check the store keys of ${id}; check that it can reach that master's API, and trusts its certificate`;
    case "too-many":
      return "the cluster has the maximum number of members; remove one first";
    case "transfer-failed":
      return `leadership transfer to ${id} timed out; check with tepui members list that it is running and has caught up`;
    default:
      return `rejected: ${reason}`;
  }
}

function catchUpTimeoutMessage(id: string, member: Member | undefined): string {
  const match = member?.progress?.match ?? 0;
  return match === 0
    ? `timed out before any log entries reached ${id}; check that it is running (tepui master --join --id ${id} …) and that the other members can reach ${member?.raftAddress ?? "its Raft address"}`
    : `timed out waiting for ${id} to catch up; run the command again to keep waiting`;
}

async function printMembers(view: MembersView, flags: OperatorFlags): Promise<void> {
  const responding = await Promise.all(view.members.map(isResponding));
  if (flags.json === true) {
    const { leader, lastIndex, groupId } = view;
    const members = view.members.map((member, i) => ({ ...member, answers: responding[i] === true }));
    return printJson({ leader, lastIndex, groupId, members });
  }
  const rows = view.members.map((member, i) => [
    member.id,
    member.raftAddress,
    formatApiAddress(member.apiAddress),
    member.id === view.leader ? "leader" : member.kind,
    String(member.id === view.leader ? view.lastIndex : (member.progress?.match ?? "")),
    formatState(member, responding[i] === true),
  ]);
  print(table(["ID", "RAFT", "API", "ROLE", "ENTRIES", "STATE"], rows));
}

/** Adds the scheme if the cluster uses HTTPS, so that the address works in a browser. */
function formatApiAddress(address: string): string {
  return trustFromEnvironment() === null ? address : `https://${address}`;
}

/** Checks the id too, because another master may have taken over the address. */
async function isResponding({ id, apiAddress }: Pick<Member, "id" | "apiAddress">): Promise<boolean> {
  return (await fetchMemberStatus(apiAddress))?.self === id;
}

/** The leader's last known progress does not show whether the member is still running. */
function formatState({ progress }: Member, responds: boolean): string {
  if (!responds) return "not responding";
  if (!progress) return "";
  return progress.healing === true ? "healing" : (STATE_LABELS[progress.state] ?? progress.state);
}
