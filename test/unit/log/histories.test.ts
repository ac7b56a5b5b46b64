// Logs written by every released format version (test/histories) must stay readable, appendable, and replay to the same
// states. Never change expected.json.
import { cp, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { decodeLogEntry, effectiveEntries, stateBefore } from "../../../src/host/log-tools/log-dir.ts";
import { verifyLog } from "../../../src/host/log-tools/verify.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { asIndex } from "../../../src/kernel/ids.ts";
import { openLog } from "../../../src/log/index.ts";
import { EVENT_KINDS } from "../../../src/state/event-kinds/index.ts";
import { FORMAT_VERSION, OLDEST_FORMAT_WRITTEN } from "../../../src/state/format.ts";
import { digest } from "../../../src/state/snapshot.ts";

const dir = join(import.meta.dirname, "../../histories");
const versions = (await readdir(dir))
  .filter((name) => /^v\d+$/.test(name))
  .sort((a, b) => Number(a.slice(1)) - Number(b.slice(1)));

interface Expected {
  readonly logFormat: number;
  readonly eventFormat: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly hardState: { readonly term: number; readonly votedFor: string };
  readonly snapshot: number;
  readonly kinds: readonly string[];
  /** State digests, by snapshot format and entry index. */
  readonly digests: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

async function expectedOf(version: string): Promise<Expected> {
  return JSON.parse(await readFile(join(dir, version, "expected.json"), "utf8")) as Expected;
}

/** Works on a copy, because opening a log writes to it. */
async function withCopy(version: string, action: (copy: string) => Promise<void>): Promise<void> {
  const copy = await mkdtemp(join(tmpdir(), "tepui-history-"));
  try {
    await cp(join(dir, version), copy, { recursive: true });
    await action(copy);
  } finally {
    await rm(copy, { recursive: true });
  }
}

it("there is a history for every log and event format version", async () => {
  const all = await Promise.all(versions.map(expectedOf));
  expect(all.map(({ logFormat }) => logFormat)).toEqual(versions.map(() => 2));
  expect(new Set(all.map(({ eventFormat }) => eventFormat))).toEqual(
    new Set(
      Array.from(
        { length: FORMAT_VERSION - OLDEST_FORMAT_WRITTEN + 1 },
        (_, at) => at + OLDEST_FORMAT_WRITTEN,
      ),
    ),
  );
});

it("the newest history contains every event kind", async () => {
  const expected = await Promise.all(versions.map(expectedOf));
  expect(expected.at(-1)?.kinds).toEqual(Object.keys(EVENT_KINDS).sort());
});

describe.each(versions)("the history %s", (version) => {
  it("contains every event kind of its version and replays to the expected states", async () => {
    const expected = await expectedOf(version);
    const kinds = new Set<string>();
    let last = { index: 0, term: 0 };
    for await (const record of effectiveEntries(join(dir, version))) {
      if (record.kind === "damage") throw new Error(`${record.file}: ${record.why}`);
      last = { index: record.entry.index, term: record.entry.term };
      for (const event of decodeLogEntry(record.entry)?.events ?? []) kinds.add(event.kind);
    }
    expect([...kinds].sort()).toEqual(expected.kinds);
    expect(last).toEqual({ index: expected.lastIndex, term: expected.lastTerm });
    const pins = Object.entries(Object.values(expected.digests).at(-1) ?? {});
    expect(pins.length).toBeGreaterThan(2);
    for (const [index, pinned] of pins)
      expect(digest(await stateBefore(join(dir, version), Number(index) + 1)), `after ${index}`).toBe(pinned);
  });

  it("passes every check", async () => {
    const expected = await expectedOf(version);
    const found = await verifyLog(join(dir, version));
    expect(found.problems).toEqual([]);
    expect(found).toMatchObject({ firstIndex: 1, lastIndex: expected.lastIndex, statesCompared: 1 });
    expect(found.digestsCompared).toBe(1);
  });

  it("can be opened and appended to", async () => {
    const expected = await expectedOf(version);
    await withCopy(version, async (copy) => {
      const disk = createNodeDisk(copy);
      const opened = await openLog({ disk, directory: "log" });
      expect(opened.hardState).toEqual({ ...expected.hardState, healing: false });
      expect(opened.snapshot?.index).toBe(expected.snapshot);
      expect(opened.log.lastIndex).toBe(expected.lastIndex);
      const next = {
        index: asIndex(expected.lastIndex + 1),
        term: opened.hardState.term,
        payload: new Uint8Array(0),
      };
      await opened.log.append({ entries: [next] });
      await opened.log.close();
      const again = await openLog({ disk, directory: "log" });
      expect(again.entries.at(-1)?.index).toBe(next.index);
      expect(again.hardState).toEqual(opened.hardState);
      await again.log.close();
    });
  });
});
