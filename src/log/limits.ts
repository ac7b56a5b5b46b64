// The log's limits and their defaults.

export interface LogLimits {
  /** A segment is closed before it would grow beyond this. */
  readonly segmentBytesMax: number;
  /** The payload limit of one entry. */
  readonly entryBytesMax: number;
  /** The limit on records per write and fsync. Must fit the largest entry. */
  readonly batchBytesMax: number;
  /**
   * The limit on bytes that are appended but not yet durable. Exceeding it is a bug: the user of the log must watch
   * `pendingBytes`.
   */
  readonly pendingBytesMax: number;
  /** Zeros are preallocated so that most fsyncs need not update the file size. 0 disables preallocation. */
  readonly preallocateBytes: number;
  /** The payload size of a checksummed snapshot block, which is also the unit of reading. */
  readonly snapshotBlockBytes: number;
  /** The number of snapshots to retain. */
  readonly snapshotsRetained: number;
  /** The number of quarantined corrupt files to retain. */
  readonly corruptFilesRetained: number;
}

const MIB = 1024 * 1024;

export const DEFAULT_LOG_LIMITS: LogLimits = {
  segmentBytesMax: 64 * MIB,
  entryBytesMax: 8 * MIB,
  batchBytesMax: 16 * MIB,
  pendingBytesMax: 128 * MIB,
  preallocateBytes: MIB,
  snapshotBlockBytes: 256 * 1024,
  snapshotsRetained: 2,
  corruptFilesRetained: 16,
};

/** The length limit of a member id in UTF-16 code units. The id must fit in a segment header. */
export const MEMBER_ID_UNITS_MAX = 200;

/** After a read error, a file is read in blocks of this size to locate the bad block. */
export const SALVAGE_BLOCK_BYTES = 4096;
/** Read attempts per block before it counts as lost. */
export const SALVAGE_ATTEMPTS_MAX = 3;

/** The length limit of a Raft group id. */
export const GROUP_CHARACTERS_MAX = 64;

/** The chunk size for compressing archived and exported files. */
export const COMPRESSION_CHUNK_BYTES = MIB;
/** The initial retry delay of the archive. It doubles after each failure. */
export const ARCHIVE_RETRY_MS_MIN = 1000;
/** The maximum retry delay of the archive. */
export const ARCHIVE_RETRY_MS_MAX = 300_000;
/** The upper bound on a chunk's size after compression. */
export const COMPRESSED_CHUNK_BYTES_MAX = 2 * MIB;
/** How often the archive checks the free space of its disk. */
export const ARCHIVE_CHECK_MS = 10_000;
/** A full disk deletes no younger history, which may explain the outage: a week. */
export const ARCHIVE_AGE_MS_MIN = 7 * 86_400_000;
