// Limits and intervals of the etcd adapter.

/** The key and value of one write; etcd's default. Larger writes are rejected. */
export const ETCD_REQUEST_BYTES_MAX = 1.5 * 1024 * 1024;
/** A key, with its prefix in the store, must fit STORE_KEY_CHARACTERS_MAX. */
export const ETCD_KEY_BYTES_MAX = 1_000;
/**
 * The uncompressed objects of one cluster. Further objects are rejected. Even if they are all incompressible Secrets,
 * they take less than half of STORE_OWNER_CHARACTERS_MAX.
 */
export const ETCD_QUOTA_BYTES_MAX = 64 * 1024 * 1024;
/** How far a write may exceed the quota, for each step of its priority. See quota.ts. */
export const QUOTA_HEADROOM_BYTES = 2 * 1024 * 1024;
/** While the store is full, an update may still grow by this much: enough for a status or a deletion timestamp. */
export const FULL_STORE_GROWTH_BYTES_MAX = 16 * 1024;
/** Counted for each object in addition to its key and value. */
export const OBJECT_OVERHEAD_BYTES = 150;
/** Replaced values that are retained for watches and for reads at past revisions. The oldest are compacted. */
export const HISTORY_BYTES_MAX = 64 * 1024 * 1024;
export const HISTORY_REVISIONS_MAX = 100_000;
/** Writes that wait for the store. Further ones are rejected. */
export const UNCOMMITTED_BYTES_MAX = 64 * 1024 * 1024;
/** One gRPC request message. */
export const GRPC_MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** HTTP/2's flow-control window for requests. */
export const GRPC_WINDOW_BYTES = 4 * 1024 * 1024;
/** Unsent responses on one connection, in megabytes. Further streams are refused. */
export const GRPC_SESSION_MEGABYTES_MAX = 512;
/** A watch response ends with the event that exceeds this size. */
export const WATCH_RESPONSE_BYTES_TARGET = 1024 * 1024;
export const WATCHES_PER_STREAM_MAX = 10_000;
/** Between two progress notifications of an idle watch; kubeadm's setting for etcd. */
export const WATCH_PROGRESS_INTERVAL_MS = 5_000;
/** Between two checks for expired keys and for a later term. */
export const TICK_INTERVAL_MS = 500;
/** Connections are closed if the masters do not confirm the term for this long, so that clients look for a new leader. */
export const CONFIRMATION_TIMEOUT_MS = 10_000;
/** Expired keys that one check deletes. */
export const EXPIRIES_PER_TICK_MAX = 5_000;
/** etcd's maximum. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;
/** The time that an API server has after a failover to renew its key in /registry/masterleases. */
export const MASTER_LEASE_GRACE_MS = 30_000;
/** Revisions that one write to the store reserves. */
export const REVISIONS_RESERVED = 100_000;
/** Smaller values are not compressed. */
export const COMPRESSED_BYTES_MIN = 1024;
/** Below the store's limit for a value. */
export const CHUNK_CHARACTERS_MAX = 512 * 1024;
