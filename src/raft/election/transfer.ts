// Leadership transfer (dissertation, section 3.10). The leader stops accepting proposals, brings the target up to date
// and sends TimeoutNow. It aborts the transfer after one election timeout.
import type { MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { isVoter } from "../membership/membership.ts";
import { lastIndex } from "../replication/entry-log.ts";
import type { Leader, RaftState } from "../state.ts";

export function onTransfer(state: RaftState, target: MemberId | null, out: Output): void {
  const leader = state.role;
  if (leader.kind !== "leader") return;
  const to = target ?? bestTransferTarget(state, leader);
  if (to === null || to === state.self || !isVoter(state.membership, to)) return;
  leader.transfer = { to, elapsed: 0 };
  out.logEvents.push({ level: "info", event: "raft.transfer", fields: { to, term: state.term } });
  sendTimeoutNowIfReady(state, leader, to, out);
}

/**
 * Sends TimeoutNow once the target has the whole log. Repeated on each of its responses, because messages can be lost.
 */
export function sendTimeoutNowIfReady(state: RaftState, leader: Leader, member: MemberId, out: Output): void {
  if (leader.transfer?.to !== member) return;
  if (leader.progress.get(member)?.match !== lastIndex(state.log)) return;
  out.messages.push({ kind: "timeout-now", from: state.self, to: member, term: state.term });
}

export function tickTransfer(state: RaftState, leader: Leader, out: Output): void {
  if (leader.transfer === null) return;
  leader.transfer.elapsed++;
  if (leader.transfer.elapsed < state.tuning.electionMinTicks) return;
  out.logEvents.push({ level: "warn", event: "raft.transfer-failed", fields: { to: leader.transfer.to } });
  leader.transfer = null;
}

/** Returns the voter with the highest match index that needs no repair. The most recent contact breaks ties. */
function bestTransferTarget(state: RaftState, leader: Leader): MemberId | null {
  let best: { member: MemberId; match: number; lastContact: number } | null = null;
  for (const [member, { match, lastContact, repairTarget }] of leader.progress) {
    if (!isVoter(state.membership, member) || repairTarget !== null) continue;
    const better =
      best === null || match > best.match || (match === best.match && lastContact > best.lastContact);
    if (better) best = { member, match, lastContact };
  }
  return best?.member ?? null;
}
