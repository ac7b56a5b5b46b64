// The archive retains compacted files, compresses them, enforces size and age limits, and is readable like the log.
// Guards: data.
import zlib from "node:zlib";
import { describe, expect, it } from "vitest";
import { asIndex } from "../../../src/kernel/ids.ts";
import { type Logger, silentLogger } from "../../../src/kernel/ports.ts";
import type { Compressor, Log, LogRecord } from "../../../src/log/index.ts";
import { LogCorruptionError, openLog, openSnapshot, readLog } from "../../../src/log/index.ts";
import { directory, entry, Machine, plain, point, smallLimits, stateAt } from "./fixture.ts";

/** Synchronous, so that virtual time does not advance during compression. */
const gzip: Compressor = {
  suffix: ".gz",
  compress: async (chunk) => new Uint8Array(zlib.gzipSync(chunk)),
  decompress: async (compressed) => new Uint8Array(zlib.gunzipSync(compressed)),
};
const compressors = [gzip];

interface Bounds {
  readonly bytesMax?: number;
  readonly ageMsMax?: number;
  readonly shortages?: () => Promise<readonly number[]>;
}

async function open(
  machine: Machine,
  { bytesMax = 1e9, ageMsMax = 1e9, ...rest }: Bounds = {},
  logger: Logger = silentLogger,
): Promise<Log> {
  const archive = { bytesMax, ageMsMax, ...rest, compressor: gzip, clock: machine.clock };
  const opening = openLog({ disk: machine.sim.mount(), directory, limits: smallLimits, archive, logger });
  return (await machine.run(opening)).log;
}

/** Records the archive's log events. */
function createRecordingLogger(): { readonly logger: Logger; readonly events: string[] } {
  const events: string[] = [];
  const record = (event: string): void => {
    if (/^log\.archive(Failed|Recovered)$/.test(event)) events.push(event);
  };
  return { events, logger: { debug: record, info: record, warn: record, error: record } };
}

function pause(machine: Machine, ms: number): Promise<void> {
  return machine.run(new Promise<void>((resolve) => void machine.clock.after(ms, resolve)));
}

/** Appends entries up to `last`, with a snapshot and a compaction after every tenth. */
async function appendAndCompact(machine: Machine, log: Log, first: number, last: number): Promise<void> {
  for (let index = first; index <= last; index++) {
    await machine.run(log.append({ entries: [entry(index, 1, 500)] }));
    if (index % 10 !== 0) continue;
    await machine.run(log.writeSnapshot(point(index), [stateAt(point(index))]));
    await machine.run(log.compact(asIndex(index + 1)));
  }
  await machine.run(log.waitForArchive());
}

async function records(machine: Machine, from = 0): Promise<LogRecord[]> {
  const found: LogRecord[] = [];
  const reading = async (): Promise<void> => {
    for await (const record of readLog({ disk: machine.sim.mount(), directory, compressors, from }))
      found.push(record);
  };
  await machine.run(reading());
  return found;
}

function indexes(found: readonly LogRecord[]): number[] {
  return found.flatMap((record) => (record.kind === "entry" ? [record.entry.index] : []));
}

function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, at) => at + 1);
}

function archived(machine: Machine): string[] {
  return machine.sim.paths().filter((path) => path.includes("/archive/"));
}

it("reading from an index skips the segments that end before it", async () => {
  const machine = new Machine();
  const log = await open(machine);
  await appendAndCompact(machine, log, 1, 87);
  await machine.run(log.close());
  for (const from of [1, 11, 40, 86, 87]) {
    const found = indexes(await records(machine, from));
    expect(found).toEqual(upTo(87).slice(-found.length));
    expect(found[0]).toBeLessThanOrEqual(from);
    expect(from - (found[0] ?? 0)).toBeLessThan(20);
  }
});

describe("the archive", () => {
  it("gives up its oldest files on a nearly full disk, but not those of the last week", async () => {
    const machine = new Machine();
    const first = await open(machine);
    await appendAndCompact(machine, first, 1, 60);
    await machine.run(first.close());
    await pause(machine, 8 * 86_400_000);
    let filesMax = Infinity;
    const log = await open(machine, {
      shortages: async () => (archived(machine).length > filesMax ? [1] : []),
    });
    await appendAndCompact(machine, log, 61, 120);
    const firstIndexWithin = async (files: number) => {
      filesMax = files;
      await pause(machine, 101_000);
      return indexes(await records(machine))[0] ?? 0;
    };
    const shortened = await firstIndexWithin(archived(machine).length - 1);
    const shortest = await firstIndexWithin(0);
    expect([shortened > 1, shortest > shortened, shortest <= 61]).toEqual([true, true, true]);
  });

  it("keeps the whole history readable and compressed", async () => {
    const machine = new Machine();
    await appendAndCompact(machine, await open(machine), 1, 60);
    const found = await records(machine);
    expect(indexes(found)).toEqual(upTo(60));
    const entries = found.flatMap((record) => (record.kind === "entry" ? [record.entry] : []));
    expect(plain(entries)).toEqual(plain(upTo(60).map((index) => entry(index, 1, 500))));
    expect(archived(machine).length).toBeGreaterThan(3);
    expect(archived(machine).filter((path) => !path.endsWith(".gz"))).toEqual([]);
  });

  it("retains snapshots from which the history can be replayed", async () => {
    const machine = new Machine();
    await appendAndCompact(machine, await open(machine), 1, 60);
    const points = (await records(machine)).flatMap((each) => (each.kind === "snapshot" ? [each] : []));
    const [oldest] = points.filter(({ isArchived }) => isArchived);
    expect(oldest?.point).toEqual(point(10));
    expect(points.at(-1)?.point).toEqual(point(60));
    const disk = machine.sim.mount();
    const reader = await machine.run(openSnapshot({ disk, directory, compressors }, point(10)));
    expect(await machine.run(reader?.read(0, 1000) as Promise<Uint8Array>)).toEqual(stateAt(point(10)));
  });

  it("deletes the oldest segments and their snapshots when over the size limit", async () => {
    const machine = new Machine();
    await appendAndCompact(machine, await open(machine, { bytesMax: 6000 }), 1, 90);
    const bytes = archived(machine).reduce((sum, path) => sum + machine.bytesOf(path).length, 0);
    expect(bytes).toBeLessThanOrEqual(6000);
    const found = await records(machine);
    const retained = indexes(found);
    expect(retained.at(0)).toBeGreaterThan(1);
    expect(retained).toEqual(upTo(90).slice((retained[0] as number) - 1));
    const first = found.find((record) => record.kind === "snapshot");
    expect(first?.kind === "snapshot" && first.point.index).toBeGreaterThanOrEqual(
      (retained[0] as number) - 1,
    );
  });

  it("deletes files that exceed the age limit", async () => {
    const machine = new Machine("age", { latencyMs: { low: 1, high: 1 } });
    const log = await open(machine, { ageMsMax: 100 });
    await appendAndCompact(machine, log, 1, 40);
    await pause(machine, 200);
    await appendAndCompact(machine, log, 41, 60);
    expect(indexes(await records(machine))[0]).toBeGreaterThan(20);
  });

  it("retains nothing with a size limit of zero", async () => {
    const machine = new Machine();
    await appendAndCompact(machine, await open(machine, { bytesMax: 0 }), 1, 60);
    expect(archived(machine)).toEqual([]);
  });

  it("resumes without a gap after a crash at any point", async () => {
    for (let steps = 1; steps < 120; steps += 3) {
      const machine = new Machine(steps, { latencyMs: { low: 1, high: 3 } });
      const log = await open(machine);
      await appendAndCompact(machine, log, 1, 39);
      await machine.run(log.append({ entries: [entry(40, 1, 500)] }));
      const compaction = log
        .writeSnapshot(point(40), [stateAt(point(40))])
        .then(() => log.compact(asIndex(41)))
        .then(() => log.waitForArchive());
      compaction.catch(() => undefined);
      for (let step = 0; step < steps; step++) await machine.clock.step();
      machine.sim.crash();
      const reopened = await open(machine);
      await machine.run(reopened.waitForArchive());
      expect(indexes(await records(machine)), `after ${steps} steps`).toEqual(upTo(40));
      expect(archived(machine).filter((path) => !path.endsWith(".gz"))).toEqual([]);
    }
  });

  it("loses history but does not affect the log if its directory rejects files", async () => {
    const machine = new Machine();
    const log = await open(machine);
    machine.sim.failNext("rename", "/archive/");
    await appendAndCompact(machine, log, 1, 60);
    expect(machine.segments().filter((path) => !path.includes("/archive/")).length).toBeLessThan(4);
    await machine.run(log.close());
    const reopened = await open(machine);
    expect(reopened.lastIndex).toBe(60);
  });

  it("loses history but does not affect the log if it fails", async () => {
    const machine = new Machine();
    const log = await open(machine);
    machine.sim.failNext("write", "/archive/");
    await appendAndCompact(machine, log, 1, 60);
    await machine.run(log.append({ entries: [entry(61)] }));
    expect(log.lastIndex).toBe(61);
    expect(archived(machine).filter((path) => path.endsWith(".tmp"))).toEqual([]);
  });

  it("retains files while compression fails, and compresses them on a retry", async () => {
    const machine = new Machine();
    const { events, logger } = createRecordingLogger();
    const log = await open(machine, {}, logger);
    await appendAndCompact(machine, log, 1, 20);
    expect(log.archiveHealth).toEqual({ kind: "working" });
    for (let i = 0; i < 1000; i++) machine.sim.failNext("write", ".gz.tmp");
    await appendAndCompact(machine, log, 21, 60);
    expect(log.archiveHealth).toMatchObject({ kind: "failing", why: expect.stringContaining("EIO") });
    expect(archived(machine).filter((path) => !path.endsWith(".gz")).length).toBeGreaterThan(2);
    machine.sim.clearFailures();
    await pause(machine, 600_000);
    await machine.run(log.waitForArchive());
    expect(log.archiveHealth).toEqual({ kind: "working" });
    expect(events).toEqual(["log.archiveFailed", "log.archiveRecovered"]);
    expect(archived(machine).filter((path) => !path.endsWith(".gz"))).toEqual([]);
    expect(indexes(await records(machine))).toEqual(upTo(60));
  });

  it("stays within its size limit while compression fails", async () => {
    const machine = new Machine();
    const log = await open(machine, { bytesMax: 20_000 });
    for (let i = 0; i < 1000; i++) machine.sim.failNext("write", ".gz.tmp");
    await appendAndCompact(machine, log, 1, 150);
    const bytes = archived(machine).reduce((sum, path) => sum + machine.bytesOf(path).length, 0);
    expect(bytes).toBeGreaterThan(5000);
    expect(bytes).toBeLessThanOrEqual(20_000);
  });

  it("exceeds its size limit by at most one file while compression and removal fail", async () => {
    const machine = new Machine();
    const log = await open(machine, { bytesMax: 20_000 });
    for (let i = 0; i < 1000; i++) machine.sim.failNext("write", ".gz.tmp");
    for (let i = 0; i < 1000; i++) machine.sim.failNext("remove", "/archive/");
    await appendAndCompact(machine, log, 1, 150);
    const bytes = archived(machine).reduce((sum, path) => sum + machine.bytesOf(path).length, 0);
    expect(bytes).toBeLessThanOrEqual(27_000);
    expect(machine.segments().filter((path) => !path.includes("/archive/")).length).toBeLessThan(4);
  });

  it("accepts no files while the disk is full", async () => {
    const machine = new Machine();
    const { events, logger } = createRecordingLogger();
    const log = await open(machine, {}, logger);
    await appendAndCompact(machine, log, 1, 20);
    for (let i = 0; i < 1000; i++) machine.sim.failNext("write", "/archive/", "ENOSPC");
    await appendAndCompact(machine, log, 21, 40);
    const retained = archived(machine).length;
    await appendAndCompact(machine, log, 41, 90);
    expect(archived(machine).length).toBe(retained);
    machine.sim.clearFailures();
    await pause(machine, 600_000);
    await machine.run(log.waitForArchive());
    await appendAndCompact(machine, log, 91, 120);
    expect(archived(machine).length).toBeGreaterThan(retained);
    expect(events).toEqual(["log.archiveFailed", "log.archiveRecovered"]);
    expect(indexes(await records(machine)).at(-1)).toBe(120);
  });

  it.each(["list", "makeDirectory"] as const)(
    "recovers after its directory failed at startup (%s)",
    async (operation) => {
      const machine = new Machine();
      await appendAndCompact(machine, await open(machine), 1, 30);
      machine.sim.failNext(operation, "/archive");
      const log = await open(machine);
      expect(log.archiveHealth?.kind).toBe("failing");
      await pause(machine, 1000);
      await appendAndCompact(machine, log, 31, 60);
      expect(log.archiveHealth).toEqual({ kind: "working" });
      expect(indexes(await records(machine))).toEqual(upTo(60));
    },
  );

  it("retries with backoff, and stops retrying when the log is closed", async () => {
    const machine = new Machine();
    const { events, logger } = createRecordingLogger();
    const log = await open(machine, {}, logger);
    for (let i = 0; i < 10_000; i++) machine.sim.failNext("write", "/archive/");
    await appendAndCompact(machine, log, 1, 20);
    await pause(machine, 3_600_000);
    await machine.run(log.waitForArchive());
    const { tries } = log.archiveHealth as { tries: number };
    expect(tries).toBeGreaterThan(10);
    expect(tries).toBeLessThan(25);
    expect(events).toEqual(["log.archiveFailed"]);
    await machine.run(log.close());
    await pause(machine, 3_600_000);
    expect(log.archiveHealth).toMatchObject({ tries });
  });

  it("can be read and replayed after a gap caused by a failure", async () => {
    const machine = new Machine();
    const log = await open(machine);
    await appendAndCompact(machine, log, 1, 60);
    for (let i = 0; i < 8; i++) machine.sim.failNext("rename", "/archive/");
    await appendAndCompact(machine, log, 61, 120);
    machine.sim.clearFailures();
    await machine.run(log.close());
    await appendAndCompact(machine, await open(machine), 121, 180);
    const found = await records(machine);
    const known = indexes(found);
    const firstAfterGap = known.find((index, at) => at > 0 && index !== (known[at - 1] as number) + 1) ?? 0;
    expect(known).toEqual([...upTo(known.indexOf(firstAfterGap)), ...upTo(180).slice(firstAfterGap - 1)]);
    const points = found.flatMap((each) => (each.kind === "snapshot" ? [each.point.index] : []));
    expect(points.some((index) => index >= firstAfterGap && index < 130)).toBe(true);
    expect(found.filter(({ kind }) => kind === "damage")).toEqual([]);
  });

  it("reports a corrupt file and continues with the next", async () => {
    const machine = new Machine();
    await appendAndCompact(machine, await open(machine), 1, 60);
    const [first] = archived(machine).filter((path) => path.includes(".log"));
    machine.sim.corrupt(first as string, 100, 1);
    const found = await records(machine);
    expect(found.some((record) => record.kind === "damage")).toBe(true);
    expect(indexes(found).at(-1)).toBe(60);
    const [snapshot] = archived(machine).filter((path) => path.includes(".snap"));
    machine.sim.corrupt(snapshot as string, 100, 1);
    const disk = machine.sim.mount();
    await expect(machine.run(openSnapshot({ disk, directory, compressors }, point(10)))).rejects.toThrow(
      LogCorruptionError,
    );
  });
});
