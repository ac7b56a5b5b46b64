// Tracks which entries and votes are durable, and withholds the messages that depend on them (see the ordering rules in
// io.ts).
import { assert } from "../../kernel/assert.ts";
import { asIndex, type LogIndex, type MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { WITHHELD_MESSAGES_MAX } from "../limits.ts";
import { setConfigurations, trackTruncated } from "../membership/configurations.ts";
import type { Message } from "../messages.ts";
import { checkRepairTarget, repairFlagToPersist } from "../repair/log-repair.ts";
import type { RaftState, WithheldMessage } from "../state.ts";
import type { SnapshotMeta } from "../types.ts";
import { isCommitFlushDue } from "./commit.ts";
import { entriesBetween, lastIndex, truncateFrom } from "./entry-log.ts";

/** A placeholder for the last write as of the end of this step. `issueWrite` resolves it. */
const THIS_STEP = Number.POSITIVE_INFINITY;

/** Sends the message once the current log and hard state are durable. Drops it if too many are waiting. */
export function sendDurable(state: RaftState, message: Message): void {
  const { withheld } = state.durability;
  if (withheld.length >= WITHHELD_MESSAGES_MAX || isDuplicateVoteRequest(withheld, message)) return;
  withheld.push({ afterWrite: THIS_STEP, message });
}

/** Acknowledges entries up to `match`, once they are durable. */
export function acknowledge(state: RaftState, leader: MemberId, match: LogIndex): void {
  checkRepairTarget(state, match);
  const { term, acknowledged } = state;
  if (acknowledged.term !== term || acknowledged.index < match) state.acknowledged = { term, index: match };
  sendDurable(state, { kind: "append-accepted", from: state.self, to: leader, term: state.term, match });
}

/** Removes the entries from `first` on, and lowers the durable index accordingly. */
export function truncateLog(state: RaftState, first: LogIndex): void {
  assert(first > state.commit, "a committed entry must not be truncated", { first, commit: state.commit });
  truncateFrom(state.log, first);
  trackTruncated(state, first);
  const before = asIndex(first - 1);
  const { durability } = state;
  if (durability.durableIndex > before) durability.durableIndex = before;
  if (durability.unwrittenFrom > first) durability.unwrittenFrom = first;
  for (const write of durability.pending) if (write.lastIndex > before) write.lastIndex = before;
}

/** Replaces the log with an empty one that continues after the snapshot. */
export function resetLog(state: RaftState, meta: SnapshotMeta): void {
  state.log = { baseIndex: meta.index, baseTerm: meta.term, entries: [] };
  setConfigurations(state, [{ index: meta.index, membership: meta.membership }]);
  const { durability } = state;
  durability.durableIndex = asIndex(Math.min(durability.durableIndex, meta.index));
  durability.unwrittenFrom = asIndex(meta.index + 1);
  for (const write of durability.pending) {
    write.lastIndex = asIndex(Math.min(write.lastIndex, meta.index));
  }
}

/** Ends a step: collects all changes into one write, and makes the step's withheld messages wait for it. */
export function issueWrite(state: RaftState, out: Output, resetTo: SnapshotMeta | null): void {
  const { durability } = state;
  const end = lastIndex(state.log);
  const hardState = { term: state.term, votedFor: state.votedFor, healing: repairFlagToPersist(state) };
  const { written } = durability;
  const changed =
    hardState.term !== written.term ||
    hardState.votedFor !== written.votedFor ||
    hardState.healing !== written.healing;
  if (changed || durability.unwrittenFrom <= end || resetTo !== null || isCommitFlushDue(state)) {
    const entries =
      durability.unwrittenFrom <= end ? entriesBetween(state.log, durability.unwrittenFrom, end) : [];
    durability.lastWrite++;
    durability.written = hardState;
    durability.unwrittenFrom = asIndex(end + 1);
    durability.issuedAt = state.now;
    durability.persistedCommit = state.commit;
    durability.pending.push({ number: durability.lastWrite, lastIndex: end, issuedAt: state.now });
    out.write = {
      number: durability.lastWrite,
      hardState: changed ? hardState : null,
      entries,
      resetTo,
      commit: state.commit,
    };
  }
  bindWithheldToWrite(state);
  releaseWithheld(state, out);
}

/** Records that the writes up to this number are durable. */
export function markPersisted(state: RaftState, write: number): void {
  const { durability } = state;
  assert(write <= durability.lastWrite, "a write that was never issued cannot be durable", { write });
  while (durability.pending[0] !== undefined && durability.pending[0].number <= write) {
    const done = durability.pending.shift();
    if (done !== undefined && done.lastIndex > durability.durableIndex) {
      durability.durableIndex = done.lastIndex;
    }
  }
}

/** Returns the number of the last durable write. */
export function lastDurableWrite(state: RaftState): number {
  return state.durability.pending[0] === undefined
    ? state.durability.lastWrite
    : state.durability.pending[0].number - 1;
}

/** True if a write has been pending for more than this many ticks. */
export function isStalled(state: RaftState, ticks: number): boolean {
  const oldest = state.durability.pending[0];
  return oldest !== undefined && state.now - oldest.issuedAt > ticks;
}

/** A candidate resends its request every heartbeat interval, so skip duplicates that are still withheld. */
function isDuplicateVoteRequest(withheld: readonly WithheldMessage[], message: Message): boolean {
  if (message.kind !== "vote") return false;
  return withheld.some(
    ({ message: { kind, to, term } }) => kind === "vote" && to === message.to && term === message.term,
  );
}

function bindWithheldToWrite(state: RaftState): void {
  const { withheld, lastWrite } = state.durability;
  for (let i = withheld.length - 1; i >= 0 && withheld[i]?.afterWrite === THIS_STEP; i--) {
    const held = withheld[i];
    if (held !== undefined) withheld[i] = { afterWrite: lastWrite, message: held.message };
  }
}

function releaseWithheld(state: RaftState, out: Output): void {
  const { withheld } = state.durability;
  const durable = lastDurableWrite(state);
  let count = 0;
  for (const held of withheld) {
    if (held.afterWrite > durable) break;
    if (!isSuperseded(state, held.message, withheld[count + 1], durable)) out.messages.push(held.message);
    count++;
  }
  if (count > 0) withheld.splice(0, count);
}

/** An acknowledgment is superseded by a later one to the same leader, and a vote request by a new term. */
function isSuperseded(
  state: RaftState,
  message: Message,
  following: { readonly afterWrite: number; readonly message: Message } | undefined,
  durable: number,
): boolean {
  if (message.kind === "vote") return message.term !== state.term;
  if (message.kind !== "append-accepted" || following === undefined || following.afterWrite > durable) {
    return false;
  }
  const later = following.message;
  return (
    later.kind === "append-accepted" &&
    later.to === message.to &&
    later.term === message.term &&
    later.match >= message.match
  );
}
