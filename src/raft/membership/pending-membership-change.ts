// Tracks the promise of the one membership change that may be in progress.

import type { ChangeOutcome } from "../io.ts";
import type { Membership, MembershipChange, MembershipRefusal } from "../types.ts";
import { MembershipError } from "./membership-error.ts";

interface PendingChange {
  readonly resolve: (membership: Membership) => void;
  readonly reject: (error: MembershipError) => void;
  /** The core has accepted this change. Distinguishes it from memberships that the leader appends on its own. */
  begun: boolean;
}

export class PendingMembershipChange {
  private readonly hand: (change: MembershipChange) => void;
  private pending: PendingChange | null = null;

  /** @param submit passes a change to the core, which responds synchronously */
  constructor(hand: (change: MembershipChange) => void) {
    this.hand = hand;
  }

  add(change: MembershipChange): Promise<Membership> {
    if (this.pending !== null) return Promise.reject(new MembershipError("busy"));
    return new Promise((resolve, reject) => {
      this.pending = { resolve, reject, begun: false };
      // Defer, so that this runs outside a core step and after this tick's proposals.
      void Promise.resolve().then(() => {
        if (this.pending !== null) this.hand(change);
      });
    });
  }

  /** Handles the core's acceptance or rejection of the change. */
  answer(outcome: ChangeOutcome): void {
    if (!outcome.ok) this.fail(outcome.reason);
    else if (this.pending !== null) this.pending.begun = true;
  }

  settle(membership: Membership): void {
    const { pending } = this;
    if (pending?.begun !== true) return;
    this.pending = null;
    pending.resolve(membership);
  }

  fail(reason: MembershipRefusal): void {
    const { pending } = this;
    this.pending = null;
    pending?.reject(new MembershipError(reason));
  }
}
