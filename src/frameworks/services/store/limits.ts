// Size limits of the values that the services write to the store.

/** Longer values are compressed. Characters. */
export const UNCOMPRESSED_CHARACTERS_MAX = 100_000;
/** One version of an app or a pod, as JSON. It fits into a store value even if compression does not help. Characters. */
export const DEFINITION_CHARACTERS_MAX = 750_000;
/** The ids of the apps and pods of one change, compressed. Its deployment lists each up to six times, in one store value. */
export const CHANGED_IDS_BYTES_MAX = 120_000;
