// Converges one image on this machine to its record: takes it over when work needs it, watches the mount, and releases
// it. Each image has a loop of its own, so a step that waits for Ceph delays nothing else.

import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import {
  type CephAccess,
  RBD_PROBLEM_CHARACTERS_MAX,
  type RbdAssignment,
  type RbdReport,
} from "../../../kernel/volumes/rbd.ts";
import type { Core } from "../../supervisor/core.ts";
import type { MountChange } from "../../supervisor/effects.ts";
import { isNeeded, mountUsers, type RbdVolume } from "./assignments.ts";
import { type BlockImage, type BlockStorage, CephTimeoutError } from "./block-storage.ts";
import { blockImageOf, CLIENT_KEY_PREFIX } from "./images.ts";
import {
  RBD_CHECK_MS,
  RBD_CHECK_MS_PER_VOLUME,
  RBD_CLAIM_REPEAT_MS,
  RBD_FULL_FRACTION,
  RBD_RELEASE_MS_MAX,
  RBD_RETRY_MS_MAX,
  RBD_RETRY_MS_MIN,
} from "./limits.ts";
import { ReleaseWait, startHeartbeats } from "./release-heartbeat.ts";
import { grow, takeOver } from "./takeover.ts";

export interface HolderOptions {
  readonly core: Core;
  readonly storage: BlockStorage;
  readonly clock: Clock;
  readonly logger: Logger;
  send(report: RbdReport): void;
  /** Resolves when the supervisor has checkpointed the change. */
  change(path: string, change: MountChange): Promise<unknown>;
}

function checkIntervalMs({ volumes }: Core): number {
  const mounts = [...volumes.values()].filter(({ rbd }) => rbd?.mount !== undefined);
  return Math.max(RBD_CHECK_MS, mounts.length * RBD_CHECK_MS_PER_VOLUME);
}

export class Holder {
  /** The backups and restores that need the volume. It stays mounted until the started ones have ended. */
  readonly jobs = new Set<{ isStarted: boolean }>();
  /** Why the latest step failed. */
  problem: string | null = null;
  readonly #options: HolderOptions;
  readonly #record: RbdVolume;
  readonly #image: BlockImage;
  readonly #dir: string;
  #onWake: (() => void) | undefined;
  #isStopped = false;
  #mayBeAttached = true;
  #detached: string | null = null;
  #releasingSinceMs: number | undefined;
  #stopHeartbeats: ((isReleased: boolean) => void) | undefined;
  #releaseWait: ReleaseWait | undefined;
  #grownMb = 0;
  #retryMs = RBD_RETRY_MS_MIN;

  constructor(options: HolderOptions, record: RbdVolume) {
    this.#options = options;
    this.#record = record;
    this.#image = blockImageOf(record.rbd.assignment);
    this.#dir = options.core.settings.absoluteVolume(record.path);
  }

  /** Resolves when the record is gone or the agent has stopped. */
  async run(): Promise<void> {
    while (!this.#isStopped && this.#options.core.volumes.get(this.#record.path) === this.#record)
      await this.#step().catch((error: unknown) => this.#backOff(error));
  }

  wake(): void {
    this.#onWake?.();
  }

  /** The mount outlives the agent process. */
  stop(): void {
    this.#isStopped = true;
    this.#stopHeartbeats?.(false);
    this.wake();
  }

  reportProblem(): void {
    const { image, epoch } = this.#record.rbd.assignment;
    this.#options.send({ step: "problem", image, epoch, problem: this.problem });
  }

  /** Whether an agent that shuts down has nothing left to wait for. */
  get isSettled(): boolean {
    return !this.#mayBeAttached || this.problem !== null;
  }

  async #step(): Promise<void> {
    const { phase, rbd } = this.#record;
    if (rbd.mount?.isStale === false)
      return await (phase === "ready" ? this.#watch(rbd.mount.address) : this.#recover(rbd.mount.address));
    if (this.#mayBeAttached || phase === "kept") return await this.#release();
    if (this.#isWanted()) return await this.#acquire();
    this.#setProblem(null);
    await this.#until(() => this.#isWanted() || this.#record.phase === "kept");
  }

  /** An assignment alone fences nobody: after a restore of the masters, the real holder may just be absent. */
  #isWanted(): boolean {
    const { core } = this.#options;
    const isAllowed =
      this.#record.phase !== "kept" && core.shutdown === null && core.cephAccess !== undefined;
    return isAllowed && (this.jobs.size > 0 || isNeeded(core, this.#record.path));
  }

  async #acquire(): Promise<void> {
    const { rbd } = this.#record;
    const { assignment } = rbd;
    const { epoch } = assignment;
    const isCurrent = () => !this.#isStopped && rbd.assignment.epoch === epoch && this.#isWanted();
    if (this.#releaseWait?.epoch !== epoch) this.#releaseWait = new ReleaseWait(this.#options.clock, epoch);
    if (assignment.awaitsRelease && !this.#releaseWait.isOver)
      return await this.#awaitRelease(this.#releaseWait, isCurrent);
    const claim = (address: string) => this.#claim(assignment, address, isCurrent);
    const takeover = { ...this.#context(), detached: this.#detached, isCurrent, claim };
    this.#mayBeAttached = true;
    this.#grownMb = 0;
    const address = await takeOver(takeover);
    if (address === null) return;
    this.#setProblem(null);
    await this.#change({ address, epoch });
  }

  async #awaitRelease(wait: ReleaseWait, isCurrent: () => boolean): Promise<void> {
    const hasEnded = () => !isCurrent() || !this.#record.rbd.assignment.awaitsRelease;
    if (await this.#until(hasEnded, RBD_RELEASE_MS_MAX)) return;
    const { storage, access, assignment } = this.#context();
    await wait.check(assignment.holder, storage.describe(access, this.#image));
    this.#setProblem(null);
  }

  async #claim(
    { image, epoch, holder: formerAddress }: RbdAssignment,
    address: string,
    isCurrent: () => boolean,
  ): Promise<boolean> {
    const holder = () => this.#record.rbd.assignment.holder;
    const isDecided = () => !isCurrent() || (holder() !== null && holder() !== formerAddress);
    while (!isDecided()) {
      this.#options.send({ step: "claim", image, epoch, formerAddress, address });
      await this.#until(isDecided, RBD_CLAIM_REPEAT_MS);
    }
    return isCurrent() && holder() === address;
  }

  /** Needs neither Ceph nor a master. */
  async #recover(address: string): Promise<void> {
    const { epoch } = this.#record.rbd.assignment;
    await this.#change((await this.#isMounted(address)) ? { address, epoch } : "lost");
  }

  async #isMounted(address: string): Promise<boolean> {
    const found = await this.#options.storage.inspect(this.#image, this.#dir);
    return found?.isMounted === true && found.address === address;
  }

  /** The log does not know of every fence, and a partitioned agent does not hear from the log. */
  async #watch(address: string): Promise<void> {
    const { core, storage } = this.#options;
    const record = this.#record;
    const mustGrow = () => this.#access !== undefined && this.#grownMb < record.rbd.assignment.sizeMb;
    const isIdle = () =>
      (core.shutdown !== null || (core.drain !== null && this.jobs.size === 0)) &&
      !isNeeded(core, record.path);
    await this.#until(() => record.phase !== "ready" || mustGrow() || isIdle(), checkIntervalMs(core));
    if (this.#isStopped || record.phase !== "ready") return;
    if (isIdle()) return await this.#change("idle");
    if (!(await this.#isMounted(address)) || (await this.#isFenced(address)))
      return await this.#change("lost");
    const { sizeMb } = record.rbd.assignment;
    if (mustGrow()) {
      await grow(this.#context()).catch((cause: unknown) => {
        throw new Error(`cannot resize it to ${sizeMb} MB: ${errorMessage(cause)}`, { cause });
      });
      this.#grownMb = sizeMb;
    }
    this.#setProblem(null);
    const usage = await storage.usage(this.#image, this.#dir).catch(() => undefined);
    if (usage !== undefined) core.volumeUsage.set(record, { ...usage, sizeMb });
    core.fullVolumes[usage && usage.usedMb >= sizeMb * RBD_FULL_FRACTION ? "add" : "delete"](record);
  }

  /** Null if Ceph does not respond. */
  async #isFenced(address: string): Promise<boolean | null> {
    const access = this.#access;
    return access !== undefined && (await this.#options.storage.isFenced(access, address).catch(() => null));
  }

  async #untilUnused(): Promise<void> {
    const { path, rbd } = this.#record;
    const isUnused = () =>
      mountUsers(this.#options.core, path).length === 0 && ![...this.jobs].some((job) => job.isStarted);
    while (!this.#isStopped && !isUnused()) {
      if (rbd.mount === undefined || (await this.#isFenced(rbd.mount.address))) await this.#change("lost");
      await this.#until(isUnused, RBD_CHECK_MS_PER_VOLUME);
    }
  }

  async #release(): Promise<void> {
    const { storage, send } = this.#options;
    const { rbd } = this.#record;
    await this.#untilUnused();
    const found = await storage.inspect(this.#image, this.#dir);
    if (found !== null) await this.#detach(found.address);
    if (this.#isStopped) return;
    // A client that has vanished keeps its key in the metadata, so the next holder still fences it.
    const address = found?.address ?? rbd.mount?.address;
    if (address !== undefined) send({ step: "released", image: this.#image.name, address });
    this.#mayBeAttached = false;
    this.#releasingSinceMs = undefined;
    this.#stopHeartbeats?.(true);
    this.#stopHeartbeats = undefined;
    await this.#change("released");
  }

  /** While Ceph is down, the client keeps its cached data. */
  async #detach(address: string | null): Promise<void> {
    const { storage, clock } = this.#options;
    const access = this.#access;
    this.#releasingSinceMs ??= clock.monotonicMs();
    const isOverdue = clock.monotonicMs() - this.#releasingSinceMs >= RBD_RELEASE_MS_MAX;
    const isFenced = address !== null && (await this.#isFenced(address));
    const isForced = address === null || isFenced === true || (isOverdue && isFenced !== null);
    if (this.#isStopped) return;
    if (!isForced)
      this.#stopHeartbeats ??= startHeartbeats(clock, address, async (key, value) =>
        storage.setMetadata(this.#context().access, this.#image, key, value),
      );
    await storage.unmount(this.#image, this.#dir, isForced);
    await storage.detach(this.#image, isForced);
    // A client that was forced out may have writes in flight. While its key stays, the next holder fences it.
    if (access === undefined || address === null || (isForced && !isFenced)) return;
    this.#detached = address;
    await storage.setMetadata(access, this.#image, CLIENT_KEY_PREFIX + address, null).catch(() => undefined);
  }

  get #access(): CephAccess | undefined {
    const { cephAccess } = this.#options.core;
    return typeof cephAccess === "object" ? cephAccess : undefined;
  }

  #context() {
    const { storage, core } = this.#options;
    if (typeof core.cephAccess !== "object") throw new Error(core.cephAccess);
    return { storage, access: core.cephAccess, assignment: this.#record.rbd.assignment, dir: this.#dir };
  }

  async #change(change: MountChange): Promise<void> {
    await this.#options.change(this.#record.path, change);
  }

  async #backOff(error: unknown): Promise<void> {
    if (this.#isStopped) return;
    // Only a release that keeps being refused is forced. After a timeout, the kernel is still writing.
    if (error instanceof CephTimeoutError) this.#releasingSinceMs = undefined;
    const problem = errorMessage(error).slice(0, RBD_PROBLEM_CHARACTERS_MAX);
    if (problem !== this.problem)
      this.#options.logger.warn("Ceph volume operation failed", { image: this.#image.name, problem });
    this.#setProblem(problem);
    await this.#change("failed");
    const { phase } = this.#record;
    await this.#until(() => this.#record.phase !== phase, this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RBD_RETRY_MS_MAX);
  }

  #setProblem(problem: string | null): void {
    if (problem === null) this.#retryMs = RBD_RETRY_MS_MIN;
    if (problem === null && this.problem === null) return;
    this.problem = problem;
    this.reportProblem();
  }

  /** Resolves to false at the timeout. The condition is checked after each change of the agent's records. */
  #until(holds: () => boolean, timeoutMs?: number): Promise<boolean> {
    return new Promise((resolve) => {
      const finish = (isInTime: boolean) => {
        timer?.cancel();
        this.#onWake = undefined;
        resolve(isInTime);
      };
      const timer =
        timeoutMs === undefined ? undefined : this.#options.clock.after(timeoutMs, () => finish(false));
      this.#onWake = () => {
        if (this.#isStopped || holds()) finish(true);
      };
      this.#onWake();
    });
  }
}
