// What was committed is not given up. A leader that was elected by the rules holds every committed entry, so nobody ever
// asks a member to replace one. If a majority has lost the ends of its logs without noticing, the rules elect a leader that
// lacks some, and the members that still hold them are the last place where they are. So:
//
//  - Each member writes down how far the cluster had committed, with the writes that it makes anyway, and once more when
//    nothing was written for `commitNoteTicks` (0.5 s). After a start it stands by that, though it applies nothing before a
//    leader has told it to.
//  - A candidate that lacks a committed entry is told so (`objection`), and does not stand again before it holds it. The
//    member that has it is then elected, and nothing is lost.
//  - A leader that wants to replace one is refused. The member that refuses ends, and so does the leader when it is told:
//    which of two histories counts is not for a program to decide. The message says what an operator can do.
import { assert } from "../../kernel/assert.ts";
import type { LogIndex, MemberId, Term } from "../../kernel/ids.ts";
import { becomeFollower, hasLiveLeader } from "../election/roles.ts";
import type { Output } from "../io.ts";
import type { Append, Objection, PreVote, Vote } from "../messages.ts";
import type { RaftState } from "../state.ts";
import { promisedTo } from "./committing.ts";
import { termAt } from "./entry-log.ts";

/** Names no data directory: the leader may have acknowledged writes since, and the other member's log lacks those. */
const CONFLICT_ADVICE =
  "Each side may hold acknowledged writes that the other lacks. Stop all masters, keep every data directory, " +
  "and compare them with tepui recover --compare (docs/operations.md)";

/** Two histories of one cluster: an operator has to choose. */
export class HistoryConflict extends Error {
  constructor(message: string) {
    super(message);
    this.name = "HistoryConflict";
  }
}

/** The first committed entry that the leader's message would replace; null, as always while nothing was lost. */
export function contradicted(state: RaftState, { prevIndex, prevTerm, entries }: Append): LogIndex | null {
  const promised = promisedTo(state);
  if (prevIndex > promised) return null;
  if (differs(state, prevIndex, prevTerm)) return prevIndex;
  for (const { index, term } of entries) {
    if (index > promised) return null;
    if (differs(state, index, term)) return index;
  }
  return null;
}

/** Whether our log holds another entry there. Of what a snapshot covers nothing is known. */
export function differs({ log }: RaftState, index: LogIndex, term: Term): boolean {
  const ours = termAt(log, index);
  return ours !== undefined && ours !== term;
}

/** Ends this member, and tells the leader why. */
export function refuse(state: RaftState, leader: MemberId, index: LogIndex, out: Output): void {
  const last = promisedTo(state);
  const lost = index === last ? `entry ${last}` : `entries ${index} to ${last}`;
  out.messages.push(objection(state, leader, last));
  out.conflict =
    `${leader} leads without ${lost}, which the cluster had committed and this member (${state.self}) ` +
    `still holds: a majority has lost the ends of its logs. This member drops nothing. ${CONFLICT_ADVICE}`;
}

/** Tells a candidate what its log lacks, if it does and no leader is there anyway. */
export function objectTo(state: RaftState, { from, lastIndex, lastTerm }: PreVote | Vote, out: Output): void {
  const index = promisedTo(state);
  const term = termAt(state.log, index);
  assert(term !== undefined, "what was committed is retained", { index });
  if (lastTerm > term || (lastTerm === term && lastIndex >= index) || hasLiveLeader(state)) return;
  out.messages.push(objection(state, from, index));
}

export function onObjection(state: RaftState, { from, index, entryTerm }: Objection, out: Output): void {
  if (!lacks(state, index, entryTerm)) return;
  if (state.role.kind === "leader") {
    out.conflict =
      `this member (${state.self}) leads without entry ${index}, which the cluster had committed and ${from} still holds: ` +
      `a majority has lost the ends of its logs. ${CONFLICT_ADVICE}`;
    return;
  }
  state.lacking = { index, term: entryTerm };
  const facts = {
    member: from,
    index,
    reason: "an entry that was committed is missing here: another member has to lead",
  };
  out.trace.push({ level: "warn", event: "raft.lacks-committed", facts });
  if (state.role.kind !== "follower") becomeFollower(state, state.term, null, out);
}

/** True while this member knows of a committed entry that it does not hold. */
export function lacksCommitted(state: RaftState): boolean {
  return state.lacking !== null && lacks(state, state.lacking.index, state.lacking.term);
}

function lacks({ log }: RaftState, index: LogIndex, term: Term): boolean {
  return index > log.baseIndex && termAt(log, index) !== term;
}

function objection(state: RaftState, to: MemberId, index: LogIndex): Objection {
  const { self: from, term, log } = state;
  return { kind: "objection", from, to, term, index, entryTerm: termAt(log, index) ?? log.baseTerm };
}
