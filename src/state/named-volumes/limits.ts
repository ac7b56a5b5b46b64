// Limits of named volumes.

/** Named volumes of one namespace. */
export const NAMESPACE_VOLUMES_MAX = 1_000;
