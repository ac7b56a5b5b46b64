// The error with which `RaftNode.changeMembership` rejects.
import type { MembershipRefusal } from "../types.ts";

export class MembershipError extends Error {
  readonly reason: MembershipRefusal;

  constructor(reason: MembershipRefusal) {
    super(`the membership was not changed: ${reason}`);
    this.name = "MembershipError";
    this.reason = reason;
  }
}
