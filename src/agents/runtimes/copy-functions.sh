# `copy N` copies stdin to stdout, which must be the same file as descriptor N. It keeps reading when the disk is full,
# reports how much output was dropped, and returns only on EOF.

# shellcheck disable=SC2059 # the notice is a format
note() { printf "$DISK_FULL_NOTICE" "$missing"; }

# If the notice does not fit either, it overwrites the last bytes of the file.
note_at_end() {
  note 2>/dev/null && return
  bytes=$(note | wc -c)
  size=$(wc -c <"$file")
  [ "$size" -lt "$bytes" ] || note | dd bs=1 seek=$((size - bytes)) conv=notrunc of="$file" 2>/dev/null
}

# Waits for output and discards it for a while. Fails at EOF.
skip() {
  first=$(dd bs="$OUTPUT_BLOCK_BYTES" count=1 2>/dev/null | wc -c)
  [ "$first" -gt 0 ] || return 1
  missing=$((missing + first + $(timeout -s INT "$OUTPUT_RETRY_S" dd bs="$OUTPUT_BLOCK_BYTES" 2>/dev/null | wc -c)))
}

copy() {
  file=/proc/self/fd/$1
  missing=0
  # The Rust dd would truncate the file at its end, or with conv=notrunc hold output back until a block is full.
  while ! cat 2>/dev/null; do
    # cat does not report how much of its last block was lost, so count one byte.
    missing=$((missing + 1))
    while :; do
      skip || break 2
      note 2>/dev/null && break
    done
    missing=0
  done
  [ "$missing" -eq 0 ] || note_at_end
}
