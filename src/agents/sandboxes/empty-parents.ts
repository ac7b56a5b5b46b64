// Removes the directories of executors and frameworks that have no sandbox left. Each task would otherwise keep three inodes.
import { existsSync, rmdirSync, unlinkSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { dirname, join } from "node:path";

/** Relative to the work directory. Only the agent can write there. */
const RUNS = /^slaves\/[^/]+\/frameworks\/[^/]+\/executors\/[^/]+\/runs$/;
/** Up to the framework's directory. `frameworks` stays, because it records a former id of the agent. */
const LEVELS = 4;

/** Synchronous like the creation of a sandbox, so that the two cannot interleave. */
export function removeEmptyParents(workDir: string, runs: string): void {
  if (!RUNS.test(runs)) return;
  let directory = join(workDir, runs);
  const latest = join(directory, "latest");
  if (existsSync(latest)) return;
  succeeds(unlinkSync, latest);
  for (let level = 0; level < LEVELS && succeeds(rmdirSync, directory); level++)
    directory = dirname(directory);
}

export async function removeAllEmptyParents(workDir: string, isStopped: () => boolean): Promise<void> {
  const list = async (path: string) =>
    (isStopped() ? [] : await readdir(join(workDir, path)).catch(() => [])).map((name) => `${path}/${name}`);
  for (const agent of await list("slaves"))
    for (const framework of await list(`${agent}/frameworks`))
      for (const executor of await list(`${framework}/executors`))
        for (const runs of await list(executor)) removeEmptyParents(workDir, runs);
}

function succeeds(remove: (path: string) => void, path: string): boolean {
  try {
    remove(path);
    return true;
  } catch {
    return false;
  }
}
