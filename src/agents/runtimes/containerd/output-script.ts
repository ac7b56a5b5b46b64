// The script that copies container output to the sandbox files. containerd's own copying stops after the first failed
// write, and the container then blocks on its next write. The shim instead runs this script as a logging binary for
// each container.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { COPY_FUNCTIONS } from "../copy-functions.ts";
import { replaceUnlessFull } from "../state-file.ts";

/**
 * Descriptors 3 and 4 are the container's stdout and stderr; writing a byte to 5 lets the container start. The files
 * are opened once, before that, because the task could later replace them.
 */
const SCRIPT = `trap '' HUP PIPE TERM
exec 6>>"$1/stdout" 7>>"$1/stderr" || exit 1
echo >&5
exec 5>&-

${COPY_FUNCTIONS}
copy 7 <&4 >&7 &
copy 6 <&3 >&6
wait
`;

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
