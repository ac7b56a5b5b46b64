// Removes unused images, least recently used first, when containerd's disk is short of space or inodes.
import type { Agent } from "../../agents/agent-types.ts";
import { DISK_RECOVERY_FACTOR } from "../../contract/limits.ts";
import { freeFractionOf, measureDisk } from "../../contract/metrics/disk-space.ts";
import { repeat } from "../../kernel/concurrency/timers.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";

export interface ImageGcOptions {
  /** The fraction of the disk to keep free, 0 to 1. */
  readonly headroom: number;
  /** containerd's image directory. */
  readonly dir: string;
  readonly intervalMs: number;
  /** Image references that are never removed. */
  readonly excluded: readonly string[];
}

/** @returns a function that stops the collector */
export function startImageCollector(
  { headroom, dir, intervalMs, excluded }: ImageGcOptions,
  agent: Pick<Agent, "pruneImages">,
  clock: Clock,
  logger: Logger,
): () => void {
  const free = async () => freeFractionOf(await measureDisk(dir));
  // The collection of sandboxes may keep the same disk just above the headroom, so images must not wait for that.
  const needsRoom = async () => (await free()) < headroom * DISK_RECOVERY_FACTOR;
  const check = async (): Promise<void> => {
    if (!(await needsRoom())) return;
    const freeBefore = await free();
    const images = await agent.pruneImages(excluded, needsRoom);
    if (images.length > 0) logger.info("images pruned", { images: images.length, freeBefore });
  };
  // A wrong --image-dir fails every check.
  let lastReason = "";
  const warnOnce = (error: unknown): void => {
    if (String(error) !== lastReason) logger.warn("images not pruned", { dir, reason: String(error) });
    lastReason = String(error);
  };
  const timer = repeat(clock, intervalMs, () => check().catch(warnOnce));
  return () => timer.cancel();
}
