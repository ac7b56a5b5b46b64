// Quorum calculations for simple and joint configurations.
import type { MemberId } from "../../kernel/ids.ts";
import type { Contact, Membership } from "../types.ts";

export type VoteResult = "won" | "lost" | "open";

/** A simple configuration in which every member votes. */
export function votersOnly(
  voters: readonly MemberId[],
  contacts: Readonly<Record<string, Contact>> = {},
): Membership {
  return { voters: [...voters], outgoing: [], learners: [], contacts };
}

export function isVoter(membership: Membership, member: MemberId): boolean {
  return membership.voters.includes(member) || membership.outgoing.includes(member);
}

/** True during joint consensus, when a quorum needs both majorities. */
export function isJoint(membership: Membership): boolean {
  return membership.outgoing.length > 0;
}

/** True if the member is the only voter. */
export function isSoleVoter(membership: Membership, member: MemberId): boolean {
  return !isJoint(membership) && membership.voters.length === 1 && membership.voters[0] === member;
}

/** True if the member is a voter in a simple configuration. Such a leader appends no entries on its own. */
export function isStableVoter(membership: Membership, member: MemberId): boolean {
  return !isJoint(membership) && membership.voters.includes(member);
}

/** All voters, without duplicates. */
export function allVoters(membership: Membership): readonly MemberId[] {
  return [...new Set([...membership.voters, ...membership.outgoing])];
}

/** All members, without duplicates: voters, outgoing voters, then learners. */
export function allMembers(membership: Membership): readonly MemberId[] {
  if (membership.outgoing.length === 0 && membership.learners.length === 0) return membership.voters;
  return [...new Set([...membership.voters, ...membership.outgoing, ...membership.learners])];
}

/** Returns the highest value that a quorum has reached, such as a match index. */
export function quorumValue(membership: Membership, reached: (member: MemberId) => number): number {
  const incoming = majorityValue(membership.voters, reached);
  if (membership.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityValue(membership.outgoing, reached));
}

/** Tallies votes, ignoring non-voters. */
export function voteResult(membership: Membership, votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  const incoming = majorityVote(membership.voters, votes);
  if (membership.outgoing.length === 0) return incoming;
  const outgoing = majorityVote(membership.outgoing, votes);
  if (incoming === "lost" || outgoing === "lost") return "lost";
  return incoming === "won" && outgoing === "won" ? "won" : "open";
}

/**
 * Tallies an election with amnesiac voters, which may have forgotten earlier votes (log-repair.ts). Their votes count
 * only if the election is unanimous.
 */
export function electionResult(
  membership: Membership,
  votes: ReadonlyMap<MemberId, boolean>,
  amnesiacs: ReadonlySet<MemberId>,
): VoteResult {
  const result = voteResult(membership, votes);
  if (result !== "won" || amnesiacs.size === 0) return result;
  if (allVoters(membership).every((voter) => votes.get(voter) === true)) return "won";
  const reliable = new Map([...votes].filter(([member]) => !amnesiacs.has(member)));
  return voteResult(membership, reliable) === "won" ? "won" : "open";
}

function majorityValue(voters: readonly MemberId[], reached: (member: MemberId) => number): number {
  if (voters.length === 0) return 0;
  const values = voters.map(reached);
  sortDescending(values);
  return values[voters.length >> 1] ?? 0;
}

/** Insertion sort, because the list is short and is sorted for every message that a leader receives. */
function sortDescending(values: number[]): void {
  for (let i = 1; i < values.length; i++) {
    const value = values[i] as number;
    let j = i;
    for (; j > 0 && (values[j - 1] as number) < value; j--) values[j] = values[j - 1] as number;
    values[j] = value;
  }
}

function majorityVote(voters: readonly MemberId[], votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  const majority = (voters.length >> 1) + 1;
  let granted = 0;
  let rejected = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    if (vote === false) rejected++;
  }
  if (granted >= majority) return "won";
  return voters.length - rejected < majority ? "lost" : "open";
}
