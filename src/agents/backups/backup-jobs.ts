// Runs the leader's backup jobs. A job outlives the connection, and a new leader gets its result by sending it again.
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import {
  BACKUP_ERROR_CHARACTERS_MAX,
  type BackupJob,
  type BackupJobFrame,
  type BackupJobResult,
  type BackupResultFrame,
} from "../../contract/backups/frames.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { findVolumes, NAMED_VOLUMES_ROLE } from "../volumes/volumes.ts";
import { backUpVolume, JOURNAL_SUFFIX } from "./back-up.ts";
import { type AgentAccess, type JobContext, waitUntil } from "./context.ts";
import { thawJournal } from "./freezer.ts";
import { BACKUP_RESULTS_MAX } from "./limits.ts";
import { listSnapshots, measureSnapshots, openRepository, pruneRepository } from "./repository.ts";
import { prepareResticDirectory, Restic } from "./restic.ts";
import { restoreVolume } from "./restore.ts";
import { removeSnapshot, SNAPSHOT_PREFIX } from "./source.ts";

export interface BackupJobsOptions {
  readonly workDirectory: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class BackupJobs {
  readonly #options: BackupJobsOptions;
  readonly #directory: string;
  readonly #running = new Map<string, Promise<BackupJobResult>>();
  readonly #results = new Map<string, BackupJobResult>();
  readonly #stopped = new AbortController();
  readonly #watchers = new Set<() => void>();
  readonly #pausedUntil = new Map<ContainerId, number>();
  /** The last job on each volume. After a failover, the leader may send a second one. */
  readonly #lastOnVolume = new Map<string, Promise<unknown>>();
  #agent: AgentAccess | undefined;

  constructor(options: BackupJobsOptions) {
    this.#options = options;
    this.#directory = join(options.workDirectory, "backups");
  }

  /** Undoes what a crash left. Call before the runtime recovers its containers, or it takes them for paused. */
  async start(agent: AgentAccess): Promise<void> {
    this.#agent = agent;
    const volumes = join(this.#options.workDirectory, "volumes/roles", NAMED_VOLUMES_ROLE);
    const list = (dir: string) => readdir(dir).catch(() => []);
    const warn = (error: unknown) =>
      this.#options.logger.warn("cannot clean up after a backup", { error: errorMessage(error) });
    for (const name of await list(this.#directory))
      if (name.endsWith(JOURNAL_SUFFIX)) await thawJournal(join(this.#directory, name)).catch(warn);
    for (const name of await list(volumes))
      if (name.startsWith(SNAPSHOT_PREFIX)) await removeSnapshot(join(volumes, name)).catch(warn);
    await prepareResticDirectory(this.#directory).catch(warn);
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new Error("the agent stopped"));
    await Promise.all(this.#running.values());
  }

  /** Call after each change of the agent's records. */
  wake(): void {
    for (const watch of this.#watchers) watch();
  }

  /** Whether a backup has kept the container from answering a check that ends now. */
  hasPaused(id: ContainerId): boolean {
    return this.#options.clock.monotonicMs() < (this.#pausedUntil.get(id) ?? 0);
  }

  receive(frame: BackupJobFrame, send: (result: BackupResultFrame) => void): void {
    const { id } = frame;
    const known = this.#results.get(id);
    if (known === undefined && !this.#running.has(id)) this.#running.set(id, this.#runOnce(frame));
    void Promise.resolve(known ?? this.#running.get(id)).then((result) => {
      if (!this.#stopped.signal.aborted) send({ kind: "backup-result", id, ...result });
    });
  }

  /** Never rejects. */
  async #runOnce(frame: BackupJobFrame): Promise<BackupJobResult> {
    const { id, job } = frame;
    const { logger, clock } = this.#options;
    const key = "persistenceId" in job ? job.persistenceId : id;
    const work = Promise.resolve(this.#lastOnVolume.get(key)).then(() => this.#run(frame));
    const finished = work.catch(
      (error: unknown): BackupJobResult => ({
        error: errorMessage(error).slice(0, BACKUP_ERROR_CHARACTERS_MAX),
      }),
    );
    this.#lastOnVolume.set(key, finished);
    const result = await finished;
    if (this.#lastOnVolume.get(key) === finished) this.#lastOnVolume.delete(key);
    this.#running.delete(id);
    if (result.error !== undefined) logger.warn("backup job failed", { id, error: result.error });
    if (["list", "open", "measure"].includes(job.do)) return result;
    this.#results.set(id, result);
    for (const old of [...this.#results.keys()].slice(0, -BACKUP_RESULTS_MAX)) this.#results.delete(old);
    for (const [each, until] of this.#pausedUntil)
      if (until < clock.monotonicMs()) this.#pausedUntil.delete(each);
    return result;
  }

  async #run({ repository, job }: BackupJobFrame): Promise<BackupJobResult> {
    const removed = new AbortController();
    const signal = AbortSignal.any([this.#stopped.signal, removed.signal]);
    const shared = { clock: this.#options.clock, directory: this.#directory, signal };
    const restic = new Restic({ ...shared, repository });
    switch (job.do) {
      case "open":
        return await openRepository(restic).then(() => ({}));
      case "list":
        return { snapshots: await listSnapshots(restic, job.tags) };
      case "measure":
        return { bytes: await measureSnapshots(restic, job) };
      case "prune":
        return await pruneRepository(restic, job).then(() => ({}));
      case "backup":
      case "restore": {
        const agent = assertDefined(this.#agent, "started agent");
        const context = {
          ...agent,
          ...shared,
          restic,
          watchers: this.#watchers,
          pausedUntil: this.#pausedUntil,
        };
        return await runOnVolume(context, job, removed);
      }
      default:
        throw new Error("the agent's version does not support this job");
    }
  }
}

async function runOnVolume(
  context: JobContext,
  job: Extract<BackupJob, { persistenceId: string }>,
  removed: AbortController,
): Promise<BackupJobResult> {
  const { core, watchers, restic } = context;
  const find = () => findVolumes(core, [{ role: NAMED_VOLUMES_ROLE, id: job.persistenceId }])?.[0];
  await waitUntil(
    context,
    () => find()?.phase === "ready",
    "the agent could not create the volume's directory",
  );
  const { path } = assertDefined(find(), "volume");
  const watch = () => {
    if (find() === undefined) removed.abort(new Error("the volume was removed from the agent"));
  };
  watchers.add(watch);
  try {
    if (job.do === "backup") return { backupId: await backUpVolume({ ...context, ...job, path }) };
    await restoreVolume(restic, core.settings.absoluteVolume(path), job.backupId);
    return {};
  } finally {
    watchers.delete(watch);
  }
}
