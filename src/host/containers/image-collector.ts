// Removes unused images when containerd's disk is nearly full.
import { statfs } from "node:fs/promises";
import type { Agent } from "../../agents/agent-types.ts";
import type { Clock, Logger, Timer } from "../../kernel/ports.ts";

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
  let timer: Timer | null = null;
  const check = async (): Promise<void> => {
    const { bavail, blocks } = await statfs(dir);
    if (bavail >= headroom * blocks) return;
    const images = await agent.pruneImages(excluded);
    logger.info("images pruned", { images: images.length, freeBefore: bavail / blocks });
  };
  const schedule = (): void => {
    timer = clock.after(intervalMs, () => {
      check()
        .catch((error: unknown) => logger.warn("images not pruned", { dir, reason: String(error) }))
        .finally(() => {
          if (timer !== null) schedule();
        });
    });
  };
  schedule();
  return () => {
    timer?.cancel();
    timer = null;
  };
}
