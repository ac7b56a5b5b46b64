// Archives the files that compaction would otherwise delete. They are moved to the archive directory immediately and
// compressed in the background. The oldest are deleted when the size or age limit is exceeded. An archive error can
// lose history but never affects the log, and is retried (health.ts).

import { maxOf } from "../kernel/lists.ts";
import type { Clock, Disk, Tracer } from "../kernel/ports.ts";
import { type ArchiveHealth, HealthOfArchive, isNoSpaceError } from "./archive-health.ts";
import { packFile, sizeOf, withFile } from "./archive-packing.ts";
import type { ArchivedFile } from "./archive-store.ts";
import { ARCHIVE_FOLDER, archivedName, listArchive } from "./archive-store.ts";
import type { Compressor } from "./packed.ts";
import type { Segment } from "./recovery.ts";
import { snapshotName } from "./snapshot-format.ts";
import type { LogPoint } from "./types.ts";

export interface ArchiveOptions {
  /** The limit on the total size on disk. */
  readonly bytesMax: number;
  /** How long a file is retained after it was archived. */
  readonly ageMsMax: number;
  readonly compressor: Compressor;
  readonly clock: Clock;
}

/** The size of the test file that checks whether the directory is writable again. */
const PROBE_BYTES = 4096;

interface Kept {
  readonly file: ArchivedFile;
  readonly bytes: number;
}

export interface ArchivePlace {
  readonly disk: Disk;
  /** The log's directory. */
  readonly directory: string;
  readonly tracer: Tracer;
}

export class Archive {
  readonly #place: ArchivePlace;
  readonly #options: ArchiveOptions;
  readonly #health: HealthOfArchive;
  #files: Kept[] = [];
  /** True once the existing files have been listed. */
  #isListed = false;
  #work: Promise<void> = Promise.resolve();
  #isStopped = false;

  private constructor(place: ArchivePlace, options: ArchiveOptions) {
    this.#place = place;
    this.#options = options;
    this.#health = new HealthOfArchive(options.clock, place.tracer, () => this.#wake());
  }

  /** Resumes any work that the previous process left unfinished. */
  static async open(place: ArchivePlace, options: ArchiveOptions): Promise<Archive> {
    const archive = new Archive(place, options);
    try {
      await archive.#list();
    } catch (error) {
      archive.#health.failed(error);
    }
    archive.#wake();
    return archive;
  }

  get health(): ArchiveHealth {
    return this.#health.health;
  }

  /** Moves a segment out of the log's directory. The move is durable when this resolves. */
  takeSegment(segment: Segment): Promise<void> {
    return this.#take(segment.path, "segment", segment.sequence, segment.firstIndex);
  }

  /**
   * Archives the snapshot if a segment was started since the last archived snapshot, and deletes it otherwise. One
   * snapshot per segment is enough to replay from any position, and limits the space used.
   */
  async takeSnapshot(point: LogPoint, segments: readonly Segment[]): Promise<void> {
    const { disk, directory } = this.#place;
    const path = `${directory}/${snapshotName(point)}`;
    const snapshots = this.#files.filter(({ file }) => file.kind === "snapshot");
    const newest = maxOf(
      snapshots.map(({ file }) => file.order),
      0,
    );
    const archived = this.#files.filter(({ file }) => file.kind === "segment").map(({ file }) => file.detail);
    const begun = [...archived, ...segments.map(({ firstIndex }) => firstIndex)];
    if (begun.some((index) => index > newest && index <= point.index))
      await this.#take(path, "snapshot", point.index, point.term);
    else await disk.remove(path);
  }

  /** Stops after the current chunk. The next start resumes the work. */
  async close(): Promise<void> {
    this.#isStopped = true;
    this.#health.stop();
    await this.#work;
  }

  /** Resolves when compression and retention have succeeded or failed for all files archived so far. */
  settled(): Promise<void> {
    return this.#work;
  }

  get #folder(): string {
    return `${this.#place.directory}/${ARCHIVE_FOLDER}`;
  }

  async #take(path: string, kind: ArchivedFile["kind"], order: number, detail: number): Promise<void> {
    const { disk, directory } = this.#place;
    const sinceMs = Math.max(0, this.#options.clock.wallMs());
    const facts = { kind, order, detail, sinceMs, suffix: "" };
    const file: ArchivedFile = { ...facts, path: `${this.#folder}/${archivedName(facts)}` };
    const bytes = await this.#move(path, file.path);
    if (bytes === undefined) await disk.remove(path);
    await disk.syncDirectory(directory);
    if (bytes === undefined) return;
    this.#add({ file, bytes });
    this.#wake();
  }

  /** @returns the file's size, or undefined if it was not archived and must be deleted */
  async #move(from: string, to: string): Promise<number | undefined> {
    const { disk } = this.#place;
    if (!this.#mayTake()) return undefined;
    try {
      await disk.rename(from, to);
      await disk.syncDirectory(this.#folder);
      return await sizeOf(disk, to);
    } catch (error) {
      this.#health.failed(error);
      return undefined;
    }
  }

  /** A failing archive may be unable to free space, so it accepts files only while within its limits. */
  #mayTake(): boolean {
    if (!this.#isListed || this.#options.bytesMax === 0 || this.#health.lacksSpace) return false;
    return !this.#health.isFailing || !this.#isTooMuch();
  }

  #add(kept: Kept): void {
    if (!this.#files.some(({ file }) => file.path === kept.file.path)) this.#files.push(kept);
  }

  #wake(): void {
    this.#work = this.#work.then(() => this.#pass());
  }

  /** Runs one pass of compression and retention. */
  async #pass(): Promise<void> {
    if (this.#isStopped) return;
    try {
      const { isFailing, mayTry } = this.#health;
      // Retention limits apply even while compression fails.
      if (isFailing) await this.#trim();
      if (!mayTry) return;
      if (isFailing) await this.#probe();
      await this.#compressAll();
      await this.#trim();
      if (!this.#isStopped) this.#health.works();
    } catch (error) {
      this.#health.failed(error);
    }
  }

  /** Checks that the directory exists and is writable, and refreshes the file list. */
  async #probe(): Promise<void> {
    const { disk } = this.#place;
    await this.#list();
    const path = `${this.#folder}/probe.tmp`;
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
    const { disk, directory } = this.#place;
    const before = new Set(this.#files);
    await disk.makeDirectory(this.#folder);
    const { files, superfluous } = await listArchive(disk, directory);
    for (const path of superfluous) await disk.remove(path);
    const found: Kept[] = [];
    for (const file of files) found.push({ file, bytes: await sizeOf(disk, file.path) });
    const taken = this.#files.filter((kept) => !before.has(kept));
    this.#files = found;
    for (const kept of taken) this.#add(kept);
    this.#isListed = true;
  }

  /** A file that fails to compress does not block the others, unless the disk is full. */
  async #compressAll(): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    for (const { file } of this.#files.filter((kept) => kept.file.suffix === "")) {
      if (this.#isStopped) return;
      try {
        await this.#compress(file);
      } catch (error) {
        if (isNoSpaceError(error)) throw error;
        failure = { error };
      }
      await this.#trim();
    }
    if (failure !== undefined) throw failure.error;
  }

  async #compress(file: ArchivedFile): Promise<void> {
    const { disk, tracer } = this.#place;
    const at = this.#files.findIndex((kept) => kept.file === file);
    if (at === -1) return;
    const { compressor } = this.#options;
    const path = `${file.path}${compressor.suffix}`;
    const isStopped = (): boolean => this.#isStopped;
    const bytes = await packFile({ disk, from: file.path, to: `${path}.tmp`, compressor, isStopped });
    if (bytes === undefined) return;
    await disk.rename(`${path}.tmp`, path);
    await disk.syncDirectory(this.#folder);
    await disk.remove(file.path);
    const { suffix } = compressor;
    this.#files = this.#files.map((kept) =>
      kept.file === file ? { file: { ...file, path, suffix }, bytes } : kept,
    );
    tracer.debug("log.archived", { path, bytes });
  }

  /** Deletes the oldest files until the limits are met, along with snapshots whose following segments are gone. */
  async #trim(): Promise<void> {
    while (this.#isTooMuch()) {
      const oldest = this.#oldest();
      if (oldest === undefined) return;
      await this.#drop(oldest);
      const next = this.#files.find(({ file }) => file.kind === "segment");
      const reach = next === undefined ? 0 : next.file.detail - 1;
      for (const each of this.#files.filter(({ file }) => file.kind === "snapshot" && file.order < reach))
        await this.#drop(each);
    }
  }

  async #drop(kept: Kept): Promise<void> {
    await this.#place.disk.remove(kept.file.path);
    this.#files = this.#files.filter((each) => each !== kept);
  }

  /** Returns the first segment, or the first snapshot if there are no segments. */
  #oldest(): Kept | undefined {
    return this.#files.find(({ file }) => file.kind === "segment") ?? this.#files[0];
  }

  #isTooMuch(): boolean {
    const bytes = this.#files.reduce((sum, kept) => sum + kept.bytes, 0);
    const sinceMs = this.#oldest()?.file.sinceMs ?? Number.POSITIVE_INFINITY;
    return bytes > this.#options.bytesMax || this.#options.clock.wallMs() - sinceMs > this.#options.ageMsMax;
  }
}
