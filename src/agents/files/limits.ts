// The limits of archives into and out of containers.

/** An uploaded archive, both as sent and decompressed. */
export const ARCHIVE_BYTES_MAX = 16 * 1024 ** 3;
/** The entries of an uploaded archive. An entry counts once more for each 256 bytes of its path. */
export const ARCHIVE_ENTRIES_MAX = 500_000;
/** Each file, directory and link counts as whole blocks of this size toward a namespace's limit. */
export const ENTRY_BYTES = 4_096;
/** A transfer that makes no progress for this long is aborted, because a download delays the layer's next task. */
export const ARCHIVE_STALL_MS = 60_000;
/** The time for containerd to compare a layer with its image. */
export const LAYER_DIFF_MS_MAX = 30 * 60_000;

/** Linux's limits: path_resolution(7). */
export const PATH_BYTES = 4_095;
export const NAME_BYTES = 255;
export const SYMLINKS_FOLLOWED = 40;
