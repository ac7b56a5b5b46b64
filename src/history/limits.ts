// Limits of the history cache and of history responses.

/**
 * The minimum size of a segment. Replaying this many events takes about as long as decoding a state with 10,000 tasks.
 */
export const SEGMENT_EVENTS_MIN = 12_000;
/** A segment also needs this many events per task and agent, because decoding a large state dominates the seek time. */
export const SEGMENT_EVENTS_PER_OBJECT = 0.5;
/** With this many tasks and agents, a master caches past states only after a client has read one. */
export const LARGE_STATE_OBJECTS_MIN = 2_000;
/** A seek from a checkpoint replays at most this fraction of a segment. */
export const CHECKPOINTS_PER_SEGMENT = 6;
/** The states that one cursor keeps in memory. With 200,000 tasks, each takes about 10 MB more than the one before. */
export const CHECKPOINTS_MAX = 24;
/** The compressed size of the cache. What it evicts is rebuilt from the log when a query needs it. */
export const CACHE_BYTES_MAX = 1_073_741_824;
/** The compressed files that stay in memory, because the disk has no room for them. */
export const OVERFLOW_BYTES_MAX = 32 * 1_048_576;
/** The decoded marks in memory, measured as JSON. The summaries have the same amount again. */
export const DECODED_MARKS_BYTES_MAX = 16 * 1_048_576;
/** The uncompressed size of one segment. */
export const SEGMENT_BYTES_MAX = 1_073_741_824;
/** A segment's summary has all of its changes, and this many other marks for the time slider. */
export const MARKS_SAMPLED_MAX = 20;
/** The summaries that the time slider reads, spread evenly over its period. */
export const SUMMARIES_SAMPLED_MAX = 1_000;
/** One page of the timeline folds about this many marks. */
export const MARKS_FOLDED_MAX = 20_000;
/** The different details or hosts that a folded line names. */
export const MARK_DETAILS_LISTED_MAX = 5;
export const MARK_TEXT_CHARACTERS_MAX = 300;
/** The changed fields that a mark lists, and the length of their names and values. `compare` has all of them in full. */
export const MARK_FIELDS_MAX = 20;
export const MARK_VALUE_CHARACTERS_MAX = 120;
/** The differences of each kind in a comparison. */
export const COMPARED_ROWS_MAX = 200;
export const MARKS_PER_RESPONSE_MAX = 500;
export const EVENTS_PER_RESPONSE_MAX = 1_000;
/** The number of segments that one query searches, newest first. The response says how far back the search went. */
export const SEGMENTS_SEARCHED_MAX = 10;
/** The current and previous tasks of a service or job whose output the web UI merges. */
export const WORKLOAD_TASKS_MAX = 20;
export const ROWS_PER_RESPONSE_MAX = 1_000;
export const ROWS_PER_RESPONSE_DEFAULT = 100;
/** A what-if request simulates at most this many of the newest events, which takes a few seconds. */
export const WHATIF_EVENTS_MAX = 100_000;

/** The rows of the queue without stated demand that one response explains. Each reads all agents. */
export const UNSTATED_EXPLAINED_MAX = 20;

/** The time and the memory after which a master stops the thread of a what-if request. */
export const WHATIF_MS_MAX = 60_000;
export const WHATIF_HEAP_MB_MAX = 2_048;

/** How far `tepui why` searches for the first of a series of failures, and how many earlier tasks it examines. */
export const REGRESSION_SEGMENTS_MAX = 200;
export const REGRESSION_CANDIDATES_MAX = 3;
/** The tasks of an outgoing version that the search for a first failure skips. Each needs a past state. */
export const REGRESSION_CHECKS_MAX = 10;
/** The team's other changes that it lists, and how long before the first failure they may be. */
export const NEARBY_CHANGES_MAX = 10;
export const NEARBY_CHANGES_MS = 3_600_000;
/** The changes that a comparison lists for each object. */
export const COMPARED_MARKS_MAX = 3;
