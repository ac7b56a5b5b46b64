// Limits on untrusted input. Each endpoint limits the total body size itself.

/** Request line plus headers, on every HTTP port. Exceeding it gives a 431. Bytes. */
export const REQUEST_HEAD_BYTES_MAX = 32 * 1024;
/**
 * From a request's first byte to the end of its headers, on every HTTP port. Exceeding it gives a 408. Milliseconds.
 */
export const REQUEST_HEAD_TIMEOUT_MS = 30_000;
/** From a request's first byte to its last, on every HTTP port. Exceeding it gives a 408. Milliseconds. */
export const REQUEST_TIMEOUT_MS = 60_000;
/**
 * How much of a rejected body is drained, so that the client sees the response, before the connection is closed. Bytes.
 */
export const REJECTED_BODY_BYTES_MAX = 256 * 1024 * 1024;
/** A larger frame between agent and master closes the connection. The resulting events fit in one log entry. Bytes. */
export const AGENT_FRAME_BYTES_MAX = 4 * 1024 * 1024;
/** Nesting depth of protobuf messages, as in the C++ library that Mesos uses. Levels. */
export const PROTOBUF_DEPTH_MAX = 100;
/** Nesting depth of JSON objects and arrays. Levels. */
export const JSON_DEPTH_MAX = 200;
/** How much of the invalid input an error message quotes. UTF-16 code units. */
export const ERROR_EXCERPT_CHARS_MAX = 256;
/** How many missing fields an error message names. */
export const MISSING_FIELDS_NAMED_MAX = 64;
/** Digits of a record's length in RecordIO: enough for any length up to 2^53. */
export const RECORD_LENGTH_DIGITS_MAX = 16;
/** Shorter responses are not compressed. Bytes. */
export const GZIP_BYTES_MIN = 1_024;
/** The default maximum size of a RecordIO record. Bytes. */
export const RECORD_BYTES_MAX = 64 * 1024 * 1024;
/** Idle time after which TCP keep-alive probes an HTTP connection. Milliseconds. */
export const TCP_KEEPALIVE_DELAY_MS = 60_000;
/** The default length of a /files/read response. Bytes. */
export const READ_BYTES_DEFAULT = 64 * 1024;
/** The maximum length of a /files/read response. Bytes. */
export const READ_BYTES_MAX = 1024 * 1024;
/** Characters in a role's path. Mesos has no limit. */
export const ROLE_CHARACTERS_MAX = 1_024;
/** Levels of a role's path. Each level is a role that aggregates its descendants. */
export const ROLE_LEVELS_MAX = 32;
/** The longest time that a service's instance keeps running after its removal from load balancers. */
export const SHUTDOWN_DELAY_SECONDS_MAX = 600;
/** The declared backends of one virtual address, over all its ports. A port without backends counts as one. */
export const DECLARED_BACKENDS_MAX = 1_000;
/** Tasks that receive the connections to one virtual address. It keeps a row within a frame. */
export const BACKENDS_PER_ADDRESS_MAX = 10_000;
/** A key or a hash of the cluster network's table, as an agent reports it. */
export const TABLE_KEY_CHARACTERS_MAX = 4_096;
/** The addresses that an agent reserves for one executor. It has 253. */
export const DELEGATED_ADDRESSES_MAX = 240;

/** A disk is low below this fraction of free space, as in the TepuiDiskNearlyFull alert, but only below DISK_LOW_BYTES. */
export const DISK_LOW_FRACTION = 0.1;
export const DISK_LOW_BYTES = 20 * 1024 ** 3;
/** A disk is full below this much free space. */
export const DISK_FULL_BYTES = 128 * 1024 ** 2;
/** A disk is also low below DISK_LOW_FRACTION of its inodes, but only below this many. */
export const DISK_LOW_INODES = 1_000_000;
/** A disk is also full if its free inodes are below both this number and this fraction. */
export const DISK_FULL_INODES = 10_000;
export const DISK_FULL_INODE_FRACTION = 0.02;
/** A low or full disk has recovered once its free space is this multiple of the threshold. */
export const DISK_RECOVERY_FACTOR = 1.25;
/** A namespace's members may send at once as many requests as its limit `requests` allows in this time. */
export const REQUEST_BURST_MS = 10_000;
/** How long a request waits at a namespace's limit `requests` or `streams`. Then it gets a 429. */
export const THROTTLE_WAIT_MS_MAX = 2_000;
/** How often a waiting request checks whether a stream has ended. */
export const THROTTLE_POLL_MS = 100;
/** How long the CLI and the SDK repeat a request that gets a 429. */
export const THROTTLED_RETRY_MS_MAX = 20_000;
/** The pause between those attempts. */
export const THROTTLED_RETRY_MS = 1_000;

/** How many reported addresses of masters a client keeps. */
export const KNOWN_MASTERS_MAX = 32;
/** How long a master reuses the list of members that it reports to clients. Milliseconds. */
export const MASTERS_REPORT_CACHE_MS = 200;
/** How often the ingress and the local proxies for Docker and Kubernetes ask for the members. Milliseconds. */
export const MASTERS_POLL_MS = 5_000;
