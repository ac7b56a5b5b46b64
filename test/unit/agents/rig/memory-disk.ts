// An in-memory disk that loses unsynced data on power loss, which a test can trigger at any operation.
import type { Disk, DiskFile } from "../../../../src/kernel/ports.ts";

interface StoredFile {
  bytes: Uint8Array;
  durable: Uint8Array;
}

export class MemoryDisk {
  #names = new Map<string, StoredFile>();
  #durableNames = new Map<string, StoredFile>();
  operations = 0;
  /** Called before every operation with its number, starting at 1. */
  beforeOperation: (operation: number) => void = () => undefined;
  /** If set, every operation fails. */
  broken = false;
  /** Capacity. Writes beyond it fail with ENOSPC. */
  bytesMax = Number.POSITIVE_INFINITY;
  /** Operations wait for this promise. */
  gate: Promise<void> = Promise.resolve();

  /** Discards unsynced data, except for the fraction `keptFraction` (0 to 1) of each file's unsynced appends. */
  losePower(keptFraction: number): void {
    this.#names = new Map(this.#durableNames);
    for (const file of this.#names.values()) {
      const extra = Math.max(0, file.bytes.length - file.durable.length);
      file.bytes = file.bytes.slice(0, file.durable.length + Math.floor(extra * keptFraction));
      file.bytes.set(file.durable.subarray(0, file.bytes.length));
    }
  }

  bytesOf(path: string): Uint8Array | undefined {
    return this.#names.get(path)?.bytes;
  }

  paths(): readonly string[] {
    return [...this.#names.keys()];
  }

  /**
   * Returns the disk as one agent process sees it.
   * @param isAlive once false, the process's operations never complete
   */
  mount(isAlive: () => boolean): Disk {
    const run = <Value>(work: () => Value): Promise<Value> => this.#run(isAlive, work);
    return {
      list: (directory) => run(() => this.#namesIn(directory)),
      read: (path) => run(() => this.#names.get(path)?.bytes.slice()),
      open: (path) => run(() => this.#open(path, run)),
      rename: (from, to) => run(() => this.#rename(from, to)),
      remove: (path) => run(() => void this.#names.delete(path)),
      makeDirectory: () => run(() => undefined),
      syncDirectory: () => run(() => this.#makeNamesDurable()),
    };
  }

  /** Runs external work as two operations, so that a crash can be injected before or after it. */
  async operate<Value>(isAlive: () => boolean, work: () => Value): Promise<Value> {
    const value = await this.#run(isAlive, work);
    await this.#run(isAlive, () => undefined);
    return value;
  }

  #run<Value>(isAlive: () => boolean, work: () => Value): Promise<Value> {
    if (isAlive()) this.beforeOperation(++this.operations);
    if (!isAlive()) return new Promise(() => undefined);
    if (this.broken) return Promise.reject(new Error("EIO"));
    return this.gate.then(work);
  }

  #makeNamesDurable(): void {
    this.#durableNames = new Map(this.#names);
  }

  #namesIn(directory: string): readonly string[] {
    const prefix = `${directory}/`;
    return this.paths()
      .filter((path) => path.startsWith(prefix))
      .map((path) => path.slice(prefix.length));
  }

  #rename(from: string, to: string): void {
    const file = this.#names.get(from);
    if (file === undefined) throw new Error(`ENOENT ${from}`);
    this.#names.delete(from);
    this.#names.set(to, file);
  }

  /** Writes as much as fits. */
  #write(file: StoredFile, offset: number, bytes: Uint8Array): void {
    const used = [...this.#names.values()].reduce((sum, stored) => sum + stored.bytes.length, 0);
    const end = Math.max(file.bytes.length, file.bytes.length + this.bytesMax - used);
    write(file, offset, bytes.subarray(0, end - offset));
    if (offset + bytes.length > end) throw Object.assign(new Error("disk full"), { code: "ENOSPC" });
  }

  #open(path: string, run: <Value>(work: () => Value) => Promise<Value>): DiskFile {
    const file = this.#names.get(path) ?? { bytes: new Uint8Array(0), durable: new Uint8Array(0) };
    this.#names.set(path, file);
    return {
      size: () => run(() => file.bytes.length),
      read: (offset, length) => run(() => file.bytes.slice(offset, offset + length)),
      write: (offset, bytes) => run(() => this.#write(file, offset, bytes)),
      truncate: (size) => run(() => truncate(file, size)),
      sync: () => run(() => makeDurable(file)),
      close: () => run(() => undefined),
    };
  }
}

function write(file: StoredFile, offset: number, bytes: Uint8Array): void {
  if (offset + bytes.length > file.bytes.length) {
    const grown = new Uint8Array(offset + bytes.length);
    grown.set(file.bytes);
    file.bytes = grown;
  }
  file.bytes.set(bytes, offset);
}

function truncate(file: StoredFile, size: number): void {
  file.bytes = file.bytes.slice(0, size);
}

function makeDurable(file: StoredFile): void {
  file.durable = file.bytes.slice();
}
