// A restarted master has only its last snapshot until a leader tells it what is committed.
import type { Master } from "./types.ts";

/** Call at startup. The function tells whether the master has since applied the log that it had then. */
export function createRecoveryCheck(master: Pick<Master, "status">): () => boolean {
  const lastIndexAtStart = master.status().lastIndex;
  return () => {
    const { appliedIndex, lastIndex } = master.status();
    // The leader may have truncated the log.
    return appliedIndex >= Math.max(1, Math.min(lastIndexAtStart, lastIndex));
  };
}
