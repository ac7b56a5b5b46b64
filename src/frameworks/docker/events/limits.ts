// Limits of Docker's event stream.

/** Events retained per namespace for `since`, as in dockerd. */
export const EVENTS_RETAINED_MAX = 256;
/** A client that leaves more bytes unread is disconnected. */
export const EVENTS_UNREAD_BYTES_MAX = 8 * 1024 * 1024;
/** A stream with a later `until` ends after this time, the longest delay of a timer. Milliseconds. */
export const UNTIL_MS_MAX = 2 ** 31 - 1;
