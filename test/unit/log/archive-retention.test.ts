// Which archived files are deleted, and what the archive does with a new file when its disk fails.
import { describe, expect, test, vi } from "vitest";
import { Archive, type ArchiveOptions } from "../../../src/log/archive/archive.ts";
import { archivedName } from "../../../src/log/archive/files.ts";
import { ARCHIVE_AGE_MS_MIN, ARCHIVE_CHECK_MS, ARCHIVE_RETRY_MS_MIN } from "../../../src/log/limits.ts";
import { snapshotName } from "../../../src/log/snapshots/format.ts";
import { VirtualClock } from "../agents/rig/virtual-clock.ts";

const BYTES = 100;
const NO_SPACE = Object.assign(new Error("no space"), { code: "ENOSPC" });

/** Files have only a size. Each operation is listed, and fails if it matches `fault.pattern`. */
function sizesDisk() {
  const [sizes, operations] = [new Map<string, number>(), [] as string[]];
  const fault = { pattern: /^$/, error: new Error("broken") };
  const run = async <Value>(operation: string, action: () => Value): Promise<Value> => {
    operations.push(operation);
    if (fault.pattern.test(operation)) throw fault.error;
    return action();
  };
  const fileAt = (path: string) => ({
    size: async () => sizes.get(path) ?? 0,
    read: async (offset: number, length: number) =>
      new Uint8Array(Math.min(length, (sizes.get(path) ?? 0) - offset)),
    write: (offset: number, bytes: Uint8Array) =>
      run(`write ${path}`, () => sizes.set(path, offset + bytes.length)),
    sync: () => run(`sync ${path}`, () => sizes.set(path, sizes.get(path) ?? 0)),
    close: async () => {},
    truncate: async () => {},
  });
  const disk = {
    list: (path: string) =>
      run("list", () =>
        [...sizes.keys()].flatMap((each) => (each.startsWith(`${path}/`) ? each.slice(path.length + 1) : [])),
      ),
    open: async (path: string) => fileAt(path),
    rename: (from: string, to: string) =>
      run(`rename ${from}`, () => sizes.set(to, sizes.get(from) ?? 0).delete(from)),
    remove: (path: string) => run(`remove ${path}`, () => sizes.delete(path)),
    makeDirectory: (path: string) => run(`create ${path}`, () => {}),
    syncDirectory: (path: string) => run(`sync ${path}`, () => {}),
  };
  return { disk, sizes, operations, fault };
}

/** @param existing such as `s1` for the segment that starts at 1, or `p9` for the snapshot at 9, with its age */
async function open(
  existing: Record<string, number>,
  options: Partial<ArchiveOptions> = {},
  prepare = (_: ReturnType<typeof sizesDisk>): unknown => 0,
) {
  const [rig, clock, logger] = [
    sizesDisk(),
    new VirtualClock(),
    { debug: vi.fn(), info: vi.fn(), warn: vi.fn() },
  ];
  for (const [name, ageMs] of Object.entries(existing)) {
    const [kind, index] = [name.startsWith("s") ? "segment" : "snapshot", Number(name.slice(1))] as const;
    rig.sizes.set(
      `log/archive/${archivedName({ kind, order: index, detail: index, sinceMs: clock.wallMs() - ageMs, suffix: ".gz" })}`,
      BYTES,
    );
  }
  prepare(rig);
  const compressor = {
    suffix: ".gz",
    compress: async () => new Uint8Array(1),
    decompress: async () => new Uint8Array(),
  };
  const archive = await Archive.open({ disk: rig.disk, directory: "log", logger } as never, {
    bytesMax: 1e9,
    ageMsMax: 1e12,
    compressor,
    clock,
    ...options,
  });
  await archive.settled();
  /** A file that is not compressed has a star. */
  const files = () =>
    [...rig.sizes.keys()]
      .filter((path) => !path.endsWith(".gap"))
      .map((path) => /archive\/(\w+)-.*\.(log|snap)(\.gz)?$/.exec(path))
      .map((match) =>
        match === null
          ? "?"
          : `${match[2] === "log" ? "s" : "p"}${Number.parseInt(match[1] ?? "", 16)}${match[3] ? "" : "*"}`,
      )
      .sort()
      .join(" ");
  async function add(firstIndex: number, settles = true): Promise<string> {
    rig.sizes.set("log/segment", BYTES);
    await archive.addSegment({ path: "log/segment", sequence: firstIndex, firstIndex, maxIndex: 0 });
    if (settles) await archive.settled();
    return files();
  }
  return { ...rig, clock, logger, archive, files, add };
}

const WEEK = ARCHIVE_AGE_MS_MIN;
const SHORT_OF_ROOM = { shortages: async () => [1] };

test.each<[Record<string, number>, Partial<ArchiveOptions>, string]>([
  [{ s1: 0, s2: 0 }, { bytesMax: 2 * BYTES }, "s1 s2"],
  [{ s1: 0, s2: 0 }, { bytesMax: 2 * BYTES - 1 }, "s2"],
  [{ s1: 6, s2: 5, s3: 4 }, { ageMsMax: 5 }, "s3"],
  [{ p1: 9, s2: 4 }, { ageMsMax: 5 }, "p1 s2"],
  [{ p1: 5, p2: 4 }, { ageMsMax: 5 }, "p2"],
  [{ s1: 5, p3: 0, p4: 0, s5: 0 }, { ageMsMax: 5 }, "p4 s5"],
  [{ s1: 5, p3: 0 }, { ageMsMax: 5 }, "p3"],
  [{ s1: WEEK, s2: WEEK - 1 }, { shortages: async () => [0] }, "s1 s2"],
  [{ s1: WEEK, s2: WEEK - 1 }, { shortages: async () => [BYTES + 1] }, "s1 s2"],
  [{ s1: WEEK, s2: WEEK - 1 }, SHORT_OF_ROOM, "s2"],
])("of %j, the limits %j leave %s", async (existing, options, expected) => {
  const { files, logger } = await open(existing, options);
  const warning = [
    "log.archiveShortened",
    { path: expect.stringContaining("archive/0000000000000001-"), why: "the disk is nearly full" },
  ];
  expect([files(), logger.warn.mock.calls]).toEqual([expected, options === SHORT_OF_ROOM ? [warning] : []]);
});

test.each([
  [[BYTES], "p5 s5 s9"],
  [[2 * BYTES + 1], "s9"],
  [[BYTES, 4 * BYTES], "s9"],
  [[BYTES, 4 * BYTES + 1], "p5 s5 s9"],
  [[-1, 4 * BYTES + 1], "p2 p5 s1 s5 s9"],
])("the shortages %j leave %s", async (shortages, expected) => {
  const { files } = await open(
    { s1: WEEK, p2: WEEK, s5: WEEK, p5: WEEK, s9: 0 },
    { shortages: async () => shortages },
  );
  expect(files()).toBe(expected);
});

test("a gap is reported even if it cannot be saved at first, and outlasts a restart until its file is removed", async () => {
  const first = await open({ s1: WEEK }, SHORT_OF_ROOM, ({ fault }) =>
    Object.assign(fault, { pattern: /gap/ }),
  );
  const health = { kind: "working", gapUntilMs: first.clock.wallMs() - WEEK };
  expect([first.sizes.size, first.archive.health]).toEqual([0, health]);
  first.fault.pattern = /^$/;
  await first.clock.advance(ARCHIVE_CHECK_MS);
  const second = await open({}, SHORT_OF_ROOM, ({ sizes }) => sizes.set([...first.sizes.keys()].join(), 0));
  await second.clock.advance(ARCHIVE_CHECK_MS);
  expect(second.archive.health).toEqual(health);
  second.sizes.clear();
  await second.clock.advance(ARCHIVE_CHECK_MS);
  expect(second.archive.health).toEqual({ kind: "working" });
});

test("the room on the disk is checked periodically, until the archive is closed", async () => {
  const { clock, files, archive } = await open(
    { s1: WEEK - 1, s2: WEEK - ARCHIVE_CHECK_MS - 1, s3: WEEK - 2 * ARCHIVE_CHECK_MS - 1 },
    SHORT_OF_ROOM,
  );
  const after = (ms: number) => clock.advance(ms).then(files);
  expect([await after(ARCHIVE_CHECK_MS - 1), await after(1), await after(ARCHIVE_CHECK_MS)]).toEqual([
    "s1 s2 s3",
    "s2 s3",
    "s3",
  ]);
  await archive.close();
  expect(await after(WEEK)).toBe("s3");
});

test("a periodic check that finds enough room does not touch the archive", async () => {
  const { clock, operations } = await open({ s1: WEEK }, { shortages: async () => [0] });
  operations.length = 0;
  await clock.advance(ARCHIVE_CHECK_MS);
  expect(operations).toEqual([]);
});

test("a segment is moved durably, then compressed, and counts with its new size", async () => {
  const { add, operations, logger } = await open({ s1: 0 }, { bytesMax: 2 * BYTES }, ({ sizes }) =>
    sizes.set("log/archive/old.tmp", 1),
  );
  expect(operations.splice(0)).toEqual(["create log/archive", "list", "remove log/archive/old.tmp", "list"]);
  expect(await add(2)).toBe("s1 s2");
  const steps = operations
    .map((each) => each.replace(/\/0.*\.log/, "/X"))
    .filter((each) => !each.startsWith("write"));
  expect(steps.join(", ")).toBe(
    "rename log/segment, sync log/archive, sync log, " +
      "sync log/archive/X.gz.tmp, rename log/archive/X.gz.tmp, sync log/archive, remove log/archive/X",
  );
  expect(logger.debug).toHaveBeenCalledWith("log.archived", {
    path: expect.stringMatching(/\.log\.gz$/),
    bytes: expect.any(Number),
  });
  expect(await add(3)).toBe("s1 s2 s3");
});

test.each<[Record<string, number>, number[], boolean]>([
  [{}, [9], true],
  [{}, [10], false],
  [{ s5: 0 }, [], true],
  [{ s5: 0, p5: 0 }, [4, 10], false],
  [{ s5: 0, p4: 0, p2: 0 }, [], true],
  [{ s1: 0, p1: 0, p5: 0 }, [], false],
])(
  "beside %j and the live segments %j, the snapshot at 9 is archived: %s",
  async (existing, starts, isArchived) => {
    const { archive, sizes, files } = await open(existing);
    const point = { index: 9, term: 1 } as never;
    sizes.set(`log/${snapshotName(point)}`, BYTES);
    await archive.addSnapshot(point, starts.map((firstIndex) => ({ firstIndex })) as never);
    await archive.settled();
    expect(files().split(" ").filter(Boolean)).toEqual(
      [...Object.keys(existing), ...(isArchived ? ["p9"] : [])].sort(),
    );
  },
);

describe("a failing archive", () => {
  test("deletes a new file if it is turned off, cannot list its files, or cannot move the file", async () => {
    const [off, unlisted, immovable] = [
      await open({}, { bytesMax: 0 }),
      await open({}, {}, ({ fault }) => Object.assign(fault, { pattern: /list/ })),
      await open({}),
    ];
    immovable.fault.pattern = /rename/;
    for (const { add, operations } of [off, unlisted, immovable])
      expect([await add(1), operations.join()]).toEqual([
        "",
        expect.stringContaining("remove log/segment,sync log"),
      ]);
    expect([off, unlisted, immovable].map(({ archive }) => "gapUntilMs" in archive.health)).toEqual([
      false,
      true,
      true,
    ]);
    expect([off, unlisted, immovable].map(({ archive }) => archive.health.kind)).toEqual([
      "working",
      "failing",
      "failing",
    ]);
  });

  test("keeps files uncompressed within its limits, and recovers at a retry", async () => {
    const { add, fault, clock, files, archive, operations } = await open({}, { bytesMax: 2 * BYTES });
    fault.pattern = /write/;
    expect([await add(1), await add(2), await add(3)]).toEqual(["s1*", "s1* s2*", "s2* s3*"]);
    await clock.advance(ARCHIVE_RETRY_MS_MIN);
    expect([files(), archive.health]).toMatchObject(["s2* s3*", { kind: "failing", tries: 2 }]);
    fault.pattern = /write.*0002-/;
    await clock.advance(2 * ARCHIVE_RETRY_MS_MIN);
    expect([files(), archive.health.kind]).toEqual(["s2* s3", "failing"]);
    fault.pattern = /^$/;
    operations.length = 0;
    await clock.advance(4 * ARCHIVE_RETRY_MS_MIN);
    expect([files(), archive.health.kind]).toEqual(["s2 s3", "working"]);
    expect(operations.slice(1, 5)).toEqual([
      "list",
      ...["write", "sync", "remove"].map((each) => `${each} log/archive/probe.tmp`),
    ]);
  });

  test("accepts no file while it cannot return to its limits, or the disk is full", async () => {
    const over = await open({ s1: 0 }, { bytesMax: 1 }, ({ fault }) =>
      Object.assign(fault, { pattern: /remove log\/archive/ }),
    );
    const full = await open({ s1: WEEK });
    Object.assign(full.fault, { pattern: /write/, error: NO_SPACE });
    expect([await over.add(2), await full.add(2), await full.add(3)]).toEqual(["s1", "s1 s2*", "s1 s2*"]);
  });

  test("does nothing more after it is closed", async () => {
    const { add, fault, clock, archive, operations } = await open({});
    fault.pattern = /write/;
    await add(1);
    await archive.close();
    fault.pattern = /^$/;
    expect(await add(2)).toBe("s1* s2*");
    operations.length = 0;
    await clock.advance(WEEK);
    expect([operations, archive.health.kind]).toEqual([[], "failing"]);
  });
});
