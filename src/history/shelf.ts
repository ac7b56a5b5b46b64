// The on-disk cache of history segments. File names encode each segment's index and time range. Lost segments are
// rebuilt from the log.
import type { Disk } from "../kernel/ports.ts";
import type { Compressor } from "../log/index.ts";
import { FORMAT_VERSION } from "../state/migrations/index.ts";
import { STRETCH_BYTES_MAX, STRETCHES_BYTES_MAX } from "./limits.ts";
import type { Mark } from "./marks.ts";
import { packStretch, type Stretch, unpackStretch } from "./stretch.ts";

/** The metadata in a segment's file name. */
export interface ShelvedStretch {
  readonly first: number;
  readonly last: number;
  /** The minimum and maximum wall time of the entries. Ranges can overlap if a clock was set back. */
  readonly wallMin: number;
  readonly wallMax: number;
  readonly suffix: string;
}

/** The file format. Segments in another format are deleted and rebuilt. */
const KIND = `stretch-2-${FORMAT_VERSION}`;
const MARKS = ".marks";
const NAME = /^([0-9a-f]{14})-([0-9a-f]{14})-([0-9a-f]{12})-([0-9a-f]{12})\.([a-z0-9-]+)(\.[a-z]+)$/;

export class Shelf {
  readonly #disk: Disk;
  readonly #compressors: readonly [Compressor, ...Compressor[]];
  readonly #stretches: (ShelvedStretch & { readonly bytes: number })[] = [];
  readonly #marks = new Map<string, Promise<readonly Mark[]>>();
  /** Segments that are still being written, by file name. */
  readonly #unwritten = new Map<string, { readonly stretch: Stretch; readonly marks: readonly Mark[] }>();

  private constructor(disk: Disk, compressors: readonly [Compressor, ...Compressor[]]) {
    this.#disk = disk;
    this.#compressors = compressors;
  }

  /** @param disk a directory dedicated to this cache */
  static async open(disk: Disk, compressors: readonly [Compressor, ...Compressor[]]): Promise<Shelf> {
    const shelf = new Shelf(disk, compressors);
    for (const name of await disk.list("")) {
      const found = parseName(name.replace(MARKS, ""));
      if (found === null) {
        // Removes temporary files and segments of other formats, but no unrelated files.
        if (name.includes(".stretch")) await disk.remove(name);
      } else if (!name.endsWith(MARKS)) shelf.#stretches.push({ ...found, bytes: await sizeOf(disk, name) });
    }
    shelf.#stretches.sort((a, b) => a.first - b.first);
    // A crash during indexing can leave a gap. The segments after the gap are dropped and rebuilt.
    const whole = shelf.#stretches.findIndex(({ last }, i, all) => all[i + 1]?.first !== last + 1) + 1;
    for (const each of shelf.#stretches.slice(whole)) await shelf.remove(each);
    return shelf;
  }

  /** Returns the segments, oldest first. */
  list(): readonly ShelvedStretch[] {
    return this.#stretches;
  }

  /** The segment is readable immediately, before the write finishes, because the follower no longer has it. */
  async add(stretch: Stretch, place: Omit<ShelvedStretch, "suffix">, marks: readonly Mark[]): Promise<void> {
    const [compressor] = this.#compressors;
    const shelved = { ...place, suffix: compressor.suffix, bytes: 0 };
    const name = nameOf(shelved);
    this.#unwritten.set(name, { stretch, marks });
    this.#stretches.push(shelved);
    this.#stretches.sort((a, b) => a.first - b.first);
    try {
      const packed = await compressor.compress(packStretch(stretch));
      await write(this.#disk, `${name}${MARKS}`, textBytes(JSON.stringify(marks)));
      await write(this.#disk, name, packed);
      shelved.bytes = packed.length;
    } finally {
      this.#unwritten.delete(name);
    }
    await this.#makeRoom();
  }

  /** Returns null if the file is missing or corrupt. */
  async read(shelved: ShelvedStretch): Promise<Stretch | null> {
    const name = nameOf(shelved);
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return unwritten.stretch;
    const packed = await this.#disk.read(name);
    const compressor = this.#compressors.find(({ suffix }) => suffix === shelved.suffix);
    if (packed === undefined || compressor === undefined) return null;
    const bytes = await compressor.decompress(packed, STRETCH_BYTES_MAX).catch(() => null);
    return bytes === null ? null : unpackStretch(bytes);
  }

  /** Cached in memory, because the web UI requests all marks every second. */
  marks(shelved: ShelvedStretch): Promise<readonly Mark[]> {
    const name = nameOf(shelved);
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return Promise.resolve(unwritten.marks);
    const found = this.#marks.get(name) ?? readMarks(this.#disk, name);
    this.#marks.set(name, found);
    return found;
  }

  async remove(shelved: ShelvedStretch): Promise<void> {
    const at = this.#stretches.findIndex(({ first }) => first === shelved.first);
    if (at >= 0) this.#stretches.splice(at, 1);
    this.#marks.delete(nameOf(shelved));
    await this.#disk.remove(nameOf(shelved));
    await this.#disk.remove(`${nameOf(shelved)}${MARKS}`);
  }

  async #makeRoom(): Promise<void> {
    let bytes = this.#stretches.reduce((sum, each) => sum + each.bytes, 0);
    while (bytes > STRETCHES_BYTES_MAX) {
      const [oldest] = this.#stretches;
      if (oldest === undefined) return;
      bytes -= oldest.bytes;
      await this.remove(oldest);
    }
  }
}

async function readMarks(disk: Disk, name: string): Promise<readonly Mark[]> {
  const bytes = await disk.read(`${name}${MARKS}`);
  try {
    return bytes === undefined ? [] : (JSON.parse(textOf(bytes)) as readonly Mark[]);
  } catch {
    return [];
  }
}

function nameOf({ first, last, wallMin, wallMax, suffix }: ShelvedStretch): string {
  const [a, b] = [first, last].map((number) => number.toString(16).padStart(14, "0"));
  const [c, d] = [wallMin, wallMax].map((number) => number.toString(16).padStart(12, "0"));
  return `${a}-${b}-${c}-${d}.${KIND}${suffix}`;
}

function parseName(name: string): ShelvedStretch | null {
  const found = NAME.exec(name);
  if (found === null || found[5] !== KIND) return null;
  const [first = 0, last = 0, wallMin = 0, wallMax = 0] = found.slice(1, 5).map((text) => parseInt(text, 16));
  return { first, last, wallMin, wallMax, suffix: found[6] ?? "" };
}

/** Writes atomically but without fsync: lost files are rebuilt. */
async function write(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const draft = `${name}.draft`;
  await disk.remove(draft);
  const file = await disk.open(draft);
  try {
    await file.write(0, bytes);
  } finally {
    await file.close();
  }
  await disk.rename(draft, name);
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
function textBytes(json: string): Uint8Array {
  const ascii = json.replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return Uint8Array.from(ascii, (character) => character.charCodeAt(0));
}

function textOf(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}
