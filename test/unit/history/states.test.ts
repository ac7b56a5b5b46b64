// Tests that a copied or cached state is complete and independent of the original. The newest recorded history contains
// every event kind.
import { join } from "node:path";
import { expect, test } from "vitest";
import { applyEntry, decodeLogEntry } from "../../../src/debugger/index.ts";
import { decodeAnchor, encodeAnchor } from "../../../src/history/anchor.ts";
import { copyState } from "../../../src/history/copy-state.ts";
import { effectiveEntries } from "../../../src/host/log-tools/log-dir.ts";
import type { Entry } from "../../../src/state/codec.ts";
import { createClusterState, digest } from "../../../src/state/snapshot.ts";

const SAMPLE_POINTS = 12;

async function recorded(): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  for await (const record of effectiveEntries(join(import.meta.dirname, "../../histories/v6"))) {
    if (record.kind === "damage") throw new Error(record.why);
    const content = decodeLogEntry(record.entry);
    if (content !== null) entries.push(content);
  }
  return entries;
}

test.each([
  { name: "copied", copy: copyState },
  { name: "packed", copy: (state: Parameters<typeof encodeAnchor>[0]) => decodeAnchor(encodeAnchor(state)) },
])("a $name state evolves independently of the original", async ({ copy }) => {
  const entries = await recorded();
  const state = createClusterState();
  let start = 0;
  for (let sample = 1; sample <= SAMPLE_POINTS; sample++) {
    const end = Math.floor((entries.length * sample) / SAMPLE_POINTS);
    const before = digest(state);
    const other = copy(state);
    expect(digest(other)).toBe(before);
    const untouched = structuredClone(state);
    for (const entry of entries.slice(start)) applyEntry(other, entry);
    expect(state, `before entry ${start}`).toEqual(untouched);
    for (const entry of entries.slice(start, end)) applyEntry(state, entry);
    start = end;
    if (sample === SAMPLE_POINTS) expect(digest(other)).toBe(digest(state));
  }
});
