// The error with which `RaftNode.changeMembership` rejects.
import type { MembershipRejection } from "../types.ts";

export class MembershipError extends Error {
  readonly reason: MembershipRejection;

  constructor(reason: MembershipRejection) {
    super(`the membership was not changed: ${reason}`);
    this.name = "MembershipError";
    this.reason = reason;
  }
}
