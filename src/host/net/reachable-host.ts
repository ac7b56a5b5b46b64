// The name that a framework's process advertises for its bind address.
import { hostname } from "node:os";

export function reachableHost(listenHost: string): string {
  return ["0.0.0.0", "::"].includes(listenHost) ? hostname().toLowerCase() : listenHost;
}
