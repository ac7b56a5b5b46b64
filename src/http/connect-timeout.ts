// A timeout for establishing a TCP connection. A host that is down never accepts the connection, while the kernel of a
// slow host accepts it immediately. A short connect timeout therefore keeps failover fast with a long response timeout.
import type { Socket } from "node:net";

/** Destroys the socket with an error unless it connects in time. */
export function setConnectTimeout(socket: Socket, timeoutMs: number): void {
  // After a pause of this process, timers fire before pending I/O is read. Check again after the I/O phase.
  const abortIfConnecting = () =>
    socket.connecting && socket.destroy(new Error("the connection attempt timed out"));
  const timer = setTimeout(() => setImmediate(abortIfConnecting), timeoutMs);
  for (const event of ["connect", "close"]) socket.once(event, () => clearTimeout(timer));
}
