// A model of restic's commands, with their locks, their durations and their output. It follows restic 0.14 to 0.18.
import { RESTIC_STALL_MS } from "../../../src/agents/backups/limits.ts";
import type { Invocation, ResticOutput, ResticProgram } from "../../../src/agents/backups/ports.ts";
import type { Clock, Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import {
  type Content,
  type ModelLock,
  type ModelRepository,
  type ModelSnapshot,
  valuesOf,
} from "./repository.ts";

const STALE_MS = 30 * 60_000;
const S3_SKEW_MS_MAX = 15 * 60_000;
const REFRESH_MS = 5 * 60_000;
const INDEX = "f".repeat(64);
const INVALID = "invalid data returned";
const DENIED = "Access Denied.";

/** What all machines share. */
export interface Storage {
  readonly random: Random;
  /** Of each step, of a backup's upload, and of a 403 for one file of a list or a check. */
  readonly faults: { stall: number; slowUpload: number; denial: number };
  repository(location: string): ModelRepository;
  /** 64 hexadecimal digits, of which the first eight are unique. */
  nextId(): string;
  /** The data in a backup's working directory. */
  read(cwd: string): (Content & { readonly blobs: readonly string[] }) | undefined;
  forgot(repository: ModelRepository, snapshots: readonly ModelSnapshot[]): void;
  unlocked(lock: ModelLock): void;
}

interface Process {
  readonly hostname: string;
  readonly isRoot: boolean;
  readonly clock: Clock;
  readonly oscillator: { readonly wallOffsetMs: number };
  readonly life: { readonly alive: boolean } | null;
}

class Exit extends Error {}

export function modelRestic(storage: Storage, process: Process): ResticProgram {
  return {
    canSetHostname: async () => process.isRoot,
    run: (invocation) => new Run(storage, process, invocation).result(),
  };
}

class Run {
  readonly #storage: Storage;
  readonly #process: Process;
  readonly #invocation: Invocation;
  readonly #repository: ModelRepository;
  readonly #hostname: string;
  #output: ResticOutput = { code: 0, stdout: "", stderr: "" };
  #isRunning = true;

  constructor(storage: Storage, process: Process, invocation: Invocation) {
    this.#storage = storage;
    this.#process = process;
    this.#invocation = invocation;
    this.#repository = storage.repository(invocation.repository.location);
    this.#hostname = (process.isRoot ? invocation.hostname : undefined) ?? process.hostname;
  }

  async result(): Promise<ResticOutput> {
    try {
      await this.#step(700);
      await this.#dispatch(this.#invocation.args);
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
    }
    this.#isRunning = false;
    return this.#output;
  }

  async #dispatch(args: readonly string[]): Promise<void> {
    const repository = this.#repository;
    const ids = args.filter((each) => /^[0-9a-f]{8,64}$/.test(each));
    const commands: Readonly<Record<string, () => unknown>> = {
      backup: () => this.#locked(false, () => this.#backUp(args)),
      forget: () =>
        args.includes("--dry-run") ? this.#plan(args) : this.#locked(true, () => this.#forget(ids)),
      prune: () => this.#locked(true, () => this.#prune()),
      check: () => this.#check(valuesOf(args, "--read-data-subset")[0] ?? "1/1"),
      find: () => this.#find(ids, args.includes("--pack")),
      restore: () => this.#read(ids[0] ?? ""),
      dump: () => this.#read(ids[0] ?? ""),
      unlock: () => this.#unlock(),
      snapshots: () => this.#print(JSON.stringify(this.#load(args))),
      stats: () =>
        this.#print(JSON.stringify({ total_size: repository.find(ids[0] ?? "")?.content?.bytes ?? 0 })),
      list: () => this.#print(args[1] === "index" ? INDEX : [...repository.locks.keys()].join("\n")),
      cat: () =>
        args[1] === "index"
          ? this.#printIndex()
          : this.#print(
              JSON.stringify(repository.locks.get(ids[0] ?? "") ?? this.#exit(1, "Fatal: no such lock")),
            ),
    };
    await (commands[args[0] ?? ""] ?? (() => this.#exit(1, "Fatal: unknown command")))();
  }

  /** restic skips the snapshots that it cannot load, and exits with 0. */
  #load(args: readonly string[]): readonly ModelSnapshot[] {
    const selected = this.#repository.select(args);
    const denied = this.#deny(selected);
    const skip = (id: string, cause: string) =>
      this.#warn(0, `Ignoring "${id}": failed to load snapshot: ${cause}`);
    for (const id of this.#repository.truncated) skip(id, INVALID);
    if (denied !== undefined) skip(denied.id, DENIED);
    return selected.filter((each) => each !== denied);
  }

  #deny<File>(files: readonly File[]): File | undefined {
    const { random, faults } = this.#storage;
    return files.length > 0 && faults.denial > 0 && chance(random, faults.denial)
      ? pick(random, files)
      : undefined;
  }

  /** A blob has the ID of its pack. */
  #printIndex(): void {
    const packs = [...this.#repository.blobs.values()].map(({ pack: id }) => ({ id, blobs: [{ id }] }));
    this.#print(JSON.stringify({ packs }));
  }

  /** A killed process leaves its lock. */
  async #locked(isExclusive: boolean, work: () => Promise<void>): Promise<void> {
    const { locks } = this.#repository;
    const { clock, life } = this.#process;
    const other = [...locks.values()].find((lock) => isExclusive || lock.isExclusive);
    if (other !== undefined) this.#exit(1, `repository is already locked by PID 7 on ${other.hostname}`);
    let id = "";
    const refresh = () => {
      if (!this.#isRunning) return;
      locks.delete(id);
      id = this.#storage.nextId();
      const isLive = () => this.#isRunning && life?.alive === true;
      locks.set(id, { hostname: this.#hostname, time: this.#now(), isExclusive, isLive });
      clock.after(REFRESH_MS, refresh);
    };
    refresh();
    await work();
    locks.delete(id);
  }

  /** Reuses stored data without reading it. */
  async #backUp(args: readonly string[]): Promise<void> {
    const { random, faults, read, nextId } = this.#storage;
    const seeksParent = !args.includes("--force") && valuesOf(args, "--parent").length === 0;
    if (seeksParent && this.#repository.truncated.size > 0)
      return this.#warn(1, `Error loading snapshot: ${INVALID}`);
    const time = this.#now();
    const content = args.at(-1) === "data" ? read(this.#invocation.cwd ?? "") : undefined;
    const blobs = content?.blobs ?? [`${args.at(-1)}`];
    for (const name of blobs)
      if (!this.#repository.blobs.has(name))
        this.#repository.blobs.set(name, { pack: nextId(), isDamaged: false });
    await this.#step(content !== undefined && chance(random, faults.slowUpload) ? 200_000 : 3_000);
    const [id, hostname = "", tags = ""] = [
      nextId(),
      ...valuesOf(args, "--host"),
      ...valuesOf(args, "--tag"),
    ];
    this.#repository.snapshots.set(id, {
      id,
      time,
      hostname,
      tags: tags.split(","),
      blobs,
      ...(content && { content }),
    });
    await this.#step(200);
    this.#print(`snapshot ${id.slice(0, 8)} saved`);
    if (content?.isComplete === false) this.#warn(3, "error: read data/file: input/output error");
  }

  #plan(args: readonly string[]): void {
    const last = Number(valuesOf(args, "--keep-last")[0]);
    const series = Map.groupBy(this.#load(args), ({ hostname }) => hostname).values();
    this.#print(
      JSON.stringify([...series].map((all) => ({ keep: all.slice(-last), remove: all.slice(0, -last) }))),
    );
  }

  async #forget(ids: readonly string[]): Promise<void> {
    await this.#step(500);
    const snapshots = ids.flatMap((id) => this.#repository.find(id) ?? []);
    for (const { id } of snapshots) this.#repository.snapshots.delete(id);
    this.#storage.forgot(this.#repository, snapshots);
  }

  async #prune(): Promise<void> {
    if (this.#repository.truncated.size > 0)
      return this.#warn(1, `Fatal: failed loading snapshot: ${INVALID}`);
    const unused = this.#repository.unusedBlobs();
    await this.#step(5_000);
    for (const name of unused) this.#repository.blobs.delete(name);
  }

  async #check(subset: string): Promise<void> {
    await this.#step(5_000);
    const [part = 1, parts = 1] = subset.split("/").map(Number);
    const isRead = (pack: string) => Number.parseInt(pack.slice(0, 8), 16) % parts === part - 1;
    const blobs = [...this.#repository.blobs.values()];
    const denied = this.#deny(blobs);
    for (const blob of blobs) {
      const { pack, isDamaged, isTruncated } = blob;
      if (isTruncated) this.#warn(1, `pack ${pack}: unexpected file size: got 1, expected 2`);
      else if (blob === denied) {
        this.#warn(1, `Load(<data/${pack.slice(0, 10)}>, 2, 0) failed: ${DENIED}`);
        this.#warn(1, `pack ${pack} failed to download: ${DENIED}`);
      } else if (isDamaged && isRead(pack)) this.#warn(1, `pack ${pack} contains 1 errors`);
    }
    if (this.#repository.truncated.size > 0) this.#warn(1, `error: failed to load snapshot: ${INVALID}`);
    if (this.#output.code !== 0) this.#warn(1, "Fatal: repository contains errors");
  }

  #find(packs: readonly string[], readsHeaders: boolean): void {
    const { snapshots, blobs } = this.#repository;
    if (
      readsHeaders &&
      [...blobs.values()].some(({ pack, isTruncated }) => isTruncated && packs.includes(pack))
    )
      this.#exit(1, "header is larger than file");
    for (const { id, blobs: names } of snapshots.values())
      if (names.some((name) => packs.includes(blobs.get(name)?.pack ?? "")))
        this.#invocation.onOutput?.(` ... in snapshot ${id.slice(0, 8)} (2030-01-01 00:00:00)`);
  }

  async #read(id: string): Promise<void> {
    await this.#step(3_000);
    if (this.#repository.truncated.has(id.padEnd(64, "0")))
      this.#exit(1, `Fatal: failed to find snapshot: ${INVALID}`);
    const snapshot =
      this.#repository.find(id) ?? this.#exit(1, `Fatal: no matching ID found for prefix "${id}"`);
    if (!this.#repository.isReadable(snapshot)) this.#exit(1, "Fatal: ciphertext verification failed");
  }

  /** A process that restic cannot signal counts as dead, and from another user or namespace it can signal none. */
  #unlock(): void {
    const wallMs = this.#process.clock.wallMs();
    for (const [id, { time, hostname }] of this.#repository.locks)
      if (wallMs - Date.parse(time) > STALE_MS || hostname === this.#hostname)
        this.#repository.unlock(id, this.#storage.unlocked);
  }

  /** Ends the process if it is killed meanwhile, also by the agent's watchdog. */
  async #step(msMax: number): Promise<void> {
    const { random, faults } = this.#storage;
    const { signal } = this.#invocation;
    const stalls = chance(random, faults.stall);
    await new Promise<void>((resolve) => {
      const timer = this.#process.clock.after(stalls ? RESTIC_STALL_MS : between(random, 10, msMax), resolve);
      const onAbort = () => {
        timer.cancel();
        resolve();
      };
      if (signal.aborted) onAbort();
      else signal.addEventListener("abort", onAbort, { once: true });
    });
    if (signal.aborted || stalls) this.#exit(null, stalls ? "Fatal: the repository has not responded" : "");
    const isSkewed = Math.abs(this.#process.oscillator.wallOffsetMs) > S3_SKEW_MS_MAX;
    if (isSkewed && this.#invocation.repository.location.startsWith("s3:"))
      this.#exit(1, "Fatal: RequestTimeTooSkewed");
  }

  #now(): string {
    return new Date(this.#process.clock.wallMs()).toISOString();
  }

  #print(stdout: string): void {
    this.#output = { ...this.#output, stdout };
  }

  #warn(code: number | null, line: string): void {
    this.#invocation.onError?.(line);
    this.#output = { ...this.#output, code, stderr: `${this.#output.stderr}${line}\n` };
  }

  #exit(code: number | null, line: string): never {
    this.#warn(code, line);
    throw new Exit();
  }
}
