// Bounds on what the codecs take from outside. The size of a whole body is bounded by who reads it from the socket.

/** Request line and headers together, on every HTTP port; more is a 431. Bytes. */
export const REQUEST_HEAD_BYTES_MAX = 32 * 1024;
/** From a request's first byte to the end of its headers, on every HTTP port; then it is a 408. Milliseconds. */
export const REQUEST_HEAD_TIMEOUT_MS = 30_000;
/** From a request's first byte to its last, on every HTTP port; then it is a 408. Milliseconds. */
export const REQUEST_TIMEOUT_MS = 60_000;
/** So much of a refused body is read, so that its client gets the answer; then the connection is cut. Bytes. */
export const REFUSED_BODY_BYTES_MAX = 256 * 1024 * 1024;
/** A frame between agent and master that is larger breaks the connection; what it leads to fits one log entry. Bytes. */
export const AGENT_FRAME_BYTES_MAX = 4 * 1024 * 1024;
/** Messages within messages (protobuf), as in the C++ library that Mesos uses. Levels. */
export const PROTOBUF_DEPTH_MAX = 100;
/** Objects and arrays within each other (JSON). Levels. */
export const JSON_DEPTH_MAX = 200;
/** How much of the offending text an error message repeats. UTF-16 code units. */
export const ERROR_EXCERPT_CHARS_MAX = 256;
/** How many missing fields an error message names. */
export const MISSING_FIELDS_NAMED_MAX = 64;
/** Digits of a record's length in RecordIO: enough for any length up to 2^53. */
export const RECORD_LENGTH_DIGITS_MAX = 16;
/** Shorter answers are not compressed. Bytes. */
export const GZIP_BYTES_MIN = 1_024;
/** Largest record that is taken unless the caller says otherwise. Bytes. */
export const RECORD_BYTES_MAX = 64 * 1024 * 1024;
/** An HTTP connection that has been silent for so long is probed by TCP; it ends if the other machine is gone. Milliseconds. */
export const SILENT_PEER_PROBE_MS = 60_000;
/** Of a file that a server shows, in one answer of /files/read when no length is asked for. Bytes. */
export const READ_BYTES_DEFAULT = 64 * 1024;
/** The most of a file in one answer of /files/read. Bytes. */
export const READ_BYTES_MAX = 1024 * 1024;
/** Characters in a role's path; Mesos itself has no bound. */
export const ROLE_CHARACTERS_MAX = 1_024;
/** Levels of a role's path: every level is a role of its own, with sums over all below it. */
export const ROLE_LEVELS_MAX = 32;
