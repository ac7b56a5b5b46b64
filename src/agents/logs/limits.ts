// Limits of log rotation, the log index and the logs endpoint.

/** The defaults of `max-size` and `max-file`, which are the kubelet's. */
export const LOG_SIZE_BYTES_DEFAULT = 10_485_760;
export const LOG_FILES_DEFAULT = 5;
/** Interval between rotations of a stream that exceeds its limit. */
export const LOG_ROTATION_MS = 500;
/** How long rotation spares unread output after a launch, an agent restart or a read, so that clients can catch up. */
export const LOG_HOLD_MS = 5_000;
/** The most output per stream, beyond its limit, that is retained for slow clients. */
export const LOG_HOLD_BYTES_MAX = 1_073_741_824;
/** A task that causes more inotify events per second is polled instead, which bounds the agent's CPU time. */
export const LOG_EVENTS_PER_SECOND_MAX = 50;
/** Poll interval for such a task, and for a task whose files cannot be watched. */
export const LOG_POLL_MS = 100;
/** At this many records (24 bytes each), an index is compacted. */
export const LOG_INDEX_RECORDS_MAX = 65_536;
/** How far to search for a line boundary. */
export const LOG_LINE_BYTES_MAX = 16_384;
export const LOG_CHUNK_BYTES = 262_144;
