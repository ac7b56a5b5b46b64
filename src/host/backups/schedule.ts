// Decides when a master backs up its log, and which backups it retains.
import { join } from "node:path";
import type { BackupStatus } from "../../contract/metrics/backup-status.ts";
import { repeat } from "../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Disk, Logger, Timer } from "../../kernel/ports.ts";
import { type BackupFile, backupName, filesOfSeries, isPartialOf, type Series } from "./file-names.ts";
import {
  BACKUP_CHECK_MS,
  BACKUP_RETRY_MS_MAX,
  BACKUP_RETRY_MS_MIN,
  BACKUP_STALE_GRACE_MS,
} from "./limits.ts";

export interface BackupSettings {
  readonly directory: string;
  readonly intervalMs: number;
  readonly count: number;
}

export interface BackupScheduleOptions extends BackupSettings {
  /** Null while this master's log may be outdated. Copies of such a log must not displace good backups. */
  series(): Series | null;
  /** Creates the file atomically and durably, or rejects. */
  write(file: string): Promise<void>;
  /** Its root is the backup directory. */
  readonly disk: Pick<Disk, "list" | "remove">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Reads the wall clock once, to find the age of the newest file. All other times are monotonic. */
export class BackupSchedule {
  readonly #options: BackupScheduleOptions;
  readonly #startedAt: number;
  #newest: { readonly name: string; readonly at: number } | null = null;
  /** Undefined until the directory has been read. */
  #dueAt: number | undefined;
  /** The next backup was already due at startup, perhaps because of a clock step, so it displaces no other. */
  #isOverdue = false;
  #failure: { readonly error: string; readonly delayMs: number; readonly retryAt: number } | null = null;
  #timer: Timer | null;

  constructor(options: BackupScheduleOptions) {
    this.#options = options;
    this.#startedAt = options.clock.monotonicMs();
    this.#timer = repeat(options.clock, BACKUP_CHECK_MS, () =>
      this.#check().catch((error) => this.#fail(error)),
    );
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  status(): BackupStatus {
    const { directory, intervalMs, clock } = this.#options;
    const ageMs = Math.round(clock.monotonicMs() - (this.#newest?.at ?? this.#startedAt));
    return {
      directory,
      intervalMs,
      newest: this.#newest && { file: join(directory, this.#newest.name), ageMs },
      error: this.#failure?.error ?? null,
      isStale: ageMs > 2 * intervalMs + BACKUP_STALE_GRACE_MS,
    };
  }

  async #check(): Promise<void> {
    const now = this.#options.clock.monotonicMs();
    if (now < (this.#failure?.retryAt ?? this.#dueAt ?? now)) return;
    const series = this.#options.series();
    if (series === null) return;
    const names = await this.#options.disk.list(".");
    const files = filesOfSeries(names, series);
    this.#dueAt ??= this.#resume(files.at(-1), now);
    if (now >= this.#dueAt) await this.#backUp(series, names, now);
    this.#failure = null;
  }

  /** Returns when the next backup is due. */
  #resume(newest: BackupFile | undefined, now: number): number {
    if (newest === undefined) return now;
    const ageMs = this.#options.clock.wallMs() - newest.wallMs;
    this.#newest = { name: newest.name, at: now - Math.max(0, ageMs) };
    this.#isOverdue = ageMs < 0 || ageMs >= this.#options.intervalMs;
    return this.#isOverdue ? now : this.#newest.at + this.#options.intervalMs;
  }

  /** @param names the contents of the directory */
  async #backUp(series: Series, names: readonly string[], now: number): Promise<void> {
    const { directory, intervalMs, count, disk, clock, logger, write } = this.#options;
    for (const name of names) if (isPartialOf(name, series)) await disk.remove(name);
    const older = filesOfSeries(names, series);
    const name = backupName(series, clock.wallMs(), (older.at(-1)?.sequence ?? 0) + 1);
    await write(join(directory, name));
    logger.info("backup written", { file: join(directory, name) });
    const retained = this.#isOverdue ? count : count - 1;
    this.#newest = { name, at: now };
    this.#dueAt = now + intervalMs;
    this.#isOverdue = false;
    for (const old of older.slice(0, Math.max(0, older.length - retained)))
      await disk.remove(old.name).catch((error: unknown) => {
        logger.warn("cannot remove an old backup", { error: errorMessage(error) });
      });
  }

  #fail(cause: unknown): void {
    if (this.#timer === null) return;
    const delayMs = Math.min(2 * (this.#failure?.delayMs ?? BACKUP_RETRY_MS_MIN / 2), BACKUP_RETRY_MS_MAX);
    const error = errorMessage(cause);
    this.#failure = { error, delayMs, retryAt: this.#options.clock.monotonicMs() + delayMs };
    this.#options.logger.error("backup failed", { error, retryMs: delayMs });
  }
}
