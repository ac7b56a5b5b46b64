// The bounds of the programs that serve Ceph volumes.

/** For a connection to the monitors, and for one request. */
export const CEPH_RESPONSE_SECONDS_MAX = 10;
export const CEPH_COMMAND_MS_MAX = 20_000;
/** For work that grows with a file system's size, its journal or its cached data. */
export const FILE_SYSTEM_COMMAND_MS_MAX = 120_000;
/** For work that visits each object of an image. */
export const IMAGE_SCAN_MS_MAX = 6 * 3_600_000;
/** The blocklist takes about 60 bytes for each client. */
export const CEPH_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** Ceph's default is an hour, after which a frozen machine could write again. Ceph's timestamps end in 2106. */
export const FENCE_SECONDS = 30 * 365 * 86_400;
/** A device that completes no write for this long is stalled. */
export const PROBE_MS_MAX = 10_000;
/** The random reads with which an agent shows that it reaches all of an image. A pool has a few hundred placement groups. */
export const SAMPLED_BLOCKS = 2_048;
/** The share of its quota at which a pool is nearly full. Ceph has the same default for an OSD. */
export const POOL_NEARLY_FULL_FRACTION = 0.85;
