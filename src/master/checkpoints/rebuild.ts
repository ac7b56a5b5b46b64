// Rebuilds a former leader's state from the snapshot and the committed log, because it was ahead of the commit index.
import { asIndex } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { Entry } from "../../raft/index.ts";
import type { RemoteMember } from "../consensus/remote-member.ts";
import type { Replica } from "../replica.ts";
import { YieldBudget } from "./restore.ts";

export interface RebuildOptions {
  readonly replica: Replica;
  readonly node: Pick<RemoteMember, "readCommitted" | "readSnapshot" | "committed">;
  readonly clock: Clock;
  /** Replaces the state with a snapshot's. */
  restore: Parameters<RemoteMember["readSnapshot"]>[0];
  apply(entry: Entry): void;
  /** Called once all committed entries are applied. Normal operation resumes. */
  caughtUp(): void;
  isStopped(): boolean;
}

/**
 * Must be repeated until `caughtUp` is called: a newer snapshot may compact the entries that follow the restored one.
 */
export async function replay(options: RebuildOptions): Promise<void> {
  const { replica, node, clock, restore, apply, isStopped } = options;
  replica.reset(asIndex(0), null);
  await node.readSnapshot(restore);
  const budget = new YieldBudget(clock);
  while (!isStopped()) {
    const { entries, commit } = await node.readCommitted(asIndex(replica.index() + 1));
    const next = entries[0]?.index ?? commit + 1;
    if (next > replica.index() + 1) return;
    if (entries.length === 0) {
      // The commit index may have advanced since the response was sent.
      if (node.committed() > replica.index()) continue;
      options.caughtUp();
      return;
    }
    for (const entry of entries) {
      apply(entry);
      await budget.step();
      if (isStopped()) return;
    }
  }
}
