// Creates a named volume's data directory on first use.

import { chmod, mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDir } from "../../files/replace.ts";
import type { NamedVolumeMount } from "../runtime.ts";
import { DIR_MODE, exists } from "./contents/handles.ts";

/** The work in progress, by key: several containers may start at once. */
const inProgress = new Map<string, Promise<unknown>>();

/** Runs the work when no other work with that key is running. */
export async function exclusively<T>(key: string, work: () => Promise<T>): Promise<T> {
  while (inProgress.has(key)) await inProgress.get(key)?.catch(() => undefined);
  const result = work().finally(() => inProgress.delete(key));
  inProgress.set(key, result);
  return await result;
}

export function isLocked(key: string): boolean {
  return inProgress.has(key);
}

export async function ensureVolumeData(data: string, { name, initialized }: NamedVolumeMount): Promise<void> {
  if (await exists(data)) return;
  if (initialized || !(await exists(dirname(data)))) {
    throw new Error(
      `the data of volume "${name}" is missing on this agent. Restore the directory, or run ` +
        `\`tepui volume rm ${name}\` to start again with an empty volume`,
    );
  }
  await mkdir(data, DIR_MODE);
  await chmod(data, DIR_MODE);
  await syncDir(dirname(data));
}
