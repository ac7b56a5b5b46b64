// Runs the leader's backup jobs. A job outlives the connection, and a new leader gets its result by sending it again.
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
import type { Clock, Logger, Random } from "../../kernel/ports.ts";
import { checkRepository } from "./check.ts";
import type { AgentAccess, BackupHost } from "./context.ts";
import { BACKUP_RESULTS_MAX } from "./limits.ts";
import { LockTracker } from "./locks.ts";
import { pruneRepository } from "./prune.ts";
import { listSnapshots, measureSnapshots, openRepository } from "./repository.ts";
import { Restic } from "./restic.ts";
import { runOnVolume } from "./volume-jobs.ts";

export interface BackupJobsOptions {
  readonly host: BackupHost;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

interface Running {
  /** Of the jobs with one subject, only the latest runs. */
  readonly subject: string;
  readonly ended: AbortController;
  readonly result: Promise<BackupJobResult>;
}

/** The leader never sends these again. */
const QUERIES: readonly BackupJob["do"][] = ["list", "open", "measure", "unlock", "cancel"];
const LOCKING: readonly BackupJob["do"][] = ["backup", "prune"];

export class BackupJobs {
  readonly #options: BackupJobsOptions;
  readonly #locks: LockTracker;
  readonly #running = new Map<string, Running>();
  readonly #results = new Map<string, BackupJobResult>();
  readonly #stopped = new AbortController();
  readonly #watchers = new Set<() => void>();
  readonly #pausedUntil = new Map<ContainerId, number>();
  #agent: AgentAccess | undefined;

  constructor(options: BackupJobsOptions) {
    this.#options = options;
    this.#locks = new LockTracker({ ...options, ...options.host });
  }

  /** Call before the runtime recovers its containers, or it takes those that a crash left frozen for paused. */
  async start(agent: AgentAccess): Promise<void> {
    this.#agent = agent;
    await this.#options.host.recover();
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new Error("the agent stopped"));
    await Promise.all([...this.#running.values()].map(({ result }) => result));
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
    const known = this.#results.get(id) ?? this.#running.get(id)?.result;
    void Promise.resolve(known ?? this.#start(frame)).then((result) => {
      if (!this.#stopped.signal.aborted) send({ kind: "backup-result", id, ...result });
    });
  }

  /** After a failover, the leader may not know of an earlier job, and so cannot cancel it. */
  #start(frame: BackupJobFrame): Promise<BackupJobResult> {
    const subject = subjectOf(frame);
    const earlier = [...this.#running.values()].filter((each) => each.subject === subject);
    for (const { ended } of earlier) ended.abort(new Error("a later job replaced it"));
    const ended = new AbortController();
    const result = Promise.all(earlier.map((each) => each.result))
      .then(() => this.#run(frame, ended))
      .catch((error: unknown) => ({ error: errorMessage(error) }))
      .then((outcome) => this.#finish(frame, outcome, ended.signal.aborted));
    this.#running.set(frame.id, { subject, ended, result });
    return result;
  }

  #finish({ id, job }: BackupJobFrame, outcome: BackupJobResult, wasEnded: boolean): BackupJobResult {
    const { logger, clock } = this.#options;
    const error = outcome.error?.slice(0, BACKUP_ERROR_CHARACTERS_MAX);
    const result = error === undefined ? outcome : { ...outcome, error };
    this.#running.delete(id);
    if (error !== undefined) logger.warn("backup job failed", { id, error });
    if (!QUERIES.includes(job.do) && !wasEnded) this.#results.set(id, result);
    for (const old of [...this.#results.keys()].slice(0, -BACKUP_RESULTS_MAX)) this.#results.delete(old);
    for (const [each, until] of this.#pausedUntil)
      if (until < clock.monotonicMs()) this.#pausedUntil.delete(each);
    return result;
  }

  async #run({ repository, job }: BackupJobFrame, ended: AbortController): Promise<BackupJobResult> {
    const { host, clock } = this.#options;
    const resticWith = (signal: AbortSignal) =>
      new Restic({ program: host.program, repository, clock, signal, locks: this.#locks });
    const signal = AbortSignal.any([this.#stopped.signal, ended.signal]);
    const perform = () => this.#perform(job, resticWith(signal), signal, ended);
    if (!LOCKING.includes(job.do)) return await perform();
    await this.#locks.releaseOwn(resticWith(signal));
    return await perform().finally(() => this.#locks.releaseOwn(resticWith(this.#stopped.signal)));
  }

  async #perform(
    job: BackupJob,
    restic: Restic,
    signal: AbortSignal,
    ended: AbortController,
  ): Promise<BackupJobResult> {
    switch (job.do) {
      case "open":
        return (await openRepository(restic)) ? { isNew: true } : {};
      case "list":
        return await listSnapshots(restic, job.tags);
      case "measure":
        return { bytes: await measureSnapshots(restic, job.tags) };
      case "prune":
        return await pruneRepository(restic, job).then(() => ({}));
      case "check":
        return await checkRepository(restic, job.part);
      case "unlock":
        return await this.#locks.release(restic).then(() => ({}));
      case "cancel":
        this.#running.get(job.id)?.ended.abort(new Error("it was canceled"));
        return await Promise.resolve(this.#running.get(job.id)?.result).then(() => ({}));
      case "command":
      case "backup":
      case "restore":
      case "verify": {
        const { host, clock } = this.#options;
        const agent = assertDefined(this.#agent, "started agent");
        const shared = { clock, signal, restic, watchers: this.#watchers, pausedUntil: this.#pausedUntil };
        return await runOnVolume(host, { ...agent, ...shared }, job, ended);
      }
      default:
        throw new Error("the agent's version does not support this job");
    }
  }
}

function subjectOf({ id, job }: BackupJobFrame): string {
  if ("persistenceId" in job) return job.do === "verify" ? `verify ${job.persistenceId}` : job.persistenceId;
  return QUERIES.includes(job.do) ? id : job.do;
}
