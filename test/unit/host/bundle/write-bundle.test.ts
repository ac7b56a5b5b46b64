// A support bundle of a log of any released format verifies and replays, and never becomes a real cluster.
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { checkInvariants } from "../../../../simulations/checkers/state/check-invariants.ts";
import { applyEntry, decodeLogEntry } from "../../../../src/debugger/index.ts";
import { redactEvent, redactState } from "../../../../src/host/bundle/redaction/cluster.ts";
import { newPlaceholders } from "../../../../src/host/bundle/redaction/placeholders.ts";
import { writeBundle } from "../../../../src/host/bundle/write-bundle.ts";
import { withLogSource } from "../../../../src/host/log-source/open.ts";
import { exportLog, importLog } from "../../../../src/host/log-tools/export-import.ts";
import { exportSlice } from "../../../../src/host/log-tools/export-slice.ts";
import { entriesFrom, stateBefore } from "../../../../src/host/log-tools/log-dir.ts";
import { restoreLog } from "../../../../src/host/log-tools/restore.ts";
import { verifyLog } from "../../../../src/host/log-tools/verify.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asId, asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { openLog } from "../../../../src/log/index.ts";
import { LogStorage } from "../../../../src/master/storage/log-storage.ts";
import { createClusterState, decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";

const HISTORIES = join(import.meta.dirname, "../../../histories");
const versions = (await readdir(HISTORIES)).filter((name) => /^v\d+$/.test(name));
const dir = await mkdtemp(join(tmpdir(), "tepui-bundle-"));

afterAll(() => rm(dir, { recursive: true }));

function unpacked<Result>(file: string, use: (dataDirectory: string) => Promise<Result>): Promise<Result> {
  return withLogSource(file, ({ dataDirectory }) => use(dataDirectory), { isCached: false });
}

it.each(versions)("a bundle of the history %s verifies and replays", async (version) => {
  const [dataDirectory, file] = [join(HISTORIES, version), join(dir, version)];
  const { lastIndex: last, digestsCompared } = await verifyLog(dataDirectory);
  await writeBundle({ dataDirectory, file, first: 20, last });
  await unpacked(file, async (copy) => {
    expect(await verifyLog(copy)).toMatchObject({
      problems: [],
      firstIndex: 20,
      lastIndex: last,
      digestsCompared,
    });
    checkInvariants(await stateBefore(copy, last + 1));
  });
});

it.each(["v3", "v12", "v13", "v14"])(
  "the redacted events of %s lead to its redacted states",
  async (version) => {
    const hide = newPlaceholders();
    const [original, replayed] = [createClusterState(), createClusterState()];
    for await (const entry of entriesFrom(join(HISTORIES, version), 1)) {
      const content = decodeLogEntry(entry);
      if (content === null) continue;
      applyEntry(original, content);
      applyEntry(replayed, { ...content, events: content.events.map((event) => redactEvent(event, hide)) });
      if (entry.index % 25 !== 0) continue;
      const [expected, actual] = [redactState(original, hide), encodeSnapshot(replayed)];
      if (Buffer.compare(expected, actual) !== 0)
        expect(decodeSnapshot(actual)).toEqual(decodeSnapshot(expected));
    }
    expect(replayed.eventCount).toBeGreaterThan(100);
  },
);

it("starts after the entries that a follower has received only as a snapshot", async () => {
  const dataDirectory = await mkdtemp(join(dir, "follower-"));
  const storage = await LogStorage.open(
    await openLog({ disk: createNodeDisk(dataDirectory), directory: "log" }),
  );
  const point = (index: number) => ({ index: asIndex(index), term: asTerm(1) });
  const membership = { voters: [asId<never>("m1")], outgoing: [], learners: [], contacts: {} };
  const append = (index: number) =>
    storage.append({ entries: [{ ...point(index), payload: new Uint8Array() }] });
  await append(1);
  for (const index of [1, 20])
    await storage.writeSnapshot({ ...point(index), membership }, [encodeSnapshot(createClusterState())]);
  await storage.resetTo({ ...point(20), membership });
  await append(21);
  await storage.close();
  const { log } = await writeBundle({ dataDirectory, file: join(dir, "gap"), first: 1, last: 99 });
  expect(log).toMatchObject({ first: 21, last: 21 });
});

it("refuses to restore or import a bundle, or what is exported from one", async () => {
  const [file, slice, copy, target] = [
    join(dir, "bundle"),
    join(dir, "slice"),
    join(dir, "copy"),
    join(dir, "target"),
  ];
  await writeBundle({ dataDirectory: join(HISTORIES, "v12"), file, first: 1, last: 30 });
  await unpacked(file, async (dataDirectory) => {
    await exportSlice(dataDirectory, slice, { first: 1, last: 9, state: null });
    await exportLog(dataDirectory, copy);
  });
  for (const each of [file, slice, copy]) {
    // Earlier releases read only version 1.
    expect((await readFile(each)).readUInt32LE(8)).toBe(2);
    await expect(restoreLog(each, target, [])).rejects.toThrow("is a support bundle");
    await expect(importLog(each, target)).rejects.toThrow("is a support bundle");
  }
  expect(await readdir(target)).toEqual([]);
});
