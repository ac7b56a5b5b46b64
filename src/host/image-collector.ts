// Removes unused images when containerd's disk is nearly full.
import { statfs } from "node:fs/promises";
import type { Agent } from "../agents/agent-types.ts";
import type { Clock, Timer, Tracer } from "../kernel/ports.ts";

export interface ImageCollection {
  /** The fraction of the disk to keep free, 0 to 1. */
  readonly headroom: number;
  /** containerd's image directory. */
  readonly folder: string;
  readonly intervalMs: number;
  /** Image references that are never removed. */
  readonly excluded: readonly string[];
}

/** @returns a function that stops the collector */
export function collectImages(
  { headroom, folder, intervalMs, excluded }: ImageCollection,
  agent: Pick<Agent, "pruneImages">,
  clock: Clock,
  tracer: Tracer,
): () => void {
  let timer: Timer | null = null;
  const look = async (): Promise<void> => {
    const { bavail, blocks } = await statfs(folder);
    if (bavail >= headroom * blocks) return;
    const images = await agent.pruneImages(excluded);
    tracer.info("images pruned", { images: images.length, freeBefore: bavail / blocks });
  };
  const again = (): void => {
    timer = clock.after(intervalMs, () => {
      look()
        .catch((error: unknown) => tracer.warn("images not pruned", { folder, reason: String(error) }))
        .finally(() => {
          if (timer !== null) again();
        });
    });
  };
  again();
  return () => {
    timer?.cancel();
    timer = null;
  };
}
