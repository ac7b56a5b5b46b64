// Limits of the copying of named volumes between agents.

/** How often an agent looks at its moves. A change adds at most this to the downtime. */
export const MOVE_CHECK_MS = 100;
/** How often an agent repeats its latest report. */
export const MOVE_REPORT_MS = 1_000;

/** Passes over a volume while its tasks run. They end earlier once one is short, or no shorter than the one before. */
export const LIVE_PASSES_MAX = 5;
export const SHORT_PASS_MS = 1_000;

/** Passes that may fail in a row before the move is rolled back. */
export const FAILED_PASSES_MAX = 5;

/** Files of one volume that are remembered between passes. The others are compared by content in every pass. */
export const MANIFEST_FILES_MAX = 2_000_000;

/** A file of this size is updated by the digests of its blocks. That costs a connection for each. */
export const LARGE_FILE_BYTES_MIN = 4 * 2 ** 20;
export const BLOCK_BYTES = 32 * 2 ** 10;
export const BLOCKS_PER_READ = 64;
/** The digests that the target keeps for one volume: 128 MB, for 256 GB of files. It reads further files when it needs them. */
export const DIGESTED_BLOCKS_MAX = 2 ** 23;

/** TCP keepalive finds a peer that has vanished. rsync itself may be silent for long while it reads a large file. */
export const PEER_KEEPALIVE_MS = 10_000;
export const PEER_CONNECT_TIMEOUT_MS = 10_000;

/** The digests by which two listings are compared. The lines of one are sent to name a difference. */
export const LISTING_BUCKETS = 1_024;
