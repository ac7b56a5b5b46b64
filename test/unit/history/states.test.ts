// Tests that a forked or cached state is complete and independent of the original. The newest recorded history contains
// every event kind.
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { applyEntry, decodeLogEntry } from "../../../src/debugger/index.ts";
import { decodeAnchor, encodeAnchor } from "../../../src/history/anchor.ts";
import { SharedState } from "../../../src/history/shared-state.ts";
import { effectiveEntries } from "../../../src/host/log-tools/log-dir.ts";
import type { Entry } from "../../../src/state/codec.ts";
import { createClusterState, digest } from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";
import { clusterAfter, steps } from "../state/support/random-commands.ts";

const SAMPLE_POINTS = 4;
const FORKS_PER_KIND = 1;

async function recorded(): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  for await (const record of effectiveEntries(join(import.meta.dirname, "../../histories/v10"))) {
    if (record.kind === "damage") throw new Error(record.why);
    const content = decodeLogEntry(record.entry);
    if (content !== null) entries.push(content);
  }
  return entries;
}

test("a state restored from an anchor evolves independently of the original", async () => {
  const entries = await recorded();
  const state = createClusterState();
  let start = 0;
  for (let sample = 1; sample <= SAMPLE_POINTS; sample++) {
    const end = Math.floor((entries.length * sample) / SAMPLE_POINTS);
    const before = digest(state);
    const other = decodeAnchor(encodeAnchor(state));
    expect(digest(other)).toBe(before);
    const untouched = structuredClone(state);
    for (const entry of entries.slice(start)) applyEntry(other, entry);
    expect(state, `before entry ${start}`).toEqual(untouched);
    for (const entry of entries.slice(start, end)) applyEntry(state, entry);
    start = end;
    if (sample === SAMPLE_POINTS) expect(digest(other)).toBe(digest(state));
  }
});

/** Forks the state before the first events of each kind, so that a missing copy changes the fork. */
function expectForksUnchanged(entries: readonly Entry[]): void {
  const [plain, shared] = [createClusterState(), new SharedState(createClusterState())];
  const counts = new Map<string, number>();
  for (const entry of entries)
    for (const event of entry.events) {
      const count = counts.get(event.kind) ?? 0;
      counts.set(event.kind, count + 1);
      const fork = count < FORKS_PER_KIND ? shared.fork().state : null;
      const before = structuredClone(fork);
      applyEntry(plain, { ...entry, events: [event] });
      shared.apply({ ...entry, events: [event] });
      expect(isDeepStrictEqual(structuredClone(fork), before), event.kind).toBe(true);
    }
  expect(digest(shared.state)).toBe(digest(plain));
}

test("no recorded event changes a fork", async () => {
  expectForksUnchanged(await recorded());
});

test("no event of a random history changes a fork", async () => {
  await fc.assert(
    fc.property(steps, (all) => expectForksUnchanged(clusterAfter(all).entries())),
    { numRuns: 2 },
  );
});
