// Limits of image transfers.

/** The size of an uploaded archive after decompression. An agent also accepts at most a third of its free disk space. */
export const IMAGE_ARCHIVE_BYTES_MAX = 32 * 1024 ** 3;
/** Images in one archive that is loaded or saved. */
export const ARCHIVE_IMAGES_MAX = 100;
/** The total size of the image configurations of one pull or archive. They are stored in the log. */
export const IMAGE_CONFIG_BYTES_MAX = 256 * 1024;
/** Tags in one ticket, which must fit into a request header. */
export const TICKET_TAGS_MAX = 20;
/** The lifetime of a ticket or receipt. It exceeds any likely difference between the clocks of two machines. */
export const IMAGE_TICKET_MS = 15 * 60_000;
/** The number of agents that keep each image. */
export const IMAGE_COPIES = 2;
/** How long the leader waits after an agent connects or disconnects, before it replaces missing copies. */
export const IMAGE_COPY_DELAY_MS = 5_000;
/** How long the leader waits before it asks an agent again for a copy that has failed. */
export const IMAGE_COPY_RETRY_MS = 60_000;
/** The agents that are asked for a copy of one image within that time. */
export const IMAGE_COPY_ATTEMPTS_MAX = 3;
/** The copies that one agent makes at a time, apart from those of new images. */
export const AGENT_IMAGE_COPIES_MAX = 2;
/** The holders that an agent tries for one image. */
export const IMAGE_SOURCES_MAX = 5;
/** How long an agent waits for a holder to connect. After a failover, agents reconnect one by one. */
export const IMAGE_SOURCES_WAIT_MS = 10_000;
/** A holder that sends nothing for this long is given up for the next one. */
export const IMAGE_PEER_TIMEOUT_MS = 10_000;
/** The images whose layers one archive may omit. */
export const TICKET_BASES_MAX = 8;
