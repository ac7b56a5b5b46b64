// Tracks when a master's state was last known to include every committed entry. The leader learns that from a ReadIndex
// round, and a follower by applying the commit index that the leader has confirmed in this way.
import { ACCESS_STATE_AGE_MS_MAX, DIAGNOSIS_STATE_AGE_MS_MAX } from "../../contract/auth/limits.ts";
import { ERROR_CODE_HEADER, NO_LEADER } from "../../contract/calls/election-errors.ts";
import type { BaseContext } from "../base-context.ts";
import { text } from "../http/reply.ts";
import { CATCH_UP_POLL_MS, CATCH_UP_RETRY_MS, CATCH_UP_TIMEOUT_MS } from "../limits.ts";
import type { LeaderCommit } from "../lists/leader-commit.ts";

export const NOT_CAUGHT_UP = text(
  503,
  "This master cannot verify the credentials, because it has no leader or has not caught up with it. " +
    "To diagnose a cluster without a quorum, use an admin's certificate or password",
  ["Retry-After", "1", ERROR_CODE_HEADER, NO_LEADER],
);

type Context = Pick<BaseContext, "master" | "clock" | "isLeading">;

export class StateAge {
  readonly #context: Context;
  readonly #commit: Pick<LeaderCommit, "commitIndexWithin">;
  readonly #lastIndexAtStart: number;
  /** Nothing after the index was committed at that monotonic time. */
  #confirmed = { index: 0, requestedAt: Number.NEGATIVE_INFINITY };
  #leaderRound: Promise<boolean> | null = null;
  #followerRound: Promise<boolean> | null = null;
  /** A wait has timed out since the last confirmation. */
  #isCutOff = false;

  constructor(context: Context, commit: Pick<LeaderCommit, "commitIndexWithin">) {
    this.#context = context;
    this.#commit = commit;
    this.#lastIndexAtStart = context.master.status().lastIndex;
  }

  /** Whether the state has followed a leader since the start. Before that, it may be a snapshot of any age. */
  get wasCurrent(): boolean {
    return (
      Number.isFinite(this.#confirmed.requestedAt) ||
      this.#context.master.status().appliedIndex > this.#lastIndexAtStart
    );
  }

  /** Whether access may be decided on the state. */
  get isRecent(): boolean {
    return this.#wasCurrentAt(this.#ago(ACCESS_STATE_AGE_MS_MAX));
  }

  get isRecentForDiagnosis(): boolean {
    return this.#confirmed.requestedAt >= this.#ago(DIAGNOSIS_STATE_AGE_MS_MAX);
  }

  /** Renews the confirmation before it expires, so that steady requests never wait and an idle master sends nothing. */
  keepRecent(): void {
    if (this.#confirmed.requestedAt < this.#ago(ACCESS_STATE_AGE_MS_MAX / 2)) void this.#round();
  }

  /**
   * Waits until the state is recent, for about as long as an election takes.
   * @param ageMsMax 0 waits for all entries that were committed before the call
   */
  async confirm(ageMsMax = ACCESS_STATE_AGE_MS_MAX): Promise<boolean> {
    const { clock, master } = this.#context;
    const from = this.#ago(ageMsMax);
    if (this.#wasCurrentAt(from)) return true;
    if (this.#isCutOff && master.status().leader === null) return false;
    const deadline = clock.monotonicMs() + CATCH_UP_TIMEOUT_MS;
    while (clock.monotonicMs() < deadline) {
      const pause = this.#sleep(CATCH_UP_RETRY_MS);
      await Promise.race([pause, this.#round().then((isConfirmed) => (isConfirmed ? undefined : pause))]);
      if (this.#wasCurrentAt(from)) return true;
    }
    this.#isCutOff = true;
    return false;
  }

  /** Waits for as long as this master leads. Calls resolve in their order, as pipelined requests need. */
  async confirmAsLeader(): Promise<boolean> {
    const from = this.#ago(ACCESS_STATE_AGE_MS_MAX);
    while (this.#context.isLeading() && (await this.#round())) if (this.#wasCurrentAt(from)) return true;
    return false;
  }

  #wasCurrentAt(time: number): boolean {
    const { master, isLeading } = this.#context;
    const { index, requestedAt } = this.#confirmed;
    // A deposed leader's state goes back to its snapshot.
    return requestedAt >= time && (isLeading() || master.status().appliedIndex >= index);
  }

  /** Concurrent calls share a round. A new leader does not wait for its request to the previous one. */
  #round(): Promise<boolean> {
    if (this.#context.isLeading()) {
      this.#leaderRound ??= this.#askQuorum().finally(() => {
        this.#leaderRound = null;
      });
      return this.#leaderRound;
    }
    this.#followerRound ??= this.#askLeader().finally(() => {
      this.#followerRound = null;
    });
    return this.#followerRound;
  }

  async #askQuorum(): Promise<boolean> {
    const { master, clock } = this.#context;
    const requestedAt = clock.monotonicMs();
    const isConfirmed = await master.confirmRead();
    if (isConfirmed) this.#record(master.status().appliedIndex, requestedAt);
    return isConfirmed;
  }

  async #askLeader(): Promise<boolean> {
    const committed = await this.#commit.commitIndexWithin(0);
    if (committed === null) return false;
    while (this.#context.master.status().appliedIndex < committed.index) {
      if (committed.requestedAt < this.#ago(CATCH_UP_TIMEOUT_MS)) return false;
      await this.#sleep(CATCH_UP_POLL_MS);
    }
    this.#record(committed.index, committed.requestedAt);
    return true;
  }

  #record(index: number, requestedAt: number): void {
    this.#isCutOff = false;
    if (requestedAt >= this.#confirmed.requestedAt) this.#confirmed = { index, requestedAt };
  }

  #ago(ms: number): number {
    return this.#context.clock.monotonicMs() - ms;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#context.clock.after(ms, resolve));
  }
}
