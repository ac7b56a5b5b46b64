// Compares the logs of several masters for `tepui recover`. The longest log is not always the right one: a copy from a disk
// snapshot may end in many entries of an old term that were never committed.
import type { Survivor } from "./recover.ts";

type Log = Pick<Survivor, "lastIndex" | "lastTerm" | "committedIndex" | "termStarts">;

export interface Candidate {
  readonly dataDirectory: string;
  readonly log: Log;
}

/**
 * Returns an error message if recovering from `chosen` would lose acknowledged writes that the other logs contain;
 * otherwise null.
 */
export function describeRecoveryLoss(chosen: Candidate, others: readonly Candidate[]): string | null {
  const ahead = others.find(({ log }) => lacksWritesOf(chosen.log, log));
  if (ahead === undefined) return null;
  const all = [chosen, ...others];
  const complete = others.find(({ log }) => all.every((other) => !lacksWritesOf(log, other.log)));
  const advice =
    complete === undefined
      ? "None of these directories holds all acknowledged writes: their histories have diverged. " +
        "Read them with tepui log cat, choose the history to keep, and recover from it without --compare"
      : `Recover from ${complete.dataDirectory}, which lacks none of the others' acknowledged writes`;
  return `${chosen.dataDirectory} lacks writes that ${ahead.dataDirectory} holds and that may have been acknowledged. ${advice}`;
}

function lacksWritesOf(log: Log, other: Log): boolean {
  // The commit index on disk lags, so any entry of a more up-to-date log (Raft paper, section 5.4.1) may be committed.
  if (other.lastTerm > log.lastTerm) return true;
  if (other.lastTerm === log.lastTerm && other.lastIndex > log.lastIndex) return true;
  const index = other.committedIndex;
  const term = termAt(log, index);
  return index > log.lastIndex || (term !== undefined && term !== termAt(other, index));
}

/** Undefined before the newest snapshot. */
function termAt({ termStarts }: Log, index: number): number | undefined {
  return termStarts.findLast((start) => start.index <= index)?.term;
}
