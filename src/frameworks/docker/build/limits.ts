// Limits of image builds.

/** The size of a Dockerfile. */
export const DOCKERFILE_BYTES_MAX = 256 * 1024;
/** The length of a word after variables are expanded, which could otherwise double with each ARG. */
export const EXPANDED_CHARACTERS_MAX = 4096;
/** The end of a build's output that is kept for a quiet build that fails. */
export const BUILD_OUTPUT_CHARACTERS_KEPT = 256 * 1024;
