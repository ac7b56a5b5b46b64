// One file of the simulated disk: its cached contents, its durable contents, and the unsynced writes.

import type { Random } from "../../kernel/ports.ts";
import { chance } from "../../kernel/random.ts";

/** The unit in which unsynced writes survive or are lost. */
export const SIM_SECTOR_BYTES = 512;

type Change =
  | { readonly kind: "write"; readonly id: number; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly id: number; readonly size: number };

/** All-zero pages use no memory, because the log preallocates its files. */
const PAGE_BYTES = 16 * SIM_SECTOR_BYTES;
/** A shared zero buffer, because thousands of agents preallocate their checkpoints at the same time. */
const ZEROS = new Uint8Array(64 * PAGE_BYTES);

/** A sparse, growable byte array with copy-on-write pages. */
class Content {
  #pages: (Uint8Array | undefined)[] = [];
  /** The numbers of the pages that no copy shares. */
  readonly #exclusive = new Set<number>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  read(offset: number, length: number): Uint8Array {
    const end = Math.min(offset + length, this.#size);
    const bytes = new Uint8Array(Math.max(0, end - offset));
    for (let at = offset; at < end;) {
      const within = at % PAGE_BYTES;
      const count = Math.min(PAGE_BYTES - within, end - at);
      const page = this.#pages[(at - within) / PAGE_BYTES];
      if (page !== undefined) bytes.set(page.subarray(within, within + count), at - offset);
      at += count;
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    for (let at = offset; at < end;) {
      const within = at % PAGE_BYTES;
      const count = Math.min(PAGE_BYTES - within, end - at);
      const number = (at - within) / PAGE_BYTES;
      const part = count === bytes.length ? bytes : bytes.subarray(at - offset, at - offset + count);
      if (this.#pages[number] !== undefined || !isZero(part)) this.#writable(number).set(part, within);
      at += count;
    }
    this.#size = Math.max(this.#size, end);
  }

  truncate(size: number): void {
    const within = size % PAGE_BYTES;
    const last = (size - within) / PAGE_BYTES;
    if (size < this.#size) {
      this.#pages.length = Math.min(this.#pages.length, within === 0 ? last : last + 1);
      if (this.#pages[last] !== undefined) this.#writable(last).fill(0, within);
    }
    this.#size = size;
  }

  flip(offset: number, mask: number): void {
    if (offset >= this.#size) return;
    const within = offset % PAGE_BYTES;
    const page = this.#writable((offset - within) / PAGE_BYTES);
    page[within] = (page[within] as number) ^ mask;
  }

  copy(): Content {
    const copy = new Content();
    this.#exclusive.clear();
    copy.#pages = this.#pages.slice();
    copy.#size = this.#size;
    return copy;
  }

  apply(change: Change): void {
    if (change.kind === "write") this.write(change.offset, change.bytes);
    else this.truncate(change.size);
  }

  #writable(number: number): Uint8Array {
    const known = this.#pages[number];
    if (known !== undefined && this.#exclusive.has(number)) return known;
    const page = known?.slice() ?? new Uint8Array(PAGE_BYTES);
    this.#exclusive.add(number);
    while (this.#pages.length < number) this.#pages.push(undefined);
    this.#pages[number] = page;
    return page;
  }
}

function isZero(bytes: Uint8Array): boolean {
  if (bytes[0] !== 0 || bytes.length > ZEROS.length) return false;
  return Buffer.compare(bytes, ZEROS.subarray(0, bytes.length)) === 0;
}

/** Uses Node's buffer pool, because an ArrayBuffer for each small write costs more than the write. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return isZero(bytes) ? ZEROS.subarray(0, bytes.length) : Buffer.from(bytes);
}

/** An inode. It exists while it is open or linked. */
export class SimFile {
  #durable = new Content();
  #cached = new Content();
  #unsynced: Change[] = [];
  #changes = 0;

  get size(): number {
    return this.#cached.size;
  }

  read(offset: number, length: number): Uint8Array {
    return this.#cached.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array): void {
    this.#change({ kind: "write", id: ++this.#changes, offset, bytes: copyOf(bytes) });
  }

  truncate(size: number): void {
    this.#change({ kind: "truncate", id: ++this.#changes, size });
  }

  /** Returns an independent file whose durable contents are this file's cached contents. */
  clone(): SimFile {
    const clone = new SimFile();
    clone.#durable = this.#cached.copy();
    clone.#cached = this.#cached.copy();
    return clone;
  }

  /** Returns a marker for the changes so far, which a sync that starts now will make durable. */
  mark(): number {
    return this.#changes;
  }

  synced(mark: number): void {
    for (const change of this.#unsynced) if (change.id <= mark) this.#durable.apply(change);
    this.#unsynced = this.#changes === mark ? [] : this.#unsynced.filter((change) => change.id > mark);
  }

  /** A failed sync marks the pages clean although they never reached the disk, so the next sync does not retry them. */
  syncFailed(mark: number): void {
    this.#unsynced = this.#unsynced.filter((change) => change.id > mark);
  }

  /** Power loss: each unsynced change survives, is lost or, if it is a write, is torn. */
  crash(random: Random): void {
    for (const change of this.#unsynced) this.#settle(change, random);
    this.#unsynced = [];
    this.#cached = this.#durable.copy();
  }

  /** Bit rot: changes both the durable and the cached contents. */
  flip(offset: number, mask: number): void {
    this.#durable.flip(offset, mask);
    this.#cached.flip(offset, mask);
  }

  #change(change: Change): void {
    this.#cached.apply(change);
    this.#unsynced.push(change);
  }

  #settle(change: Change, random: Random): void {
    if (chance(random, 1 / 3)) return;
    if (change.kind === "truncate" || chance(random, 1 / 2)) {
      this.#durable.apply(change);
      return;
    }
    for (const sector of sectors(change.offset, change.bytes))
      if (chance(random, 1 / 2)) this.#durable.write(sector.offset, sector.bytes);
  }
}

/** Splits a write at sector boundaries. */
function sectors(offset: number, bytes: Uint8Array): { offset: number; bytes: Uint8Array }[] {
  const parts: { offset: number; bytes: Uint8Array }[] = [];
  for (let at = 0; at < bytes.length;) {
    const length = SIM_SECTOR_BYTES - ((offset + at) % SIM_SECTOR_BYTES);
    parts.push({ offset: offset + at, bytes: bytes.subarray(at, at + length) });
    at += length;
  }
  return parts;
}
