// Uploads a master's newest scheduled backup to the repository of the volumes' backups, if the admin has asked for that.
import { basename, dirname } from "node:path";
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { MASTER_BACKUP_TAG } from "../../contract/backups/views.ts";
import type { BackupStatus } from "../../contract/metrics/backup-status.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import type { SecretBox } from "../store/secrets.ts";
import { BACKUP_UPLOAD_CHECK_MS, BACKUP_UPLOAD_MS_MAX, BACKUP_UPLOAD_RETRY_MS } from "./limits.ts";
import { openAccess } from "./secrets.ts";

export interface Upload {
  readonly repository: RepositoryAccess;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export interface BackupUploadsOptions {
  readonly schedule: { status(): BackupStatus; stop(): void };
  readonly master: Pick<Master, "state" | "status">;
  readonly secrets: SecretBox | null;
  /** Runs restic, again while the repository is locked. */
  run(upload: Upload): Promise<unknown>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A failed upload delays no local backup. An upload waits for a prune, and removes no lock. */
export class BackupUploads {
  readonly #options: BackupUploadsOptions;
  readonly #stopped = new AbortController();
  #timer: Timer | undefined;
  /** The repository and the file of the last upload. */
  #uploaded = "";
  #error: string | null = null;

  constructor(options: BackupUploadsOptions) {
    this.#options = options;
    this.#checkAfter(BACKUP_UPLOAD_CHECK_MS);
  }

  stop(): void {
    this.#options.schedule.stop();
    this.#stopped.abort();
    this.#timer?.cancel();
  }

  status(): BackupStatus {
    const status = this.#options.schedule.status();
    return { ...status, error: status.error ?? this.#error };
  }

  #checkAfter(delayMs: number): void {
    this.#timer = this.#options.clock.after(delayMs, async () => {
      const error = await this.#upload().then(() => null, errorMessage);
      if (this.#stopped.signal.aborted) return;
      // The prune may have begun just before the upload.
      if (this.#options.master.state().backupRepository?.pruning !== undefined)
        return this.#checkAfter(BACKUP_UPLOAD_CHECK_MS);
      this.#error = error && `cannot upload it: ${error}`;
      if (error !== null) this.#options.logger.error("backup upload failed", { error });
      this.#checkAfter(error === null ? BACKUP_UPLOAD_CHECK_MS : BACKUP_UPLOAD_RETRY_MS);
    });
  }

  async #upload(): Promise<void> {
    const { schedule, master, secrets, clock } = this.#options;
    const { newest } = schedule.status();
    if (newest === null) return;
    const { file } = newest;
    const writtenAt = clock.wallMs() - newest.ageMs;
    const state = master.state();
    const { location, since, hasMasters, pruning } = state.backupRepository ?? {};
    const upload = `${location} ${since} ${file}`;
    if (hasMasters !== true || pruning !== undefined || upload === this.#uploaded) return;
    const access = openAccess(state, secrets);
    if (!access.ok) throw new Error(access.error);
    // With the upload's time, an old backup of a restarted master would become restic's `latest`.
    const time = new Date(writtenAt).toISOString().slice(0, 19).replace("T", " ");
    const flags = [
      // The search for a parent fails if any snapshot is damaged.
      "--force",
      `--host=${master.status().self}`,
      `--tag=${MASTER_BACKUP_TAG},cluster=${state.clusterId}`,
      `--time=${time}`,
    ];
    await this.#options.run({
      repository: access.value,
      args: ["backup", ...flags, basename(file)],
      cwd: dirname(file),
      timeoutMs: BACKUP_UPLOAD_MS_MAX,
      signal: this.#stopped.signal,
    });
    this.#uploaded = upload;
  }
}
