// The Raft algorithm as a deterministic state machine: each input returns its effects. It does no I/O, reads no clock
// and uses only the Random in the state. io.ts specifies the order in which effects must be executed.
import { assert, assertNever } from "../kernel/assert.ts";
import type { LogIndex } from "../kernel/ids.ts";
import { recordDelay } from "./election/adaptive-timeout.ts";
import {
  becomePreCandidate,
  canCampaign,
  countOwnVote,
  deferSelfVoteUntilDurable,
  onLeaderGone,
  onPreVote,
  onPreVoteReply,
  onVote,
  onVoteReply,
  tickElection,
} from "./election/election.ts";
import { becomeFollower, hasLiveLeader, onSuspectedLeaderContact } from "./election/roles.ts";
import { onTransfer } from "./election/transfer.ts";
import { emptyOutput, type Input, type Output } from "./io.ts";
import { ENTRY_BYTES_MAX } from "./limits.ts";
import { onChangeMembership } from "./membership/changes.ts";
import { currentConfiguration } from "./membership/configurations.ts";
import { detectExistingGroup, setExistingGroupPeer } from "./membership/group-id.ts";
import { allMembers, isJoint } from "./membership/membership.ts";
import type { Message } from "./messages.ts";
import { onCommitConflict } from "./repair/commit-guard.ts";
import { LOSS_NOTICE_NONCE, onConnected, onLossNotice } from "./repair/disk-rollback.ts";
import { bindRepairToWrite, finishRepair, onRepairTarget } from "./repair/log-repair.ts";
import { issueWrite, lastDurableWrite, markPersisted } from "./replication/durability.ts";
import { entriesBetween } from "./replication/entry-log.ts";
import { onAppend, onHeartbeat, onPartialMessage, onTimeoutNow } from "./replication/follower.ts";
import {
  flushRound,
  maybeCommit,
  onAppendAccepted,
  onAppendRejected,
  onHeartbeatReply,
  onRepairRequest,
  onUnreachable,
  propose,
  tickLeader,
} from "./replication/leader.ts";
import { onReadIndex } from "./replication/read-index.ts";
import {
  onChunkStored,
  onCompact,
  onReceiveFailed,
  onSnapshotChunk,
  onSnapshotGone,
  onSnapshotProgress,
  onSnapshotReceived,
  onSnapshotSaved,
} from "./snapshots/snapshots.ts";
import { knownLeader, type RaftState } from "./state.ts";
import { MEMBERSHIP_ENTRY_TAG, type Membership } from "./types.ts";

/** Applies one input to the state and returns the effects. */
export function step(state: RaftState, input: Input): Output {
  const out = emptyOutput();
  const { commit: commitBefore, membership, role } = state;
  dispatch(state, input, out);
  finishRepair(state, lastDurableWrite(state), out);
  flushRound(state, out);
  issueWrite(state, out, out.restore);
  deferSelfVoteUntilDurable(state);
  bindRepairToWrite(state);
  if (state.membership !== membership) out.membership = state.membership;
  if (role.kind === "leader") out.changed = committedChange(state, commitBefore);
  const from = out.restore === null ? commitBefore : out.restore.index;
  if (state.commit > from) out.committed = entriesBetween(state.log, from + 1, state.commit);
  reportRole(state, out);
  return out;
}

/** Campaigns immediately instead of at the next timeout, starting with a pre-vote. For tests and operators. */
export function campaign(state: RaftState): Output {
  const out = emptyOutput();
  if (state.role.kind !== "leader" && canCampaign(state)) becomePreCandidate(state, out);
  issueWrite(state, out, null);
  deferSelfVoteUntilDurable(state);
  reportRole(state, out);
  return out;
}

/** Returns the final membership of a change that this step committed. A joint configuration does not count. */
function committedChange(state: RaftState, commitBefore: LogIndex): Membership | null {
  const { index, membership } = currentConfiguration(state);
  const settled = index > commitBefore && index <= state.commit && !isJoint(membership);
  return settled ? membership : null;
}

function dispatch(state: RaftState, input: Input, out: Output): void {
  switch (input.kind) {
    case "tick":
      onTick(state, out);
      break;
    case "message":
      onMessage(state, input.message, out);
      break;
    case "partial-message":
      onPartialMessage(state, input.member, out);
      break;
    case "propose":
      onPropose(state, input.payloads, out);
      break;
    case "persisted":
      onPersisted(state, input.write, out);
      break;
    case "read-index":
      for (const id of input.ids) onReadIndex(state, id, out);
      break;
    case "transfer":
      onTransfer(state, input.to, out);
      break;
    case "unreachable":
      onUnreachable(state, input.member);
      break;
    case "connected":
      onConnected(state, input.member);
      break;
    case "leader-gone":
      onLeaderGone(state, input.member);
      break;
    case "clock-skipped":
      recordDelay(state, input.ticks);
      break;
    case "existing-group":
      setExistingGroupPeer(state, input.peer);
      break;
    case "change-membership":
      out.change = onChangeMembership(state, input.change, out);
      break;
    case "snapshot-saved":
      onSnapshotSaved(state, input.meta);
      break;
    case "compact":
      onCompact(state, input.upTo);
      break;
    case "chunk-stored":
      onChunkStored(state, input.meta, input.offset, out);
      break;
    case "snapshot-received":
      onSnapshotReceived(state, input.meta, out);
      break;
    case "snapshot-gone":
      onSnapshotGone(state, input.to, input.meta, out);
      break;
    case "receive-failed":
      onReceiveFailed(state, input.meta, out);
      break;
    default:
      assertNever(input);
  }
}

function onTick(state: RaftState, out: Output): void {
  state.now++;
  if (state.role.kind === "leader") tickLeader(state, state.role, out);
  else tickElection(state, out);
}

function onPropose(state: RaftState, payloads: readonly Uint8Array[], out: Output): void {
  for (const payload of payloads) {
    assert(payload.length > 0, "an empty payload is reserved for the leader's no-op");
    assert(payload[0] !== MEMBERSHIP_ENTRY_TAG, "membership entries must be proposed with change-membership");
    assert(payload.length <= ENTRY_BYTES_MAX, "an entry is too large", { bytes: payload.length });
  }
  out.proposal = propose(state, payloads, out);
}

function onPersisted(state: RaftState, write: number, out: Output): void {
  markPersisted(state, write);
  countOwnVote(state, lastDurableWrite(state), out);
  maybeCommit(state);
}

function onMessage(state: RaftState, message: Message, out: Output): void {
  if (message.to !== state.self || isUnexpectedSender(state, message)) {
    out.logEvents.push({
      level: "warn",
      event: "raft.unknown-peer",
      fields: { from: message.from, to: message.to },
    });
    return;
  }
  detectExistingGroup(state, message);
  // A pre-vote is about a future term, so it changes no term. An up-to-date candidate may have a stale term.
  if (message.kind === "pre-vote") {
    onPreVote(state, message, out);
    return;
  }
  // A commit conflict is valid in any term.
  if (message.kind === "commit-conflict") {
    onCommitConflict(state, message, out);
    return;
  }
  if (message.term < state.term && message.kind !== "pre-vote-reply") {
    onStale(state, message, out);
    return;
  }
  if (message.term > state.term) {
    if (message.kind === "vote" && !message.transfer && hasLiveLeader(state)) return;
    becomeFollower(state, message.term, null, out);
  }
  handle(state, message, out);
}

/**
 * Requests from non-members are allowed, because the sender's membership may be newer than ours. Responses from
 * non-members are not, nor is a leader's message in a term that this member leads.
 */
function isUnexpectedSender(state: RaftState, message: Message): boolean {
  if (allMembers(state.membership).includes(message.from)) return false;
  switch (message.kind) {
    case "pre-vote":
    case "vote":
      return false;
    case "append":
    case "heartbeat":
    case "snapshot-chunk":
    case "timeout-now":
    case "repair-target":
      return state.role.kind === "leader" && message.term === state.term;
    default:
      return state.role.kind !== "leader" || !state.role.progress.has(message.from);
  }
}

/** Responds to a request from a stale term with the current term. Stale responses are dropped. */
function onStale(state: RaftState, message: Message, out: Output): void {
  const { self: from, term } = state;
  const to = message.from;
  if (message.kind === "vote")
    out.messages.push({ kind: "vote-reply", from, to, term, granted: false, amnesia: false });
  const isFromLeader =
    message.kind === "append" || message.kind === "heartbeat" || message.kind === "snapshot-chunk";
  if (isFromLeader) onSuspectedLeaderContact(state, to);
  if (isFromLeader) out.messages.push({ kind: "heartbeat-reply", from, to, term, round: 0 });
}

/** Handles a message of the current term, or a pre-vote response. */
function handle(
  state: RaftState,
  message: Exclude<Message, { kind: "pre-vote" | "commit-conflict" }>,
  out: Output,
): void {
  switch (message.kind) {
    case "pre-vote-reply":
      onPreVoteReply(state, message, out);
      break;
    case "vote":
      onVote(state, message, out);
      break;
    case "vote-reply":
      onVoteReply(state, message, out);
      break;
    case "append":
      onAppend(state, message, out);
      break;
    case "append-accepted":
      onAppendAccepted(state, message, out);
      break;
    case "append-rejected":
      onAppendRejected(state, message, out);
      break;
    case "heartbeat":
      onHeartbeat(state, message, out);
      break;
    case "heartbeat-reply":
      onHeartbeatReply(state, message, out);
      break;
    case "snapshot-chunk":
      onSnapshotChunk(state, message, out);
      break;
    case "snapshot-progress":
      onSnapshotProgress(state, message, out);
      break;
    case "timeout-now":
      onTimeoutNow(state, message, out);
      break;
    case "repair-request":
      onRepairRequest(state, message, out);
      break;
    case "repair-target":
      if (message.nonce === LOSS_NOTICE_NONCE) onLossNotice(state, message, out);
      else onRepairTarget(state, message);
      break;
    default:
      assertNever(message);
  }
}

function reportRole(state: RaftState, out: Output): void {
  const leader = knownLeader(state);
  const { reported } = state;
  const same =
    reported.role === state.role.kind && reported.term === state.term && reported.leader === leader;
  if (same) return;
  state.reported = { role: state.role.kind, term: state.term, leader };
  out.roleChange = state.reported;
}
