// A simulated implementation of the disk in src/host. The seed determines latencies, errors and the effect of a power
// loss. The disk outlives processes; each new process mounts it again.
import type { Clock, Disk, DiskFile, Random } from "../../kernel/ports.ts";
import { below, between, chance, pick } from "../../kernel/random.ts";
import type { DiskOperation, Run, Step } from "./sim-disk-file.ts";
import { openSimFile } from "./sim-disk-file.ts";
import { SIM_SECTOR_BYTES, SimFile } from "./sim-file.ts";

export interface Range {
  readonly low: number;
  readonly high: number;
}

export interface DiskFaults {
  /** Latency of every operation except syncs, in whole milliseconds. */
  readonly latencyMs: Range;
  readonly syncLatencyMs: Range;
  /** Per operation, from 0 to 1, like the next two. */
  readonly readErrorProbability: number;
  readonly writeErrorProbability: number;
  readonly syncErrorProbability: number;
  /** A write that exceeds the capacity fails with ENOSPC after a partial write. */
  readonly capacityBytes: number;
}

export interface SimDiskOptions {
  readonly random: Random;
  readonly clock: Clock;
  readonly faults?: Partial<DiskFaults>;
}

const noFaults: DiskFaults = {
  latencyMs: { low: 0, high: 0 },
  syncLatencyMs: { low: 0, high: 0 },
  readErrorProbability: 0,
  writeErrorProbability: 0,
  syncErrorProbability: 0,
  capacityBytes: Number.POSITIVE_INFINITY,
};

/** An action, typically a crash, that is triggered in the middle of a process's disk I/O. */
export interface Interruption {
  /** Number of operations to let pass first. */
  operations: number;
  /** Before the operation takes effect, between its effect and its completion, or after its completion. */
  readonly phase: "before" | "within" | "after";
  /** For "after": the number of microtasks for which the process keeps running. */
  readonly microtasks: number;
  readonly action: () => void;
}

/** The files of a disk at one moment, by path. */
export type DiskImage = ReadonlyMap<string, SimFile>;

/** Why operations do not complete: the disk hangs, or the process is paused. */
type StallCause = "hang" | "pause";

/** A directory change that is not durable yet. */
interface NameChange {
  readonly id: number;
  readonly directory: string;
  apply(names: Map<string, SimFile>): void;
}

export class SimDisk {
  /** For tests: syncs succeed but make nothing durable. */
  ignoresSyncs = false;
  readonly #random: Random;
  readonly #clock: Clock;
  #faults: DiskFaults;
  #names = new Map<string, SimFile>();
  #durableNames = new Map<string, SimFile>();
  #directories = new Set<string>([""]);
  #nameChanges: NameChange[] = [];
  #changes = 0;
  #incarnation = 0;
  #planned: { readonly operation: DiskOperation; readonly path: string; readonly code: string }[] = [];
  readonly #stalledBy = new Set<StallCause>();
  #stalled: (() => void)[] = [];
  #interruption: Interruption | null = null;
  /** The interruption whose operation has started. */
  #activeInterruption: Interruption | null = null;

  constructor(options: SimDiskOptions) {
    this.#random = options.random;
    this.#clock = options.clock;
    this.#faults = { ...noFaults, ...options.faults };
  }

  /** Returns the disk for a newly started process. Its operations never resolve after a later crash or kill. */
  mount(): Disk {
    const incarnation = this.#incarnation;
    const run = <Value>(step: Step<Value>): Promise<Value> => this.#run(incarnation, step);
    return {
      list: (directory) =>
        run({ operation: "list", path: directory, complete: () => this.#list(normalize(directory)) }),
      read: (path) => run({ operation: "read", path, complete: () => this.bytesOf(path) }),
      open: (path) => this.#open(run, normalize(path)),
      rename: (from, to) =>
        run({
          operation: "rename",
          path: to,
          errorCode: () => (this.#names.has(normalize(from)) ? undefined : "ENOENT"),
          start: () => this.#rename(normalize(from), normalize(to)),
          complete: () => undefined,
        }),
      remove: (path) =>
        run({
          operation: "remove",
          path,
          start: () => this.#remove(normalize(path)),
          complete: () => undefined,
        }),
      makeDirectory: (directory) =>
        run({
          operation: "makeDirectory",
          path: directory,
          complete: () => this.#makeDirectory(normalize(directory)),
        }),
      syncDirectory: (directory) => this.#syncDirectory(run, normalize(directory)),
    };
  }

  /** Power loss: the process dies, and the seed determines which unsynced changes survive. */
  crash(): void {
    this.#incarnation += 1;
    this.#forgetStalled();
    for (const change of this.#nameChanges) if (chance(this.#random, 1 / 2)) change.apply(this.#durableNames);
    this.#nameChanges = [];
    this.#names = new Map(this.#durableNames);
    for (const file of new Set(this.#names.values())) file.crash(this.#random);
  }

  /** The process dies but the machine stays up: unsynced writes remain visible and remain unsynced. */
  kill(): void {
    this.#incarnation += 1;
    this.#forgetStalled();
  }

  setFaults(faults: Partial<DiskFaults>): void {
    this.#faults = { ...this.#faults, ...faults };
  }

  /**
   * Schedules a one-time interruption. It replaces a pending one, even if that is waiting for a hanging operation to
   * complete. Null cancels the pending one.
   */
  interrupt(interruption: Interruption | null): void {
    this.#interruption = interruption;
    this.#activeInterruption = null;
  }

  /** Erases the disk. The machine must be off. */
  wipe(): void {
    this.#incarnation += 1;
    this.#forgetStalled();
    this.#names = new Map();
    this.#durableNames = new Map();
    this.#nameChanges = [];
    this.#directories = new Set([""]);
  }

  /** Takes a snapshot of the disk, including unsynced writes. */
  image(): DiskImage {
    return new Map(this.paths().map((path) => [path, this.#find(path).clone()]));
  }

  /** Durably replaces the contents with the image. The machine must be off. */
  restore(image: DiskImage): void {
    this.wipe();
    for (const [path, file] of image) {
      this.#makeDirectory(parentOf(path));
      this.#names.set(path, file.clone());
    }
    this.#durableNames = new Map(this.#names);
  }

  /** Corrupts one sector of a non-empty file. @returns the location, or null if all files are empty */
  corruptSector(): string | null {
    const files = this.paths().filter((path) => (this.#names.get(path)?.size ?? 0) > 0);
    if (files.length === 0) return null;
    const path = pick(this.#random, files);
    const size = this.#names.get(path)?.size ?? 0;
    const sector = below(this.#random, Math.ceil(size / SIM_SECTOR_BYTES));
    for (let i = between(this.#random, 1, 8); i > 0; i--) {
      const offset = sector * SIM_SECTOR_BYTES + below(this.#random, SIM_SECTOR_BYTES);
      this.corrupt(path, offset, between(this.#random, 1, 255));
    }
    return `${path} sector ${sector}`;
  }

  /** Fails the next such operation on a path that contains `path`. @param code such as "EIO" */
  failNext(operation: DiskOperation, path = "", code = "EIO"): void {
    this.#planned.push({ operation, path, code });
  }

  /** Cancels the pending failures of `failNext`. */
  clearFailures(): void {
    this.#planned = [];
  }

  /** From now on, operations take effect but do not complete. A new process starts without stalls. */
  stall(cause: StallCause = "hang"): void {
    this.#stalledBy.add(cause);
  }

  /** Removes one cause. If no cause remains, the stalled operations complete in order. */
  resume(cause: StallCause = "hang"): void {
    this.#stalledBy.delete(cause);
    if (this.#stalledBy.size > 0) return;
    const waiting = this.#stalled;
    this.#stalled = [];
    for (const complete of waiting) this.#clock.after(0, complete);
  }

  /** Flips the bits of `mask` in one stored byte. */
  corrupt(path: string, offset: number, mask: number): void {
    this.#names.get(normalize(path))?.flip(offset, mask);
  }

  /** The file's contents as a read would return them. */
  bytesOf(path: string): Uint8Array | undefined {
    const file = this.#names.get(normalize(path));
    return file?.read(0, file.size);
  }

  /** A read-only view for checkers, without latency or faults. Writes are discarded. */
  inspect(): Disk {
    const noop = async (): Promise<void> => undefined;
    const fileAt = (path: string): SimFile => this.#names.get(normalize(path)) ?? new SimFile();
    return {
      list: async (directory) => this.#list(normalize(directory)),
      read: async (path) => this.bytesOf(path),
      open: async (path) => ({
        size: async () => fileAt(path).size,
        read: async (offset, length) => fileAt(path).read(offset, length),
        write: noop,
        truncate: noop,
        sync: noop,
        close: noop,
      }),
      rename: noop,
      remove: noop,
      makeDirectory: noop,
      syncDirectory: noop,
    };
  }

  usedBytes(): number {
    let used = 0;
    for (const each of this.#names.values()) used += each.size;
    return used;
  }

  /** The sorted paths of all files. */
  paths(): readonly string[] {
    return [...this.#names.keys()].sort();
  }

  #run<Value>(incarnation: number, step: Step<Value>): Promise<Value> {
    const interruption = this.#due();
    if (interruption?.phase === "before") this.#fire(interruption);
    if (incarnation !== this.#incarnation) return new Promise(() => undefined);
    const failure = this.#start(step);
    if (interruption?.phase === "within") this.#clock.after(0, () => this.#fire(interruption));
    return new Promise((resolve, reject) => {
      const complete = (): void => {
        if (incarnation !== this.#incarnation) return;
        if (failure !== undefined) reject(failure);
        else settle(step.complete, resolve, reject);
        if (interruption?.phase === "after")
          void afterMicrotasks(interruption.microtasks, () => this.#fire(interruption));
      };
      const wait = (): void => {
        if (this.#stalledBy.size === 0 || incarnation !== this.#incarnation) complete();
        else this.#stalled.push(complete);
      };
      this.#clock.after(this.#latency(step.operation), wait);
    });
  }

  #forgetStalled(): void {
    this.#stalledBy.clear();
    this.#stalled = [];
  }

  #due(): Interruption | null {
    const interruption = this.#interruption;
    if (interruption === null || interruption.operations-- > 0) return null;
    this.#interruption = null;
    this.#activeInterruption = interruption;
    return interruption;
  }

  #fire(interruption: Interruption): void {
    if (this.#activeInterruption !== interruption) return;
    this.#activeInterruption = null;
    interruption.action();
  }

  /** Applies the step's effect and returns its error, if any. */
  #start<Value>(step: Step<Value>): Error | undefined {
    const code = step.errorCode?.();
    const failure =
      code === undefined
        ? this.#failureOf(step.operation, step.path)
        : diskError(code, step.operation, step.path);
    if (failure === undefined) step.start?.();
    else step.fail?.();
    return failure;
  }

  #latency(operation: DiskOperation): number {
    const isSync = operation === "sync" || operation === "syncDirectory";
    const { low, high } = isSync ? this.#faults.syncLatencyMs : this.#faults.latencyMs;
    return between(this.#random, low, high);
  }

  #failureOf(operation: DiskOperation, path: string): Error | undefined {
    const code = this.#planned.length > 0 ? this.#plannedFailure(operation, path) : undefined;
    if (code !== undefined) return diskError(code, operation, path);
    const probability = this.#errorProbability(operation);
    return probability > 0 && chance(this.#random, probability)
      ? diskError("EIO", operation, path)
      : undefined;
  }

  #plannedFailure(operation: DiskOperation, path: string): string | undefined {
    const at = this.#planned.findIndex((plan) => plan.operation === operation && path.includes(plan.path));
    return at === -1 ? undefined : this.#planned.splice(at, 1)[0]?.code;
  }

  #errorProbability(operation: DiskOperation): number {
    if (operation === "read") return this.#faults.readErrorProbability;
    if (operation === "write") return this.#faults.writeErrorProbability;
    return operation === "sync" ? this.#faults.syncErrorProbability : 0;
  }

  #list(directory: string): readonly string[] {
    const prefix = directory === "" ? "" : `${directory}/`;
    const names = new Set<string>();
    for (const path of [...this.#names.keys(), ...this.#directories]) {
      if (path.startsWith(prefix) && path !== directory)
        names.add(path.slice(prefix.length).split("/")[0] as string);
    }
    return [...names];
  }

  async #open(run: Run, path: string): Promise<DiskFile> {
    const file = await run({ operation: "open", path, complete: () => this.#find(path) });
    const hasSpace = (size: number): boolean => this.#hasSpace(file, size);
    const honorsSyncs = (): boolean => !this.ignoresSyncs;
    return openSimFile({ run, random: this.#random, path, file, honorsSyncs, hasSpace });
  }

  /** Returns the file, creating it if it does not exist. */
  #find(path: string): SimFile {
    const found = this.#names.get(path);
    if (found !== undefined) return found;
    if (!this.#directories.has(parentOf(path))) throw diskError("ENOENT", "open", path);
    const file = new SimFile();
    this.#changeNames(parentOf(path), (names) => names.set(path, file));
    return file;
  }

  #rename(from: string, to: string): void {
    const file = this.#names.get(from);
    if (file === undefined) return;
    this.#changeNames(parentOf(to), (names) => {
      names.delete(from);
      names.set(to, file);
    });
  }

  #remove(path: string): void {
    if (this.#names.has(path)) this.#changeNames(parentOf(path), (names) => names.delete(path));
  }

  #changeNames(directory: string, apply: (names: Map<string, SimFile>) => void): void {
    apply(this.#names);
    this.#nameChanges.push({ id: ++this.#changes, directory, apply });
  }

  #makeDirectory(directory: string): void {
    for (let each = directory; each !== ""; each = parentOf(each)) this.#directories.add(each);
  }

  #syncDirectory(run: Run, directory: string): Promise<void> {
    const mark = this.#changes;
    const isCovered = (change: NameChange): boolean => change.directory === directory && change.id <= mark;
    return run({
      operation: "syncDirectory",
      path: directory,
      complete: () => {
        for (const change of this.#nameChanges) if (isCovered(change)) change.apply(this.#durableNames);
        this.#nameChanges = this.#nameChanges.filter((change) => !isCovered(change));
      },
    });
  }

  #hasSpace(file: SimFile, end: number): boolean {
    if (this.#faults.capacityBytes === Number.POSITIVE_INFINITY) return true;
    return this.usedBytes() + Math.max(0, end - file.size) <= this.#faults.capacityBytes;
  }
}

async function afterMicrotasks(microtasks: number, action: () => void): Promise<void> {
  for (let i = 0; i < microtasks; i++) await null;
  action();
}

function settle<Value>(
  complete: () => Value,
  resolve: (value: Value) => void,
  reject: (reason: unknown) => void,
): void {
  try {
    resolve(complete());
  } catch (error) {
    reject(error);
  }
}

/** An error in Node's format, with the errno name in `code`. */
function diskError(code: string, operation: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${operation} '${path}'`), { code });
}

/** Normalizes a path. Both "" and "." mean the root. */
function normalize(path: string): string {
  return path
    .split("/")
    .filter((part) => part !== "" && part !== ".")
    .join("/");
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}
