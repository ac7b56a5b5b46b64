// The limits of a diagnosis.

/** The absent agents, or the different failures, that one diagnosis names. */
export const CAUSES_PER_KIND_MAX = 5;
