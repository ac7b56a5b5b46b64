// Reports the progress of a pull to every launch that is waiting for the image.
import type { Descriptor } from "../client/methods.ts";
import type { BlobSource } from "./content-store.ts";

const REPORT_INTERVAL_MS = 2_000;
const BYTES_PER_MB = 1_000_000;

export type ProgressListener = (line: string) => void;

export class PullProgress {
  readonly #listeners = new Map<string, Set<ProgressListener>>();

  /** Sends the image's pull progress to `report` while `work` runs. */
  async during<T>(name: string, report: ProgressListener, work: () => Promise<T>): Promise<T> {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(report));
    try {
      return await work();
    } finally {
      listeners.delete(report);
      if (listeners.size === 0) this.#listeners.delete(name);
    }
  }

  reporterFor(name: string): PullReporter {
    const startedMs = performance.now();
    const report = (line: string): void => {
      for (const each of this.#listeners.get(name) ?? []) each(line);
    };
    report(`Pulling ${name}`);
    return {
      report,
      downloads: (layers) => countedSource(layers, report),
      done: () => report(`Pulled ${name} in ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`),
    };
  }
}

export interface PullReporter {
  readonly report: ProgressListener;
  /**
   * Returns a wrapper that counts the bytes read from a source.
   * @param layers all layers that may need to be downloaded
   */
  downloads(layers: readonly Descriptor[]): (source: BlobSource, blob: Descriptor) => BlobSource;
  done(): void;
}

function countedSource(
  layers: readonly Descriptor[],
  report: ProgressListener,
): (source: BlobSource) => BlobSource {
  const total = layers.reduce((sum, { size }) => sum + size, 0);
  let bytes = 0;
  let reportedMs = performance.now();
  return (source) => async (target, offset) => {
    await source(target, offset);
    bytes += target.length;
    if (performance.now() - reportedMs > REPORT_INTERVAL_MS) {
      reportedMs = performance.now();
      report(`${(bytes / BYTES_PER_MB).toFixed(1)} of at most ${(total / BYTES_PER_MB).toFixed(1)} MB`);
    }
  };
}
