// Finds restic, and refuses a version that cannot read the repository.
import { stat } from "node:fs/promises";
import { isAtLeast } from "../networks/configurations.ts";
import { run } from "../programs/run.ts";
import { findInstalled } from "../runtimes/programs.ts";

/** The first that reads repositories with compression, which later versions create. */
export const RESTIC_VERSION_MIN = "0.14";

/** By path and change time, because restic may be upgraded while the agent runs. */
const versions = new Map<string, string>();

export async function findRestic(): Promise<{ readonly path: string; readonly version: string }> {
  const path = await findInstalled("restic");
  if (path === undefined) throw new Error("restic is not installed (apt-get install restic)");
  const key = `${path} ${(await stat(path)).ctimeMs}`;
  const version = versions.get(key) ?? (await versionOf(path, "version"));
  versions.set(key, version);
  if (!isAtLeast(version, RESTIC_VERSION_MIN))
    throw new Error(`restic ${version} is too old: backups need ${RESTIC_VERSION_MIN} or newer`);
  return { path, version };
}

/** The first version number that the program prints. */
export async function versionOf(program: string, argument: string): Promise<string> {
  const stdout = await run([program, argument]);
  return /\d+(\.\d+)+/.exec(stdout)?.[0] ?? "0";
}
