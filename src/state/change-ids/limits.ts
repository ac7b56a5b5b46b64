// Bounds of the ids by which the masters recognize a retried store change.

/** An id is retained for at least this long, unless its list is full. Milliseconds of the cluster clock. */
export const CHANGE_ID_RETENTION_MS = 5 * 60_000;
/** Ids per list. A list that is full discards its oldest id. */
export const CHANGE_IDS_MAX = 10_000;
/** While an owner has this many ids, only its lists below CHANGE_IDS_MIN grow. */
export const OWNER_CHANGE_IDS_MAX = 200_000;
export const CHANGE_IDS_MIN = 200;
/** Lists per owner, including those of deleted stores. The ids of further stores are not retained. */
export const OWNER_CHANGE_ID_LISTS_MAX = 2_000;
