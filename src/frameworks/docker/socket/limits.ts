// Limits and intervals of the Docker sockets of containers.

/** After the container's agent was unavailable. */
export const SOCKET_RETRY_MS = 500;
