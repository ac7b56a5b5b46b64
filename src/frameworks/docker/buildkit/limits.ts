// Limits of a namespace's BuildKit daemon.

/** The cache that is kept after a build. */
export const BUILD_CACHE_MB_MAX = 10 * 1024;
/** The cache leaves the rest of the namespace's limit `disk` to running builds and to containers. */
export const BUILD_CACHE_DISK_FRACTION = 0.25;
/** How long the daemon runs without a client. */
export const BUILDER_IDLE_MS = 60_000;
/** How long the daemon may take to listen after its container has started. */
export const BUILDER_START_MS = 60_000;
export const BUILDER_POLL_MS = 50;
export const BUILDER_CHECK_INTERVAL_MS = 5_000;
export const BUILDER_CHECK_TIMEOUT_MS = 30_000;
/** A gRPC message that the engine reads itself, and an image's manifest. It is BuildKit's own limit. */
export const GRPC_MESSAGE_BYTES_MAX = 16 * 2 ** 20;
/** The concurrent calls of one connection. Further ones wait in the client. */
export const GRPC_CALLS_MAX = 256;
/** The HTTP/2 flow control window of one call. */
export const GRPC_WINDOW_BYTES = 2 ** 20;
/** The CA certificates that a builder gets in addition to its image's. They must fit in one environment variable. */
export const BUILDER_CA_BYTES_MAX = 64 * 1024;
