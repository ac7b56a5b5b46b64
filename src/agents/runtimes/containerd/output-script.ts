// The script that copies container output to the sandbox files. containerd's own copying stops after the first failed
// write, and the container then blocks on its next write. The shim instead runs this script as a logging binary for
// each container. It keeps reading when the disk is full, reports how much output was dropped, and exits only on EOF.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { OUTPUT_BLOCK_BYTES, OUTPUT_RETRY_S } from "../limits.ts";
import { replaceUnlessFull } from "../state-file.ts";

/**
 * Descriptors 3 and 4 are the container's stdout and stderr; writing a byte to 5 lets the container start. The files
 * are opened once, before that, because the task could later replace them.
 */
const SCRIPT = `trap '' HUP PIPE TERM
exec 6>>"$1/stdout" 7>>"$1/stderr" || exit 1
echo >&5
exec 5>&-

note() { printf '\\n[tepui: the disk was full: at least %s bytes of output are missing here]\\n' "$missing"; }

# If the notice does not fit either, it overwrites the last bytes of the file.
note_at_end() {
  note 2>/dev/null && return
  bytes=$(note | wc -c)
  size=$(wc -c <"$file")
  [ "$size" -lt "$bytes" ] || note | dd bs=1 seek=$((size - bytes)) conv=notrunc of="$file" 2>/dev/null
}

# Waits for output and discards it for a while. Fails at EOF.
skip() {
  first=$(dd bs=${OUTPUT_BLOCK_BYTES} count=1 2>/dev/null | wc -c)
  [ "$first" -gt 0 ] || return 1
  missing=$((missing + first + $(timeout -s INT ${OUTPUT_RETRY_S} dd bs=${OUTPUT_BLOCK_BYTES} 2>/dev/null | wc -c)))
}

copy() {
  file=/proc/$$/fd/$1
  missing=0
  # dd does not report how much of its last block was lost, so count one byte.
  while ! dd bs=${OUTPUT_BLOCK_BYTES} 2>/dev/null; do
    missing=$((missing + 1))
    while :; do
      skip || break 2
      note 2>/dev/null && break
    done
    missing=0
  done
  [ "$missing" -eq 0 ] || note_at_end
}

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
