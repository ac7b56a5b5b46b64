// Reports a pull's progress layer by layer, as Docker's clients display it.
import type { ImageProgress } from "../../../../../contract/images/api.ts";
import type { PullReporter } from "../pull-progress.ts";

const REPORT_INTERVAL_MS = 200;

export function layerReporter(report: (progress: ImageProgress) => void): PullReporter {
  const untouched = new Map<string, number>();
  return {
    report: (message) => report({ status: "message", message }),
    downloads: (layers) => {
      for (const { digest, size } of layers) untouched.set(digest, size);
      return (source, { digest: layer, size: total }) => {
        let reportedMs = Number.NEGATIVE_INFINITY;
        return async (target, offset) => {
          untouched.delete(layer);
          await source(target, offset);
          const current = offset + target.length;
          if (current < total && performance.now() - reportedMs < REPORT_INTERVAL_MS) return;
          reportedMs = performance.now();
          report({ status: current < total ? "downloading" : "complete", layer, current, total });
        };
      };
    },
    done: () => {
      for (const [layer, total] of untouched) report({ status: "exists", layer, total });
    },
  };
}
