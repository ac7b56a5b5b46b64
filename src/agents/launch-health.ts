// Finds out whether the agent can launch tasks at all. A failed launch proves nothing, because the task's definition may
// be wrong. It only starts a probe, which launches a container that no user has defined.
import { DISK_FULL_BYTES } from "../contract/limits.ts";
import { type DiskStatus, inodePressureOf } from "../contract/metrics/disk-pressure.ts";
import { errorMessage, mentionsFullDisk } from "../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../kernel/ports.ts";
import { LAUNCH_DISK_FRACTION_MIN, LAUNCH_PROBE_INTERVAL_MS } from "./limits.ts";
import type { RuntimeFailureCode } from "./runtime.ts";

export interface LaunchHealthOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly diskStatus?: () => DiskStatus | null;
  /** Rejects if the agent cannot launch a container. */
  readonly probeLaunch?: () => Promise<void>;
}

export class LaunchHealth {
  readonly #options: LaunchHealthOptions;
  #probeError: string | undefined;
  /** Set until the scheduled probe has ended. */
  #timer: Timer | undefined;
  #probing: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: LaunchHealthOptions) {
    this.#options = options;
  }

  /** Why the agent cannot launch tasks, or undefined if it can. */
  problem(): string | undefined {
    const disk = this.#options.diskStatus?.();
    if (disk != null && inodePressureOf(disk) === "full") return "its disk has run out of inodes";
    const isFull =
      disk != null && disk.freeBytes < Math.min(DISK_FULL_BYTES, disk.sizeBytes * LAUNCH_DISK_FRACTION_MIN);
    // A probe can fail before the next measurement of the disk.
    return isFull || mentionsFullDisk(this.#probeError ?? "") ? "its disk is full" : this.#probeError;
  }

  onLaunchFailed(code: RuntimeFailureCode): void {
    // A launch that got as far as its command has passed all that the probe tests. The probe uses no GPU.
    if (code !== "command-not-found" && code !== "gpu-unavailable") this.#schedule();
  }

  /** Resolves when no container of a probe is left. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#probing;
  }

  #schedule(): void {
    const { clock, probeLaunch } = this.#options;
    if (probeLaunch === undefined || this.#isStopped) return;
    this.#timer ??= clock.after(LAUNCH_PROBE_INTERVAL_MS, () => {
      this.#probing = this.#probe(probeLaunch);
    });
  }

  async #probe(probeLaunch: () => Promise<void>): Promise<void> {
    // Starts a measurement. The last one is as old as the last ping, and a shim that fails on a full disk cannot say why.
    this.#options.diskStatus?.();
    const error = await probeLaunch().then(() => undefined, errorMessage);
    if (error !== undefined && this.#probeError === undefined)
      this.#options.logger.error("the agent cannot launch tasks", { error });
    this.#probeError = error;
    this.#timer = undefined;
    if (error !== undefined) this.#schedule();
  }
}
