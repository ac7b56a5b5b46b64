// Pre-vote, voting and the transitions to candidate and leader (Raft paper, 5.2 and 5.4.1; dissertation, 9.6).
import { asIndex, asTerm, type MemberId } from "../../kernel/ids.ts";
import { below } from "../../kernel/random.ts";
import type { Output } from "../io.ts";
import { hasUncommittedConfiguration, previousMembership } from "../membership/configurations.ts";
import { isBootstrapBlocked, termStartPayload } from "../membership/group-id.ts";
import { allMembers, electionResult, isVoter, type VoteResult } from "../membership/membership.ts";
import type { PreVote, PreVoteReply, Vote, VoteReply } from "../messages.ts";
import { lacksCommitted, objectIfBehind } from "../repair/commit-guard.ts";
import { isAmnesiac, restartRepair } from "../repair/log-repair.ts";
import { isStalled, sendDurable } from "../replication/durability.ts";
import {
  entriesBetween,
  isUpToDate,
  lastIndex,
  lastTerm,
  totalMemoryBytes,
} from "../replication/entry-log.ts";
import { newProgress } from "../replication/progress.ts";
import { appendAsLeader, broadcastAppends } from "../replication/sending.ts";
import type { Candidate, Leader, LostEnd, PreCandidate, RaftState } from "../state.ts";
import { updateTimeoutExtension } from "./adaptive-timeout.ts";
import { abortReceive, becomeFollower, hasLiveLeader, resetElectionTimer, suspectLeader } from "./roles.ts";

/** Advances the election timer of a non-leader. */
export function tickElection(state: RaftState, out: Output): void {
  if (!canCampaign(state)) return;
  state.elapsed++;
  if (state.elapsed >= state.timeout + state.timeoutExtension) {
    // A member with a stalled disk cannot persist its vote, so its campaign would only disrupt the others.
    const stalled = isStalled(state, state.tuning.electionMaxTicks);
    if (!stalled && !awaitsOwnVote(state)) becomePreCandidate(state, out);
    return;
  }
  const isCampaigning = state.role.kind === "precandidate" || state.role.kind === "candidate";
  if (isCampaigning && state.elapsed % state.tuning.heartbeatTicks === 0) requestVotes(state, out);
}

/**
 * A voter may campaign unless its log needs repair. So may a removed voter until the removal is known to be committed,
 * because the others may need it to commit that entry (dissertation, 4.2.2).
 */
export function canCampaign(state: RaftState): boolean {
  if (state.healing?.kind === "damage" || lacksCommitted(state)) return false;
  if (isVoter(state.membership, state.self)) return true;
  const before = hasUncommittedConfiguration(state) ? previousMembership(state) : null;
  return before !== null && isVoter(before, state.self);
}

/**
 * The leader's process is known to be dead, so campaign after a short random delay instead of the election timeout.
 * Happens at most once per term, and still starts with a pre-vote.
 */
export function onLeaderGone(state: RaftState, member: MemberId): void {
  const { role, tuning } = state;
  if (role.kind !== "follower" || role.leader !== member) return;
  state.timeoutExtension = 0;
  if (state.goneTerm === state.term) return;
  state.goneTerm = state.term;
  state.lastLeaderContact = Number.NEGATIVE_INFINITY;
  const soon = state.elapsed + 1 + below(state.random, tuning.heartbeatTicks);
  state.timeout = Math.min(state.timeout, soon);
}

/** Starts a pre-vote, which checks whether an election could be won without incrementing any term. */
export function becomePreCandidate(state: RaftState, out: Output): void {
  if (isBootstrapBlocked(state)) {
    logBootstrapBlocked(state, out);
    // Check again after a full timeout instead of at every tick, even in a single-member group.
    resetElectionTimer(state);
    state.timeout = Math.max(state.timeout, state.tuning.electionMinTicks);
    return;
  }
  suspectLeader(state);
  state.role = {
    kind: "precandidate",
    votes: new Map([[state.self, true]]),
    amnesiacs: new Set(isAmnesiac(state) ? [state.self] : []),
  };
  resetElectionTimer(state);
  if (resultFor(state, state.role) === "won") becomeCandidate(state, false, out);
  else requestVotes(state, out);
}

function logBootstrapBlocked(state: RaftState, out: Output): void {
  if (state.loggedBootstrapBlocked) return;
  state.loggedBootstrapBlocked = true;
  const { existingGroupPeer, persistedGroupId } = state;
  const cause =
    existingGroupPeer === null
      ? `this member belonged to group ${persistedGroupId} and has lost its log`
      : `${existingGroupPeer} already belongs to a cluster with this name, and this member has no data`;
  const reason = `${cause}: not bootstrapping a new cluster; waiting for the existing cluster's leader to send its log`;
  out.logEvents.push({ level: "warn", event: "raft.bootstrap-blocked", fields: { reason } });
}

/**
 * Starts an election in a new term (figure 2, "candidates"). Vote requests are sent once the term and log are durable.
 */
export function becomeCandidate(state: RaftState, transfer: boolean, out: Output): void {
  state.term = asTerm(state.term + 1);
  state.votedFor = state.self;
  restartRepair(state);
  const amnesiacs = new Set(isAmnesiac(state) ? [state.self] : []);
  state.role = { kind: "candidate", votes: new Map(), amnesiacs, transfer, ownVoteAfter: null };
  resetElectionTimer(state);
  requestVotes(state, out);
}

/** Records which write must be durable before the candidate's own vote counts. */
export function deferSelfVoteUntilDurable(state: RaftState): void {
  if (state.role.kind === "candidate") state.role.ownVoteAfter ??= state.durability.lastWrite;
}

/**
 * True until the candidate's own vote is durable. Starting another term meanwhile would only wait for another write,
 * and a single-member group would do so at every tick.
 */
function awaitsOwnVote(state: RaftState): boolean {
  return state.role.kind === "candidate" && !state.role.votes.has(state.self);
}

/** Counts the candidate's own vote once it is durable. `durable` is the number of the last durable write. */
export function countOwnVote(state: RaftState, durable: number, out: Output): void {
  if (state.role.kind !== "candidate" || state.role.ownVoteAfter === null) return;
  if (state.role.ownVoteAfter > durable || state.role.votes.has(state.self)) return;
  state.role.votes.set(state.self, true);
  tallyVotes(state, state.role, out);
}

export function onPreVote(state: RaftState, message: PreVote, out: Output): void {
  const canVote = message.forTerm > state.term && !hasLiveLeader(state) && knowsLastEntry(state);
  const granted = canVote && isCandidateAcceptable(state, message);
  if (!granted) objectIfBehind(state, message, out);
  out.messages.push({
    kind: "pre-vote-reply",
    from: state.self,
    to: message.from,
    term: state.term,
    forTerm: message.forTerm,
    granted,
    amnesia: isAmnesiac(state),
  });
}

export function onPreVoteReply(state: RaftState, message: PreVoteReply, out: Output): void {
  if (state.role.kind !== "precandidate" || message.forTerm !== state.term + 1) return;
  // The latest response wins: a rejection can become a grant once the voter's leader has timed out.
  recordVote(state.role, message);
  if (resultFor(state, state.role) === "won") becomeCandidate(state, false, out);
}

/** The message's term equals the current term. A repeated request from the same candidate gets the same response. */
export function onVote(state: RaftState, message: Vote, out: Output): void {
  const isUndecided = state.votedFor === null && state.role.kind === "follower" && state.role.leader === null;
  const canVote = (isUndecided || state.votedFor === message.from) && knowsLastEntry(state);
  const granted = canVote && isCandidateAcceptable(state, message);
  const reply: VoteReply = {
    kind: "vote-reply",
    from: state.self,
    to: message.from,
    term: state.term,
    granted,
    amnesia: isAmnesiac(state),
  };
  if (!granted) {
    out.messages.push(reply);
    objectIfBehind(state, message, out);
    return;
  }
  state.votedFor = message.from;
  state.elapsed = 0;
  sendDurable(state, reply);
}

/** True if the candidate's log is up to date, and electing it would not bootstrap a second group. */
function isCandidateAcceptable(state: RaftState, message: PreVote | Vote): boolean {
  const { lostEnd } = state;
  if (lostEnd !== null && !isUpToDateWith(message, lostEnd)) return false;
  return isUpToDate(state.log, message) && !(isBootstrapBlocked(state) && message.lastIndex === 0);
}

/**
 * Voting needs only the voter's last index and term. A member with a corrupt log can therefore vote if it knows where
 * that log ended.
 */
function knowsLastEntry({ healing, lostEnd }: RaftState): boolean {
  return healing?.kind !== "damage" || lostEnd !== null;
}

/** The up-to-date check (Raft paper, 5.4.1) against the end of the log before it was corrupted. */
function isUpToDateWith({ lastIndex, lastTerm }: PreVote | Vote, end: LostEnd): boolean {
  return lastTerm === end.term ? lastIndex >= end.index : lastTerm > end.term;
}

export function onVoteReply(state: RaftState, message: VoteReply, out: Output): void {
  if (state.role.kind !== "candidate" || state.role.votes.has(message.from)) return;
  recordVote(state.role, message);
  tallyVotes(state, state.role, out);
}

/**
 * Sends requests to all voters that have not granted theirs. Repeated every heartbeat interval, because messages can be
 * lost.
 */
function requestVotes(state: RaftState, out: Output): void {
  if (state.role.kind !== "precandidate" && state.role.kind !== "candidate") return;
  for (const member of allMembers(state.membership)) {
    if (member === state.self || !isVoter(state.membership, member)) continue;
    if (state.role.votes.get(member) === true) continue;
    if (state.role.kind === "candidate") sendDurable(state, voteRequest(state, member, state.role.transfer));
    else out.messages.push(preVoteRequest(state, member));
  }
}

function voteRequest(state: RaftState, to: MemberId, transfer: boolean): Vote {
  const { self: from, term, log } = state;
  return { kind: "vote", from, to, term, lastIndex: lastIndex(log), lastTerm: lastTerm(log), transfer };
}

function preVoteRequest(state: RaftState, to: MemberId): PreVote {
  const { self: from, term, log } = state;
  const forTerm = asTerm(term + 1);
  return { kind: "pre-vote", from, to, term, forTerm, lastIndex: lastIndex(log), lastTerm: lastTerm(log) };
}

function tallyVotes(state: RaftState, candidate: Candidate, out: Output): void {
  const result = resultFor(state, candidate);
  if (result === "won") becomeLeader(state, out);
  if (result === "lost") becomeFollower(state, state.term, null, out);
}

function recordVote(role: PreCandidate | Candidate, reply: PreVoteReply | VoteReply): void {
  role.votes.set(reply.from, reply.granted);
  if (reply.amnesia) role.amnesiacs.add(reply.from);
  else role.amnesiacs.delete(reply.from);
}

function resultFor(state: RaftState, { votes, amnesiacs }: PreCandidate | Candidate): VoteResult {
  return electionResult(state.membership, votes, amnesiacs);
}

/** Becomes the leader and appends an entry, whose commit also commits the entries of earlier terms (section 8). */
function becomeLeader(state: RaftState, out: Output): void {
  abortReceive(state, out);
  const end = lastIndex(state.log);
  const next = asIndex(end + 1);
  const progress: Leader["progress"] = new Map();
  for (const member of allMembers(state.membership)) {
    if (member !== state.self) progress.set(member, newProgress(next, state.now));
  }
  const uncommitted = state.commit < end ? entriesBetween(state.log, state.commit + 1, end) : [];
  const leader: Leader = {
    kind: "leader",
    progress,
    termStart: next,
    heartbeatElapsed: 0,
    uncommittedBytes: totalMemoryBytes(uncommitted),
    round: 0,
    roundPending: false,
    reads: [],
    earlyReads: [],
    transfer: null,
    retiring: false,
    repairRequests: new Map(),
  };
  state.role = leader;
  updateTimeoutExtension(state);
  // Every voter granted its vote, so this log is complete and needs no repair.
  state.healing = null;
  state.lostEnd = null;
  appendAsLeader(state, leader, [termStartPayload(state)]);
  broadcastAppends(state, leader, out);
}
