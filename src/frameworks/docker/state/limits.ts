// Limits of the Docker framework's persistent state.

/** Characters of one object as JSON; below the store's own limit. */
export const DOCKER_OBJECT_CHARACTERS_MAX = 1_000_000;
/** Characters of one key; the store's own limit. */
export const KEY_CHARACTERS_MAX = 1_024;
/** How long the list of agents is cached. Milliseconds. */
export const AGENTS_CACHE_MS = 2_000;
