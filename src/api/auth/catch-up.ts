// Tells whether a master's state is recent enough to judge a client.
import { createRecoveryCheck } from "../../master/recovery.ts";
import type { BaseContext } from "../base-context.ts";
import { text } from "../http/reply.ts";
import { CATCH_UP_POLL_MS, CATCH_UP_TIMEOUT_MS } from "../limits.ts";
import type { LeaderCommit } from "../lists/leader-commit.ts";

export const NOT_CAUGHT_UP = text(
  503,
  "This master cannot verify the credentials, because it has no leader or has not caught up with it",
  ["Retry-After", "1"],
);

type CatchUpContext = Pick<BaseContext, "master" | "clock" | "isLeading">;

export class CatchUp {
  readonly #context: CatchUpContext;
  readonly #commit: Pick<LeaderCommit, "commitIndexWithin">;
  readonly #hasAppliedOwnLog: () => boolean;
  #wasCurrent = false;

  constructor(context: CatchUpContext, commit: Pick<LeaderCommit, "commitIndexWithin">) {
    this.#context = context;
    this.#commit = commit;
    this.#hasAppliedOwnLog = createRecoveryCheck(context.master);
  }

  /** Whether the state is known to have been current at some time since the start. */
  get wasCurrent(): boolean {
    this.#wasCurrent ||= this.#context.isLeading();
    return this.#wasCurrent;
  }

  /** Waits briefly for all entries that were committed before the call. */
  async isCurrent(): Promise<boolean> {
    const { isLeading } = this.#context;
    const committed = isLeading() ? null : await this.#commit.commitIndexWithin(0);
    const isCurrent = isLeading() || (committed !== null && (await this.#hasApplied(committed.index)));
    this.#wasCurrent ||= isCurrent;
    return isCurrent;
  }

  /** Without a leader, it suffices that the master has applied the log that it started with. */
  async hasRecovered(): Promise<boolean> {
    return this.wasCurrent || (await this.isCurrent()) || this.#hasAppliedOwnLog();
  }

  async #hasApplied(index: number): Promise<boolean> {
    const { master, clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + CATCH_UP_TIMEOUT_MS;
    while (master.status().appliedIndex < index) {
      if (clock.monotonicMs() > deadlineMs) return false;
      await new Promise<void>((resolve) => clock.after(CATCH_UP_POLL_MS, resolve));
    }
    return true;
  }
}
