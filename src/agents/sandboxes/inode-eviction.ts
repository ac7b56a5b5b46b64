// Stops the container that has used up the agent's inodes. No task allocates inodes, so only one that has most of them offends.
import { inodePressureOf } from "../../contract/metrics/disk-pressure.ts";
import { EVICTION_INODE_FRACTION } from "../limits.ts";
import type { Sandboxes } from "../ports.ts";
import type { Core } from "../supervisor/core.ts";
import { runningContainers } from "./disk-consumers.ts";
import type { EvictionOptions } from "./disk-eviction.ts";

interface InodeEvictionOptions extends EvictionOptions {
  readonly sandboxes: Pick<Sandboxes, "space">;
  /** Removes what the agent keeps for convenience. */
  readonly collect: () => Promise<void>;
}

/** @returns a function that stops the watch */
export function evictOnInodePressure(core: Core, options: InodeEvictionOptions): () => void {
  const { clock, intervalMs, runtime, logger } = options;
  let isStopped = false;

  async function exhaustedInodes() {
    const space = await options.sandboxes.space?.().catch(() => undefined);
    return space !== undefined && inodePressureOf(space) === "full" ? space.inodes : undefined;
  }

  async function check(): Promise<void> {
    if ((await exhaustedInodes()) === undefined) return;
    await options.collect();
    const inodes = await exhaustedInodes();
    if (inodes === undefined) return;
    for (const { containerId: id, spec } of runningContainers(core)) {
      const used = (await runtime.inodeUsage?.(spec).catch(() => 0)) ?? 0;
      if (isStopped) return;
      if (used <= inodes.total * EVICTION_INODE_FRACTION) continue;
      logger.warn("stopping the container that uses up the inodes", { id, used, ...inodes });
      const usage = `the container's files use ${used} of its ${inodes.total}`;
      return options.onEvicted(id, `Evicted: the agent's disk has run out of inodes, and ${usage}`);
    }
  }

  const round = async (): Promise<void> => {
    await check();
    if (!isStopped) timer = clock.after(intervalMs, () => void round());
  };
  let timer = clock.after(intervalMs, () => void round());
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
