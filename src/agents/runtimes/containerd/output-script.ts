// The script that copies container output to the sandbox files. containerd's own copying stops after the first failed
// write, and the container then blocks on its next write. The shim instead runs this script as a logging binary for
// each container.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { COPY_FUNCTIONS } from "../copy-functions.ts";
import { replaceUnlessFull } from "../state-file.ts";

const SCRIPT = COPY_FUNCTIONS + readFileSync(new URL("./output.sh", import.meta.url), "utf8");

/**
 * Replaces the script by rename, because running shells are still reading the old file. On a full disk, the old script
 * stays in use.
 * @param dir absolute path
 * @returns the script's path
 */
export async function writeOutputScript(dir: string): Promise<string> {
  const path = join(dir, "output.sh");
  if (!(await replaceUnlessFull(path, SCRIPT)) && !existsSync(path))
    throw new Error(`cannot create ${path}: the disk is full`);
  return path;
}

/** The log URI for both streams. containerd passes the query's key and value as two arguments. */
export function logUri(script: string, sandbox: string): string {
  return `binary:///bin/sh?${encodeURIComponent(script)}=${encodeURIComponent(sandbox)}`;
}
