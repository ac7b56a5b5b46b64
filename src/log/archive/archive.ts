// Archives the files that compaction would otherwise delete. They are moved to the archive directory immediately and
// compressed in the background. The oldest are deleted when the size or age limit is exceeded, or if that ends a
// shortage of disk space. An archive error can lose history but never affects the log, and is retried (health.ts).

import { maxOf, pushAll } from "../../kernel/lists.ts";
import type { Clock, Disk, Logger, Timer } from "../../kernel/ports.ts";
import { type RemovalCause, removalCause } from "../../kernel/retention/removal.ts";
import type { Compressor } from "../compression.ts";
import { ARCHIVE_AGE_MS_MIN, ARCHIVE_CHECK_MS } from "../limits.ts";
import type { Segment } from "../recovery/replay-segments.ts";
import { snapshotName } from "../snapshots/format.ts";
import type { LogPoint } from "../types.ts";
import { compressFile, fileSize, withFile } from "./compress-file.ts";
import type { ArchivedFile } from "./files.ts";
import { ARCHIVE_DIR, archivedName, listArchive } from "./files.ts";
import { ArchiveGap } from "./gap.ts";
import { type ArchiveHealth, ArchiveHealthTracker, isNoSpaceError } from "./health.ts";

export interface ArchiveOptions {
  /** The limit on the total size on disk. */
  readonly bytesMax: number;
  /** How long a file is retained after it was archived. */
  readonly ageMsMax: number;
  /** The bytes that the disk lacks for each level of free space that the master needs. Must not reject. */
  readonly shortages?: () => Promise<readonly number[]>;
  readonly compressor: Compressor;
  readonly clock: Clock;
}

/** The size of the test file that checks whether the directory is writable again. */
const PROBE_BYTES = 4096;

interface SizedFile {
  readonly file: ArchivedFile;
  readonly bytes: number;
}

export interface ArchiveContext {
  readonly disk: Disk;
  /** The log's directory. */
  readonly directory: string;
  readonly logger: Logger;
}

export class Archive {
  readonly #context: ArchiveContext;
  readonly #options: ArchiveOptions;
  readonly #health: ArchiveHealthTracker;
  readonly #gap: ArchiveGap;
  #files: SizedFile[] = [];
  /** True once the existing files have been listed. */
  #isListed = false;
  #work: Promise<void> = Promise.resolve();
  #isStopped = false;
  #timer: Timer | undefined;

  private constructor(context: ArchiveContext, options: ArchiveOptions) {
    this.#context = context;
    this.#options = options;
    this.#gap = new ArchiveGap(context.disk, this.#dir);
    this.#health = new ArchiveHealthTracker(options.clock, context.logger, () => this.#schedulePass());
  }

  /** Resumes any work that the previous process left unfinished. */
  static async open(context: ArchiveContext, options: ArchiveOptions): Promise<Archive> {
    const archive = new Archive(context, options);
    try {
      await archive.#list();
    } catch (error) {
      archive.#health.recordFailure(error);
    }
    await archive.#gap.sync();
    archive.#schedulePass();
    if (options.shortages !== undefined) archive.#checkLater();
    return archive;
  }

  get health(): ArchiveHealth {
    const gapUntilMs = this.#gap.untilMs;
    return { ...this.#health.health, ...(gapUntilMs !== undefined && { gapUntilMs }) };
  }

  /** Moves a segment out of the log's directory. The move is durable when this resolves. */
  addSegment(segment: Segment): Promise<void> {
    return this.#archiveFile(segment.path, "segment", segment.sequence, segment.firstIndex);
  }

  /**
   * Archives the snapshot if a segment was started since the last archived snapshot, and deletes it otherwise. One
   * snapshot per segment is enough to replay from any position, and limits the space used.
   */
  async addSnapshot(point: LogPoint, segments: readonly Segment[]): Promise<void> {
    const { disk, directory } = this.#context;
    const path = `${directory}/${snapshotName(point)}`;
    const snapshots = this.#files.filter(({ file }) => file.kind === "snapshot");
    const newest = maxOf(
      snapshots.map(({ file }) => file.order),
      0,
    );
    const archived = this.#files.filter(({ file }) => file.kind === "segment").map(({ file }) => file.detail);
    const firstIndexes = [...archived, ...segments.map(({ firstIndex }) => firstIndex)];
    if (firstIndexes.some((index) => index > newest && index <= point.index))
      await this.#archiveFile(path, "snapshot", point.index, point.term);
    else await disk.remove(path);
  }

  /** Stops after the current chunk. The next start resumes the work. */
  async close(): Promise<void> {
    this.#isStopped = true;
    this.#health.stop();
    this.#timer?.cancel();
    await this.#work;
  }

  /** Resolves when compression and retention have succeeded or failed for all files archived so far. */
  settled(): Promise<void> {
    return this.#work;
  }

  get #dir(): string {
    return `${this.#context.directory}/${ARCHIVE_DIR}`;
  }

  async #archiveFile(path: string, kind: ArchivedFile["kind"], order: number, detail: number): Promise<void> {
    const { disk, directory } = this.#context;
    const sinceMs = Math.max(0, this.#options.clock.wallMs());
    const info = { kind, order, detail, sinceMs, suffix: "" };
    const file: ArchivedFile = { ...info, path: `${this.#dir}/${archivedName(info)}` };
    const bytes = await this.#move(path, file.path);
    if (bytes === undefined) await disk.remove(path);
    await disk.syncDirectory(directory);
    if (bytes !== undefined) this.#add({ file, bytes });
    else if (kind === "segment" && this.#options.bytesMax > 0) this.#gap.extend(sinceMs);
    else return;
    this.#schedulePass();
  }

  /** @returns the file's size, or undefined if it was not archived and must be deleted */
  async #move(from: string, to: string): Promise<number | undefined> {
    const { disk } = this.#context;
    if (!this.#canAccept()) return undefined;
    try {
      await disk.rename(from, to);
      await disk.syncDirectory(this.#dir);
      return await fileSize(disk, to);
    } catch (error) {
      this.#health.recordFailure(error);
      return undefined;
    }
  }

  /** A failing archive may be unable to free space, so it accepts files only while within its limits. */
  #canAccept(): boolean {
    if (!this.#isListed || this.#options.bytesMax === 0 || this.#health.isDiskFull) return false;
    return !this.#health.isFailing || this.#removalCause() === undefined;
  }

  #add(sized: SizedFile): void {
    if (!this.#files.some(({ file }) => file.path === sized.file.path)) this.#files.push(sized);
  }

  /** Other programs can fill the disk while nothing is archived. */
  #checkLater(): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.clock.after(ARCHIVE_CHECK_MS, () => {
      this.#schedulePass();
      void this.#work.then(() => this.#checkLater());
    });
  }

  #schedulePass(): void {
    this.#work = this.#work.then(() => this.#runPass());
  }

  /** Runs one pass of compression and retention. */
  async #runPass(): Promise<void> {
    if (this.#gap.untilMs !== undefined) await this.#gap.sync();
    if (this.#isStopped) return;
    try {
      const { isFailing, canAttempt } = this.#health;
      // Retention limits apply even while compression fails.
      if (isFailing) await this.#enforceRetention();
      if (!canAttempt) return;
      if (isFailing) await this.#probe();
      await this.#compressAll();
      await this.#enforceRetention();
      if (!this.#isStopped) this.#health.recordSuccess();
    } catch (error) {
      this.#health.recordFailure(error);
    }
  }

  /** Checks that the directory exists and is writable, and refreshes the file list. */
  async #probe(): Promise<void> {
    const { disk } = this.#context;
    await this.#list();
    const path = `${this.#dir}/probe.tmp`;
    try {
      await withFile(disk, path, async (file) => {
        await file.write(0, new Uint8Array(PROBE_BYTES));
        await file.sync();
      });
    } finally {
      await disk.remove(path);
    }
  }

  /** Refreshes the file list, preserving files that are archived concurrently. */
  async #list(): Promise<void> {
    const { disk, directory } = this.#context;
    const before = new Set(this.#files);
    await disk.makeDirectory(this.#dir);
    const { files, obsolete } = await listArchive(disk, directory);
    for (const path of obsolete) await disk.remove(path);
    const found: SizedFile[] = [];
    for (const file of files) found.push({ file, bytes: await fileSize(disk, file.path) });
    const added = this.#files.filter((sized) => !before.has(sized));
    this.#files = found;
    for (const sized of added) this.#add(sized);
    this.#isListed = true;
  }

  /** A file that fails to compress does not block the others, unless the disk is full. */
  async #compressAll(): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    for (const { file } of this.#files.filter((sized) => sized.file.suffix === "")) {
      if (this.#isStopped) return;
      try {
        await this.#compress(file);
      } catch (error) {
        if (isNoSpaceError(error)) throw error;
        failure = { error };
      }
      await this.#enforceRetention();
    }
    if (failure !== undefined) throw failure.error;
  }

  async #compress(file: ArchivedFile): Promise<void> {
    const { disk, logger } = this.#context;
    const at = this.#files.findIndex((sized) => sized.file === file);
    if (at === -1) return;
    const { compressor } = this.#options;
    const path = `${file.path}${compressor.suffix}`;
    const isStopped = (): boolean => this.#isStopped;
    const bytes = await compressFile({ disk, from: file.path, to: `${path}.tmp`, compressor, isStopped });
    if (bytes === undefined) return;
    await disk.rename(`${path}.tmp`, path);
    await disk.syncDirectory(this.#dir);
    await disk.remove(file.path);
    const { suffix } = compressor;
    this.#files = this.#files.map((sized) =>
      sized.file === file ? { file: { ...file, path, suffix }, bytes } : sized,
    );
    logger.debug("log.archived", { path, bytes });
  }

  async #enforceRetention(): Promise<void> {
    while (this.#files.length > 0 && this.#removalCause() !== undefined)
      await this.#drop(oldestOf(this.#files));
    if (this.#options.shortages === undefined) return;
    const files = this.#filesThatEnd(await this.#options.shortages());
    if (files.length === 0) return;
    for (const { file } of files) {
      if (file.kind === "segment") this.#gap.extend(file.sinceMs);
      this.#context.logger.warn("log.archiveShortened", { path: file.path, why: "the disk is nearly full" });
    }
    await this.#gap.sync();
    await this.#drop(files);
  }

  /** The fewest old files whose deletion ends as many of the shortages as possible. None if it would end none. */
  #filesThatEnd(shortages: readonly number[]): readonly SizedFile[] {
    const latestMs = this.#options.clock.wallMs() - ARCHIVE_AGE_MS_MIN;
    const taken: SizedFile[] = [];
    let [rest, open, count] = [this.#files, shortages.filter((bytes) => bytes > 0), 0];
    while (open.length > 0) {
      const oldest = oldestOf(rest);
      if (oldest[0] === undefined || oldest[0].file.sinceMs > latestMs) break;
      pushAll(taken, oldest);
      rest = rest.filter((each) => !oldest.includes(each));
      const left = open.filter((bytes) => bytes > bytesOf(taken));
      if (left.length < open.length) [open, count] = [left, taken.length];
    }
    return taken.slice(0, count);
  }

  async #drop(files: readonly SizedFile[]): Promise<void> {
    for (const sized of files) {
      await this.#context.disk.remove(sized.file.path);
      this.#files = this.#files.filter((each) => each !== sized);
    }
  }

  #removalCause(): RemovalCause | undefined {
    const { clock, bytesMax, ageMsMax } = this.#options;
    const bytes = bytesOf(this.#files);
    const ageMs = clock.wallMs() - (oldestOf(this.#files)[0]?.file.sinceMs ?? Number.POSITIVE_INFINITY);
    return removalCause({ ageMsMax, needsRoom: () => bytes > bytesMax }, ageMs, this.#files.length);
  }
}

/** The first segment, with the snapshots that no other segment follows. Without segments, the first snapshot. */
function oldestOf(files: readonly SizedFile[]): readonly SizedFile[] {
  const [first, next] = files.filter(({ file }) => file.kind === "segment");
  if (first === undefined) return files.slice(0, 1);
  const firstUsefulIndex = next === undefined ? 0 : next.file.detail - 1;
  return [first, ...files.filter(({ file }) => file.kind === "snapshot" && file.order < firstUsefulIndex)];
}

function bytesOf(files: readonly SizedFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}
