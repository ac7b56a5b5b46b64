// Limits on the connections that a process accepts. They are counted in open files.

/** From accepting a connection to the end of its first request's headers, including the TLS handshake. */
export const FIRST_REQUEST_TIMEOUT_MS = 30_000;
/** A higher limit on open files counts as this one, because connections also take memory. */
export const OPEN_FILES_MAX = 131_072;
/** The limit on open files on a system without /proc. */
export const OPEN_FILES_DEFAULT = 10_240;
/** How often the limit on open files is read again, so that `prlimit` needs no restart. */
export const OPEN_FILES_REFRESH_MS = 1_000;
/** Set aside for Node and the process's own files, before the shares below are taken. */
export const OWN_FILES_MIN = 256;
/** The pool of a process's main thread. The rest is for files, outgoing connections and the other threads. */
export const MAIN_POOL_SHARE = 7 / 8;
/** The pool of a master's Raft thread, and that of its DNS thread. */
export const THREAD_POOL_SHARE = 1 / 32;
/** Enough for all members of a Raft group. */
export const POOL_FILES_MIN = 64;
/** Agents may fill this part of a master's pool, which leaves room for admins. */
export const AGENTS_SHARE_MAX = 15 / 16;
/** The part of a pool that the API connections of one namespace or user may fill. */
export const CLIENT_SHARE_MAX = 1 / 4;
/** The part of a pool that unauthenticated connections may fill. */
export const UNAUTHENTICATED_SHARE_MAX = 3 / 4;
/** The part of a full pool that they keep, because every client starts as one of them. */
export const UNAUTHENTICATED_SHARE_MIN = 1 / 8;
/** Bounds the memory that clients without a credential can take. */
export const UNAUTHENTICATED_CONNECTIONS_MAX = 16_384;
/** The connections that one eviction examines to find an idle one. More than a namespace's default `streams`. */
export const EVICTION_SCAN_MAX = 512;
/** The two connections of a Mesos client open within this time. */
export const CONNECTION_PAIR_MS = 5_000;
/**
 * Connections that wait to be accepted; the kernel caps it at net.core.somaxconn. With Node's default of 511, the kernel
 * drops connection attempts after a failover, and each drop costs the client at least a second.
 */
export const LISTEN_BACKLOG = 4_096;
/** New connections delay a step of a master's other work for this long, or for the turns below. Milliseconds. */
export const ACCEPT_BURST_MS_MAX = 200;
/** That time ends no burst before this many turns of the event loop. */
export const ACCEPT_BURST_TURNS_MIN = 16;
