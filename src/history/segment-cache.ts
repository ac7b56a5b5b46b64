// The on-disk cache of history segments. File names encode each segment's index and time range. Lost segments are
// rebuilt from the log.
import type { Disk } from "../kernel/ports.ts";
import type { Compressor } from "../log/index.ts";
import { FORMAT_VERSION } from "../state/format.ts";
import { CACHE_BYTES_MAX, SEGMENT_BYTES_MAX } from "./limits.ts";
import { decodeSegment, encodeSegment, type Segment } from "./segment.ts";
import type { Mark } from "./timeline/model.ts";

/** The metadata in a segment's file name. */
export interface CachedSegment {
  readonly first: number;
  readonly last: number;
  /** The minimum and maximum wall time of the entries. Ranges can overlap if a clock was set back. */
  readonly wallMin: number;
  readonly wallMax: number;
  readonly suffix: string;
}

/** The file format. Segments in another format are deleted and rebuilt. */
const FORMAT = `stretch-4-${FORMAT_VERSION}`;
const MARKS_SUFFIX = ".marks";
const FILE_NAME = /^([0-9a-f]{14})-([0-9a-f]{14})-([0-9a-f]{12})-([0-9a-f]{12})\.([a-z0-9-]+)(\.[a-z]+)$/;

export class SegmentCache {
  readonly #disk: Disk;
  readonly #compressors: readonly [Compressor, ...Compressor[]];
  readonly #segments: (CachedSegment & { readonly bytes: number })[] = [];
  readonly #marks = new Map<string, Promise<readonly Mark[]>>();
  /** Segments that are still being written, by file name. */
  readonly #unwritten = new Map<string, { readonly segment: Segment; readonly marks: readonly Mark[] }>();
  /** The segment that was read last, because consecutive queries tend to be close in time. */
  #lastRead: { readonly name: string; readonly segment: Segment } | null = null;

  private constructor(disk: Disk, compressors: readonly [Compressor, ...Compressor[]]) {
    this.#disk = disk;
    this.#compressors = compressors;
  }

  /** @param disk a directory dedicated to this cache */
  static async open(disk: Disk, compressors: readonly [Compressor, ...Compressor[]]): Promise<SegmentCache> {
    const cache = new SegmentCache(disk, compressors);
    for (const name of await disk.list("")) {
      const found = parseFileName(name.replace(MARKS_SUFFIX, ""));
      if (found === null) {
        // Removes temporary files and segments of other formats, but no unrelated files.
        if (name.includes(".stretch")) await disk.remove(name);
      } else if (!name.endsWith(MARKS_SUFFIX))
        cache.#segments.push({ ...found, bytes: await sizeOf(disk, name) });
    }
    cache.#segments.sort((a, b) => a.first - b.first);
    // A crash during indexing can leave a gap. The segments after the gap are dropped and rebuilt.
    const contiguous = cache.#segments.findIndex(({ last }, i, all) => all[i + 1]?.first !== last + 1) + 1;
    for (const segment of cache.#segments.slice(contiguous)) await cache.remove(segment);
    return cache;
  }

  /** Returns the segments, oldest first. */
  list(): readonly CachedSegment[] {
    return this.#segments;
  }

  /** The segment is readable immediately, before the write finishes, because the follower no longer has it. */
  async add(segment: Segment, range: Omit<CachedSegment, "suffix">, marks: readonly Mark[]): Promise<void> {
    const [compressor] = this.#compressors;
    const cached = { ...range, suffix: compressor.suffix, bytes: 0 };
    const name = fileName(cached);
    this.#unwritten.set(name, { segment, marks });
    this.#segments.push(cached);
    this.#segments.sort((a, b) => a.first - b.first);
    try {
      const packed = await compressor.compress(encodeSegment(segment));
      await writeAtomically(this.#disk, `${name}${MARKS_SUFFIX}`, encodeAscii(JSON.stringify(marks)));
      await writeAtomically(this.#disk, name, packed);
      cached.bytes = packed.length;
    } finally {
      this.#unwritten.delete(name);
    }
    await this.#evict();
  }

  /** Returns null if the file is missing or corrupt. */
  async read(cached: CachedSegment): Promise<Segment | null> {
    const name = fileName(cached);
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return unwritten.segment;
    if (this.#lastRead?.name === name) return this.#lastRead.segment;
    const packed = await this.#disk.read(name);
    const compressor = this.#compressors.find(({ suffix }) => suffix === cached.suffix);
    if (packed === undefined || compressor === undefined) return null;
    const bytes = await compressor.decompress(packed, SEGMENT_BYTES_MAX).catch(() => null);
    const segment = bytes === null ? null : decodeSegment(bytes);
    this.#lastRead = segment === null ? null : { name, segment };
    return segment;
  }

  /** Cached in memory, because the web UI requests all marks every second. */
  marks(cached: CachedSegment): Promise<readonly Mark[]> {
    const name = fileName(cached);
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return Promise.resolve(unwritten.marks);
    const found = this.#marks.get(name) ?? readMarks(this.#disk, name);
    this.#marks.set(name, found);
    return found;
  }

  async remove(cached: CachedSegment): Promise<void> {
    const at = this.#segments.findIndex(({ first }) => first === cached.first);
    if (at >= 0) this.#segments.splice(at, 1);
    this.#marks.delete(fileName(cached));
    if (this.#lastRead?.name === fileName(cached)) this.#lastRead = null;
    await this.#disk.remove(fileName(cached));
    await this.#disk.remove(`${fileName(cached)}${MARKS_SUFFIX}`);
  }

  async #evict(): Promise<void> {
    let bytes = this.#segments.reduce((sum, segment) => sum + segment.bytes, 0);
    while (bytes > CACHE_BYTES_MAX) {
      const [oldest] = this.#segments;
      if (oldest === undefined) return;
      bytes -= oldest.bytes;
      await this.remove(oldest);
    }
  }
}

/** @param names of the files in the cache's directory */
export function oldestSegment(names: readonly string[]): CachedSegment | null {
  return names.flatMap((name) => parseFileName(name) ?? []).sort((a, b) => a.first - b.first)[0] ?? null;
}

async function readMarks(disk: Disk, name: string): Promise<readonly Mark[]> {
  const bytes = await disk.read(`${name}${MARKS_SUFFIX}`);
  try {
    return bytes === undefined ? [] : (JSON.parse(decodeAscii(bytes)) as readonly Mark[]);
  } catch {
    return [];
  }
}

function fileName({ first, last, wallMin, wallMax, suffix }: CachedSegment): string {
  const [a, b] = [first, last].map((number) => number.toString(16).padStart(14, "0"));
  const [c, d] = [wallMin, wallMax].map((number) => number.toString(16).padStart(12, "0"));
  return `${a}-${b}-${c}-${d}.${FORMAT}${suffix}`;
}

function parseFileName(name: string): CachedSegment | null {
  const found = FILE_NAME.exec(name);
  if (found === null || found[5] !== FORMAT) return null;
  const [first = 0, last = 0, wallMin = 0, wallMax = 0] = found.slice(1, 5).map((text) => parseInt(text, 16));
  return { first, last, wallMin, wallMax, suffix: found[6] ?? "" };
}

/** Writes atomically but without fsync: lost files are rebuilt. */
async function writeAtomically(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const tempName = `${name}.draft`;
  await disk.remove(tempName);
  const file = await disk.open(tempName);
  try {
    await file.write(0, bytes);
  } finally {
    await file.close();
  }
  await disk.rename(tempName, name);
}

async function sizeOf(disk: Disk, name: string): Promise<number> {
  const file = await disk.open(name);
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}

/** Escapes all non-ASCII characters in the JSON, so that each character is one byte. */
function encodeAscii(json: string): Uint8Array {
  const ascii = json.replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return Uint8Array.from(ascii, (character) => character.charCodeAt(0));
}

function decodeAscii(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}
