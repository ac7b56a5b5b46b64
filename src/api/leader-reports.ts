// Tells clients who leads, and holds their requests for the next leader. It reads only Raft's status, so it works during an
// election.
import { LEADER_HOLD_MS } from "../contract/election/limits.ts";
import { formatTerm, type LeaderReport } from "../contract/election/protocol.ts";
import type { BaseContext } from "./base-context.ts";

type Context = Pick<BaseContext, "master" | "clock" | "memberApiAddress" | "isLeading">;

export class LeaderReports {
  readonly #context: Context;
  readonly #waiting = new Map<() => void, number>();
  /** While this master leads. Every request reads it. */
  #ownTerm: string | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** The value of `TERM_HEADER`. Undefined without a leader. */
  term(): string | undefined {
    return this.#ownTerm ?? termOfLeader(this.#context);
  }

  /** @returns a function that drops the request */
  respondAfter(term: number, respond: (report: LeaderReport) => void): () => void {
    const drop = (): void => {
      timer.cancel();
      this.#waiting.delete(finish);
    };
    const finish = (): void => {
      drop();
      respond(this.current());
    };
    const timer = this.#context.clock.after(LEADER_HOLD_MS, finish);
    this.#waiting.set(finish, term);
    if (hasLaterLeader(this.current(), term)) finish();
    return drop;
  }

  current(): LeaderReport {
    const { leader, term, groupId } = this.#context.master.status();
    return { leader: leader === null ? null : this.#context.memberApiAddress(leader), term, groupId };
  }

  onLeaderChange(): void {
    this.#ownTerm = this.#context.isLeading() ? termOfLeader(this.#context) : undefined;
    const report = this.current();
    for (const [finish, after] of this.#waiting) if (hasLaterLeader(report, after)) finish();
  }
}

function termOfLeader({ master }: Pick<Context, "master">): string | undefined {
  const status = master.status();
  return status.leader === null ? undefined : formatTerm(status);
}

function hasLaterLeader({ leader, term }: LeaderReport, after: number): boolean {
  return leader !== null && term > after;
}
