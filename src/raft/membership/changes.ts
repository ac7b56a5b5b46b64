// Membership changes on the leader (Raft paper, section 6; dissertation, chapter 4). Voter changes use joint consensus,
// which the leader leaves automatically. Learner changes take one entry. Only one change runs at a time, and only after
// the leader has committed an entry in its term. Otherwise a configuration from an earlier term could override the new
// one (the bug in the original single-server algorithm).
import { assertNever } from "../../kernel/assert.ts";
import { asIndex, type MemberId } from "../../kernel/ids.ts";
import { becomeFollower } from "../election/roles.ts";
import { onTransfer } from "../election/transfer.ts";
import type { ChangeOutcome, Output } from "../io.ts";
import { MEMBERS_MAX, MESSAGE_ENTRIES_MAX } from "../limits.ts";
import { entriesBetween, lastIndex, totalBytes } from "../replication/entry-log.ts";
import { newProgress } from "../replication/progress.ts";
import { completeReads } from "../replication/read-index.ts";
import { appendAsLeader, broadcastAppends } from "../replication/sending.ts";
import type { Leader, RaftState } from "../state.ts";
import type { Contact, Membership, MembershipChange, MembershipRejection } from "../types.ts";
import { currentConfiguration, hasUncommittedConfiguration } from "./configurations.ts";
import { allMembers, isJoint, isVoter } from "./membership.ts";
import { encodeMembershipEntry } from "./membership-entry.ts";

/** Starts a change. A later output reports the result in `changed`. */
export function onChangeMembership(state: RaftState, change: MembershipChange, out: Output): ChangeOutcome {
  const leader = state.role;
  if (leader.kind !== "leader") return { ok: false, reason: "not-leader" };
  const settled =
    state.commit >= leader.termStart && !hasUncommittedConfiguration(state) && !isJoint(state.membership);
  if (!settled || leader.transfer !== null) return { ok: false, reason: "busy" };
  const next = membershipAfter(state, leader, change);
  if (typeof next === "string") return { ok: false, reason: next };
  appendMembership(state, leader, next, out);
  return { ok: true, index: currentConfiguration(state).index };
}

/**
 * Advances a membership change: leaves a committed joint configuration (even an inherited one), drops removed members,
 * and steps down if the leader was removed. Runs only on ticks, because the driver assigns indexes to batched proposals
 * between inputs.
 */
export function tickMembership(state: RaftState, leader: Leader, out: Output): void {
  dropRemovedMembers(state, leader);
  if (state.commit < leader.termStart || hasUncommittedConfiguration(state)) return;
  const { membership } = state;
  if (isJoint(membership)) appendMembership(state, leader, leaveJoint(membership), out);
  else if (!isVoter(membership, state.self) && leader.transfer === null) retire(state, leader, out);
}

/** Returns the next membership, or the reason for rejecting the change. */
function membershipAfter(
  state: RaftState,
  leader: Leader,
  change: MembershipChange,
): Membership | MembershipRejection {
  const { membership } = state;
  const { voters, learners, contacts } = membership;
  const { id } = change;
  const known = allMembers(membership).includes(id);
  switch (change.kind) {
    case "add-learner":
      if (known) return "already-member";
      if (allMembers(membership).length >= MEMBERS_MAX) return "too-many";
      return { ...membership, learners: [...learners, id], contacts: { ...contacts, [id]: change.contact } };
    case "promote":
      if (!known) return "unknown-member";
      if (!learners.includes(id)) return "already-member";
      if (!isCaughtUp(state, leader, id)) return "not-caught-up";
      return { ...membership, voters: [...voters, id], outgoing: voters, learners: without(learners, id) };
    case "remove":
      if (!known) return "unknown-member";
      if (learners.includes(id)) return leaveJoint({ ...membership, learners: without(learners, id) });
      if (voters.length === 1) return "last-voter";
      // The removal could make the quorum depend on voters that are still repairing their logs.
      if (without(voters, id).some((voter) => isRepairing(leader, voter))) return "busy";
      return { ...membership, voters: without(voters, id), outgoing: voters };
    default:
      return assertNever(change);
  }
}

function isRepairing(leader: Leader, member: MemberId): boolean {
  return (leader.progress.get(member)?.repairTarget ?? null) !== null;
}

/**
 * A lagging voter would stall the quorum, so its missing entries must fit in one message. It must also have the entry
 * that added it: earlier acknowledgments may come from a removed member with the same name.
 */
function isCaughtUp(state: RaftState, leader: Leader, id: MemberId): boolean {
  const progress = leader.progress.get(id);
  if (progress === undefined || progress.mode.kind !== "replicate") return false;
  const silence = state.now - progress.lastContact;
  if (progress.repairTarget !== null || silence >= state.tuning.electionMinTicks + state.timeoutExtension)
    return false;
  if (progress.match < currentConfiguration(state).index) return false;
  const end = lastIndex(state.log);
  if (progress.match < state.log.baseIndex || end - progress.match > MESSAGE_ENTRIES_MAX) return false;
  const missing = progress.match === end ? [] : entriesBetween(state.log, progress.match + 1, end);
  return totalBytes(missing) <= state.tuning.messageBytesMax;
}

/** Returns the final configuration, without the contacts of removed members. */
function leaveJoint(membership: Membership): Membership {
  const next: Membership = { ...membership, outgoing: [], contacts: {} };
  const contacts: Record<string, Contact> = {};
  for (const member of allMembers(next)) {
    const contact = membership.contacts[member];
    if (contact !== undefined) contacts[member] = contact;
  }
  return { ...next, contacts };
}

/** Adds the configured addresses, because a joining member learns them only from the log. */
function withContacts(state: RaftState, next: Membership): Membership {
  const known = allMembers(next).flatMap((member) => {
    const contact = next.contacts[member] ?? state.contacts[member];
    return contact === undefined ? [] : [[member, contact] as const];
  });
  return { ...next, contacts: { ...next.contacts, ...Object.fromEntries(known) } };
}

function appendMembership(state: RaftState, leader: Leader, next: Membership, out: Output): void {
  appendAsLeader(state, leader, [encodeMembershipEntry(withContacts(state, next))]);
  const { membership } = state;
  const fields = { voters: membership.voters, outgoing: membership.outgoing, learners: membership.learners };
  out.logEvents.push({
    level: "info",
    event: "raft.membership",
    fields: { index: currentConfiguration(state).index, ...fields },
  });
  syncProgress(state, leader);
  broadcastAppends(state, leader, out);
  // Recheck pending reads: they may have been waiting for a removed member, and no further response may arrive.
  completeReads(state, leader, out);
}

/** Starts replicating to new members. Removed members are tracked until they have learned of their removal. */
function syncProgress(state: RaftState, leader: Leader): void {
  const members = allMembers(state.membership);
  const next = asIndex(lastIndex(state.log) + 1);
  for (const member of members) {
    if (member === state.self) continue;
    const progress = leader.progress.get(member);
    if (progress === undefined) leader.progress.set(member, newProgress(next, state.now));
    else progress.leavingSince = null;
  }
  for (const [member, progress] of leader.progress) {
    if (!members.includes(member)) progress.leavingSince ??= state.now;
  }
}

/**
 * Stops replicating to removed members some time after the removal commits. Once they know of it, they stop
 * campaigning.
 */
function dropRemovedMembers(state: RaftState, leader: Leader): void {
  for (const [member, progress] of leader.progress) {
    if (progress.leavingSince === null) continue;
    if (hasUncommittedConfiguration(state)) progress.leavingSince = state.now;
    if (state.now - progress.leavingSince > 2 * state.tuning.electionMaxTicks) leader.progress.delete(member);
  }
}

/** The leader's removal is committed. It tries to transfer leadership once, and steps down if that fails. */
function retire(state: RaftState, leader: Leader, out: Output): void {
  if (!leader.retiring) {
    leader.retiring = true;
    onTransfer(state, null, out);
    return;
  }
  out.logEvents.push({ level: "info", event: "raft.retired", fields: { term: state.term } });
  becomeFollower(state, state.term, null, out);
}

function without(members: readonly MemberId[], member: MemberId): readonly MemberId[] {
  return members.filter((other) => other !== member);
}
