// In-memory volumes that are durable immediately and record the files that tasks write.
import type { Volumes } from "../../../../src/agents/ports.ts";
import type { MemoryDisk } from "./memory-disk.ts";

export class MemoryVolumes {
  /** Files by directory. */
  readonly dirs = new Map<string, string[]>();
  /** The operations performed, in order. */
  readonly operations: string[] = [];
  /** Disk usage by directory. */
  readonly bytes = new Map<string, number>();
  /** The limits that were set, in order. */
  readonly limits: number[] = [];
  /** If set, operations reject with this message. */
  failure: string | null = null;
  /** Operations wait for this promise. */
  gate: Promise<void> = Promise.resolve();
  readonly #disk: MemoryDisk;

  constructor(disk: MemoryDisk) {
    this.#disk = disk;
  }

  /** A crash can be injected before an operation, or after it but before its result is delivered. */
  mount(isAlive: () => boolean): Volumes {
    const operate = (work: () => void): Promise<void> =>
      this.failure === null
        ? this.gate.then(() => this.#disk.operate(isAlive, work))
        : Promise.reject(new Error(this.failure));
    return {
      absolute: (path) => (path.startsWith("/") ? path : `/var/lib/agent/${path}`),
      usage: async (path) => this.bytes.get(path) ?? 0,
      create: ({ path }, limitMb) =>
        operate(() => {
          if (limitMb !== undefined) this.limits.push(limitMb);
          this.operations.push(`make ${path}`);
          if (!this.dirs.has(path)) this.dirs.set(path, []);
        }),
      remove: ({ path, mounted }) =>
        operate(() => {
          this.operations.push(`remove ${path}`);
          if (mounted) this.dirs.set(path, []);
          else this.dirs.delete(path);
        }),
    };
  }

  write(path: string, file: string): void {
    const files = this.dirs.get(path);
    if (files === undefined) throw new Error(`no volume at ${path}`);
    files.push(file);
  }
}
