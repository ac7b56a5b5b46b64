// Removes the locks that the agent's own restic processes have left, and no live process's.
//
// In a directory, a lock is a file to delete. S3 needs `restic unlock`, which cannot name a lock. It removes those that are
// 30 minutes old by its own clock, and those of its hostname whose process it cannot signal, which includes live ones of
// other users and machines. So each process gets a hostname of its own, and `unlock` runs only if all that it would remove
// is known to be abandoned. A lock that appears meanwhile cannot look old, because S3 refuses a clock that is 15 minutes off.

import { partition } from "../../kernel/lists.ts";
import type { Clock, Random } from "../../kernel/ports.ts";
import { randomUuid } from "../../kernel/random.ts";
import { LOCK_EXPIRY_MS, LOCK_UNCHANGED_MS_MIN } from "./limits.ts";
import type { Invocation, LockPorts, ResticOutput } from "./ports.ts";
import { listFiles } from "./repository.ts";
import { QUERY, type Restic } from "./restic.ts";

/** No process that takes a lock has it. */
const NO_HOSTNAME = "tepui-unlock";

interface Lock {
  readonly id: string;
  readonly hostname: string;
  /** On its owner's wall clock. */
  readonly createdAt: number;
  /** On this machine's monotonic clock. */
  readonly firstSeenAt: number;
}

export interface LockTrackerOptions extends LockPorts {
  readonly clock: Clock;
  readonly random: Random;
}

export class LockTracker {
  readonly #options: LockTrackerOptions;
  readonly #running = new Set<string>();
  /** A copy of the journal's entries of this process, because a full disk takes none. */
  readonly #ended = new Set<string>();
  /** By ID, which changes when the owner refreshes the lock. */
  #seen = new Map<string, Lock>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: LockTrackerOptions) {
    this.#options = options;
  }

  /** Runs a command that locks the repository. */
  async run(invocation: Invocation): Promise<ResticOutput> {
    const { program, journal, random } = this.#options;
    const hostname = `tepui-${randomUuid(random)}`;
    this.#running.add(hostname);
    this.#ended.add(hostname);
    try {
      await journal.add(hostname).catch(() => undefined);
      const output = await program.run({ ...invocation, hostname });
      if (output.code === 0 && output.stderr === "") await this.#forget(hostname);
      return output;
    } finally {
      this.#running.delete(hostname);
    }
  }

  /** Does nothing unless a process has failed or was killed. Never rejects: the next job tries again. */
  async releaseOwn(restic: Restic): Promise<void> {
    if ((await this.#ownEnded()).length > 0) await this.release(restic).catch(() => undefined);
  }

  /** Also removes the expired locks of lost machines. */
  release(restic: Restic): Promise<void> {
    const done = this.#last.then(() => this.#release(restic));
    this.#last = done.catch(() => undefined);
    return done;
  }

  async #release(restic: Restic): Promise<void> {
    const own = await this.#ownEnded();
    const locks = await this.#readLocks(restic);
    if (locks === null) return;
    const [abandoned, live] = partition(
      locks,
      (lock) => own.includes(lock.hostname) || this.#isExpired(lock),
    );
    const remaining = new Set(live.map(({ hostname }) => hostname));
    for (const lock of abandoned)
      if (!(await this.#remove(restic, lock, own.includes(lock.hostname), live)))
        remaining.add(lock.hostname);
    for (const hostname of own) if (!remaining.has(hostname)) await this.#forget(hostname);
  }

  /** @returns false if that would endanger a live lock */
  async #remove(restic: Restic, lock: Lock, isOwn: boolean, live: readonly Lock[]): Promise<boolean> {
    const { program, removeFile } = this.#options;
    if (restic.location.startsWith("/"))
      return await removeFile(`${restic.location}/locks/${lock.id}`).then(() => true);
    const canSetHostname = await program.canSetHostname();
    if (live.some((each) => !canSetHostname || this.#looksOld(each))) return false;
    // Under another's hostname, it would also remove the lock that this other machine takes next.
    const hostname = isOwn ? lock.hostname : NO_HOSTNAME;
    return await restic.run(["unlock"], { ...QUERY, hostname }).then(() => true);
  }

  async #ownEnded(): Promise<readonly string[]> {
    const running = new Set(this.#running);
    const recorded = await this.#options.journal.list().catch(() => []);
    return [...new Set([...recorded, ...this.#ended])].filter(
      (each) => !running.has(each) && !this.#running.has(each),
    );
  }

  async #forget(hostname: string): Promise<void> {
    this.#ended.delete(hostname);
    await this.#options.journal.remove(hostname).catch(() => undefined);
  }

  /** Null if a lock cannot be read. */
  async #readLocks(restic: Restic): Promise<readonly Lock[] | null> {
    const list = () => listFiles(restic, "locks");
    const locks = new Map<string, Lock>();
    const unread: string[] = [];
    for (const id of await list()) {
      const lock = this.#seen.get(id) ?? (await this.#readLock(restic, id).catch(() => null));
      if (lock === null) unread.push(id);
      else locks.set(id, lock);
    }
    this.#seen = locks;
    const isComplete = unread.length === 0 || !(await list()).some((id) => unread.includes(id));
    return isComplete ? [...locks.values()] : null;
  }

  async #readLock(restic: Restic, id: string): Promise<Lock | null> {
    const lock = await restic.json<{ hostname: string; time: string }>(["cat", "lock", id], QUERY);
    const firstSeenAt = this.#options.clock.monotonicMs();
    return lock && { id, hostname: lock.hostname, createdAt: Date.parse(lock.time), firstSeenAt };
  }

  #isExpired({ createdAt, firstSeenAt }: Lock): boolean {
    const { clock } = this.#options;
    const isOld = clock.wallMs() > createdAt + LOCK_EXPIRY_MS;
    return clock.monotonicMs() - firstSeenAt > (isOld ? LOCK_UNCHANGED_MS_MIN : LOCK_EXPIRY_MS);
  }

  /** With a margin for the time until `unlock` reads it. */
  #looksOld({ createdAt }: Lock): boolean {
    return !(this.#options.clock.wallMs() < createdAt + LOCK_EXPIRY_MS - LOCK_UNCHANGED_MS_MIN);
  }
}
