// The error message for a peer from a different Raft group. It covers both possible causes, because only the operator
// knows whether there was a disaster recovery.
import type { GroupId, MemberId } from "../../kernel/ids.ts";

export interface ForeignMember {
  readonly member: MemberId;
  readonly address: string;
  readonly theirs: GroupId;
  readonly ours: GroupId;
}

/** @param isMember true if the peer's name is in the local membership */
export function groupMismatchMessage(
  self: MemberId,
  { member, address, theirs, ours }: ForeignMember,
  isMember: boolean,
): string {
  const remedy = "stop it, empty its data directory and start it with --join under a new name";
  if (isMember) {
    return (
      `refused: the data directory of ${member} (${address}) belongs to another cluster, ${theirs}; this cluster is ${ours}. ` +
      `If ${member} was started with an empty data directory and without --join: ${remedy}. ` +
      `If that cluster was created by tepui recover: shut down ${self} permanently, because it belongs to the old cluster`
    );
  }
  return (
    `refused: this data directory belongs to another cluster, ${ours}; ${member} (${address}) belongs to ${theirs}. ` +
    `If ${self} was started with an empty data directory and without --join: ${remedy}. ` +
    `If this cluster was created by tepui recover: shut down ${member} permanently, because it belongs to the old cluster`
  );
}
