// Checks Election Safety and Leader Completeness (Raft paper, figure 3).
import type { MasterStatus } from "../../../src/master/types.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("one-leader");

interface Leader {
  readonly member: string;
  /** The highest committed index when this leader was first observed. */
  readonly committedAtElection: number;
  complete: boolean;
}

export class OneLeader {
  readonly #leaders = new Map<number, Leader>();

  /** Number of terms that had a leader. */
  terms(): number {
    return this.#leaders.size;
  }

  /**
   * Call when a member's role may have changed. @param committed the highest index that any member has reported as
   * committed
   */
  observe({ role, self, term, ready, commitIndex }: MasterStatus, committed: number): void {
    if (role !== "leader") return;
    const known = this.#leaders.get(term);
    if (known === undefined) {
      this.#leaders.set(term, { member: self, committedAtElection: committed, complete: false });
      return;
    }
    check(known.member === self, "two leaders in one term", () => ({
      term,
      first: known.member,
      second: self,
    }));
    if (known.complete || !ready) return;
    known.complete = true;
    check(
      commitIndex >= known.committedAtElection,
      "a leader is missing previously committed entries",
      () => ({
        term,
        self,
        commitIndex,
        committedAtElection: known.committedAtElection,
      }),
    );
  }
}
