// Limits of the copies that stand for clients' paths.

/** A source mirror is removed once no container has been created or started with it for this long. */
export const MIRROR_UNUSED_MS = 60 * 60_000;
/** The interval of the search for such mirrors, and the precision of a mirror's time of use. */
export const MIRROR_COLLECTION_MS = 10 * 60_000;
/** The places where users have mounted one copy. The first one and the latest ones are kept. */
export const COPY_ORIGINS_MAX = 50;
/** The other copies whose agents are asked for a warning about them. */
export const RELATED_COPIES_MAX = 3;
/** The wait for an agent to tell whether containers have written to a copy. */
export const COPY_CHECK_TIMEOUT_MS = 30_000;
