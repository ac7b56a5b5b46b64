// The shell functions with which both runtimes copy a task's output from a pipe to a file in its sandbox.
import { OUTPUT_BLOCK_BYTES, OUTPUT_RETRY_S } from "./limits.ts";

/** A format for printf. */
export const DISK_FULL_NOTICE =
  "\\n[tepui: the disk was full: at least %s bytes of output are missing here]\\n";

/**
 * `copy N` copies stdin to stdout, which must be the same file as descriptor N. It keeps reading when the disk is full,
 * reports how much output was dropped, and returns only on EOF.
 */
export const COPY_FUNCTIONS = `note() { printf '${DISK_FULL_NOTICE}' "$missing"; }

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
  file=/proc/self/fd/$1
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
`;
