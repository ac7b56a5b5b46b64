// Reads a page of committed entries for the main thread.
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { RaftNode } from "../../raft/index.ts";
import { COMMITTED_PAGE_BYTES } from "../limits.ts";
import { bundleEntries } from "./entry-bundle.ts";
import type { CommittedPage } from "./messages.ts";

/** Lets a reader that starts at its last known entry make progress, however large that entry is. */
const ENTRIES_MIN = 2;

export function readCommittedPage(
  node: Pick<RaftNode, "readCommitted" | "status">,
  from: LogIndex,
): CommittedPage {
  const entries = node.readCommitted(from);
  let bytes = 0;
  const firstExcess = entries.findIndex(({ payload }) => {
    bytes += payload.length;
    return bytes > COMMITTED_PAGE_BYTES;
  });
  const page = firstExcess === -1 ? entries : entries.slice(0, Math.max(ENTRIES_MIN, firstExcess));
  return { entries: bundleEntries(page), commit: asIndex(node.status().commit) };
}
