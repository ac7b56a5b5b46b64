// Limits and intervals of the Docker sockets of containers.

/** Through the sockets of all containers of a namespace. Further clients wait. */
export const NAMESPACE_SOCKET_CONNECTIONS_MAX = 500;
/** After the container's agent was unavailable, or the namespace had too many connections. */
export const SOCKET_RETRY_MS = 500;
