// Removes the sandboxes of terminated containers, oldest first, while the work directory's disk is nearly full.
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { LOW_DISK_CHECK_MS, LOW_DISK_SANDBOX_AGE_MS_MIN } from "../limits.ts";
import type { Sandboxes } from "../ports.ts";
import type { Core } from "../supervisor/core.ts";

export interface LowDiskOptions {
  /** The fraction of the disk to keep free. */
  readonly headroom: number;
  readonly sandboxes: Sandboxes;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The clock of the sandboxes' end times. */
  readonly steadyMs: () => number;
  readonly onRemoved: (path: string) => void;
}

/** @returns a function that stops the collector */
export function collectOnLowDisk(core: Core, options: LowDiskOptions): () => void {
  const { headroom, sandboxes, clock, logger } = options;
  let isStopped = false;
  const isLow = async () => !isStopped && ((await sandboxes.freeFraction?.()) ?? 1) < headroom;
  const warn = (error: unknown) => logger.warn("sandbox collection failed", { error: errorMessage(error) });
  // A standalone container may have reused the path.
  const isInUse = (path: string) => [...core.containers.values()].some(({ sandbox }) => sandbox === path);
  const remove = async (path: string) => {
    await sandboxes.remove(path);
    logger.info("sandbox removed because the disk is nearly full", { path });
    options.onRemoved(path);
  };
  // Removes the files before the record, because a full disk may have no room for a checkpoint.
  const collect = async () => {
    const endedBeforeMs = options.steadyMs() - LOW_DISK_SANDBOX_AGE_MS_MIN;
    const candidates = [...core.sandboxes.values()].filter(({ endedMs }) => endedMs <= endedBeforeMs);
    for (const { path } of candidates.sort((a, b) => a.endedMs - b.endedMs)) {
      if (!(await isLow())) return;
      if (!isInUse(path)) await remove(path).catch(warn);
    }
  };
  const round = async () => {
    await collect().catch(warn);
    if (!isStopped) timer = clock.after(LOW_DISK_CHECK_MS, () => void round());
  };
  let timer = clock.after(LOW_DISK_CHECK_MS, () => void round());
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
