// Reports the progress of a pull to every launch that is waiting for the image.
import type { Descriptor } from "../methods.ts";
import type { BlobSource } from "./content-store.ts";

const TOLD_EVERY_MS = 2_000;
const BYTES_PER_MB = 1_000_000;

export type Tell = (line: string) => void;

export class PullProgress {
  readonly #waiting = new Map<string, Set<Tell>>();

  /** Sends the image's pull progress to `report` while `work` runs. */
  async during<T>(name: string, tell: Tell, work: () => Promise<T>): Promise<T> {
    const others = this.#waiting.get(name) ?? new Set();
    this.#waiting.set(name, others.add(tell));
    try {
      return await work();
    } finally {
      others.delete(tell);
      if (others.size === 0) this.#waiting.delete(name);
    }
  }

  of(name: string): PullTeller {
    const startedMs = performance.now();
    const tell = (line: string): void => {
      for (const each of this.#waiting.get(name) ?? []) each(line);
    };
    tell(`Pulling ${name}`);
    return {
      downloads: (layers) => countedSource(layers, tell),
      done: () => tell(`Pulled ${name} in ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`),
    };
  }
}

export interface PullTeller {
  /**
   * Returns a wrapper that counts the bytes read from a source.
   * @param layers all layers that may need to be downloaded
   */
  downloads(layers: readonly Descriptor[]): (source: BlobSource) => BlobSource;
  done(): void;
}

function countedSource(layers: readonly Descriptor[], tell: Tell): (source: BlobSource) => BlobSource {
  const total = layers.reduce((sum, { size }) => sum + size, 0);
  let bytes = 0;
  let toldMs = performance.now();
  return (source) => async (target, offset) => {
    await source(target, offset);
    bytes += target.length;
    if (performance.now() - toldMs > TOLD_EVERY_MS) {
      toldMs = performance.now();
      tell(`${(bytes / BYTES_PER_MB).toFixed(1)} of at most ${(total / BYTES_PER_MB).toFixed(1)} MB`);
    }
  };
}
