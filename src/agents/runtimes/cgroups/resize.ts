// Updates the limits of a cgroup that has processes.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Setting } from "./settings.ts";

/** Rejects if the kernel rejects a limit. Asynchronous, because lowering a memory limit blocks during reclaim. */
export async function resizeCgroup(dir: string, settings: readonly Setting[]): Promise<void> {
  const write = ({ file, value }: Setting) => writeFile(join(dir, file), value, { flag: "r+" });
  // cgroup v1 requires the memory+swap limit to be raised first and lowered last. Writing twice handles both cases.
  for (const setting of settings) await write(setting).catch(() => undefined);
  for (const setting of settings) {
    if (!setting.optional || existsSync(join(dir, setting.file))) await write(setting);
  }
}
