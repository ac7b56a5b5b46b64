// Tracks the promise of the one membership change that may be in progress.

import type { ChangeOutcome } from "../io.ts";
import type { Membership, MembershipChange, MembershipRejection } from "../types.ts";
import { MembershipError } from "./membership-error.ts";

interface PendingChange {
  readonly resolve: (membership: Membership) => void;
  readonly reject: (error: MembershipError) => void;
  /** The core has accepted this change. Distinguishes it from memberships that the leader appends on its own. */
  accepted: boolean;
}

export class PendingMembershipChange {
  private readonly submit: (change: MembershipChange) => void;
  private pending: PendingChange | null = null;

  /** @param submit passes a change to the core, which responds synchronously */
  constructor(submit: (change: MembershipChange) => void) {
    this.submit = submit;
  }

  add(change: MembershipChange): Promise<Membership> {
    if (this.pending !== null) return Promise.reject(new MembershipError("busy"));
    return new Promise((resolve, reject) => {
      this.pending = { resolve, reject, accepted: false };
      // Defer, so that this runs outside a core step and after this tick's proposals.
      void Promise.resolve().then(() => {
        if (this.pending !== null) this.submit(change);
      });
    });
  }

  /** Handles the core's acceptance or rejection of the change. */
  onOutcome(outcome: ChangeOutcome): void {
    if (!outcome.ok) this.fail(outcome.reason);
    else if (this.pending !== null) this.pending.accepted = true;
  }

  settle(membership: Membership): void {
    const { pending } = this;
    if (pending?.accepted !== true) return;
    this.pending = null;
    pending.resolve(membership);
  }

  fail(reason: MembershipRejection): void {
    const { pending } = this;
    this.pending = null;
    pending?.reject(new MembershipError(reason));
  }
}
