// Connects an agent's GPU inventory to the machine.
import { rename, writeFile } from "node:fs/promises";
import type { GpuHost } from "../../agents/gpus/model.ts";
import { createGpuScanner } from "../../agents/gpus/scanner.ts";

export function createGpuHost(specDirs: readonly string[], offersAll: boolean): GpuHost {
  let published = "";
  return {
    offersAll,
    scan: createGpuScanner(specDirs),
    async publish(gpus) {
      const text = JSON.stringify(gpus);
      if (gpus.file === undefined || text === published) return;
      await writeFile(`${gpus.file}.new`, text);
      await rename(`${gpus.file}.new`, gpus.file);
      published = text;
    },
  };
}
