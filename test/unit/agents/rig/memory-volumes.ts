// In-memory volumes that are durable immediately and record the files that tasks write.
import type { Volumes } from "../../../../src/agents/ports.ts";
import type { MemoryDisk } from "./memory-disk.ts";

export class MemoryVolumes {
  /** Files by directory. */
  readonly folders = new Map<string, string[]>();
  /** The operations performed, in order. */
  readonly done: string[] = [];
  /** If set, operations reject with this message. */
  fault: string | null = null;
  /** Operations wait for this promise. */
  isFree: Promise<void> = Promise.resolve();
  readonly #disk: MemoryDisk;

  constructor(disk: MemoryDisk) {
    this.#disk = disk;
  }

  /** A crash can be injected before an operation, or after it but before its result is delivered. */
  mount(isAlive: () => boolean): Volumes {
    const operate = (work: () => void): Promise<void> =>
      this.fault === null
        ? this.isFree.then(() => this.#disk.operate(isAlive, work))
        : Promise.reject(new Error(this.fault));
    return {
      absolute: (path) => (path.startsWith("/") ? path : `/var/lib/agent/${path}`),
      make: ({ path }) =>
        operate(() => {
          this.done.push(`make ${path}`);
          if (!this.folders.has(path)) this.folders.set(path, []);
        }),
      remove: ({ path, mounted }) =>
        operate(() => {
          this.done.push(`remove ${path}`);
          if (mounted) this.folders.set(path, []);
          else this.folders.delete(path);
        }),
    };
  }

  write(path: string, file: string): void {
    const files = this.folders.get(path);
    if (files === undefined) throw new Error(`no volume at ${path}`);
    files.push(file);
  }
}
