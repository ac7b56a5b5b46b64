// Limits of the catalog of cluster images.

/** Images of one namespace or principal. */
export const OWNER_IMAGES_MAX = 1_000;
/** The total size of the configurations of one owner's images, in characters. */
export const OWNER_IMAGE_CONFIG_BYTES_MAX = 16 * 1024 * 1024;
/** Tags of one image. It also keeps this many registry digests and former manifest digests. */
export const IMAGE_TAGS_MAX = 100;
/** The tags and digests that an offer lists as built for another architecture. Agents refuse the older ones at launch. */
export const OFFERED_FOREIGN_IMAGES_MAX = 1_000;
/** The refused images that the masters remember for one agent and owner. */
export const REFUSED_IMAGES_MAX = 100;
/** How long they remember one. Its tag may move to an image with more platforms. */
export const REFUSED_IMAGE_MS = 3_600_000;
