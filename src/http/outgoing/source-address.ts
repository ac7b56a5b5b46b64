// Finds the address that this machine has on its route to other machines, because it can have several interfaces.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { SOURCE_LOOKUP_MS_MAX } from "./limits.ts";

/** The port does not affect the route. */
const PORT = 9;

/** Returns the IPv4 source address for the first host that has a route outside the loopback interface. */
export async function sourceAddressFor(hosts: readonly string[]): Promise<string | undefined> {
  for (const pending of hosts.map(sourceOf)) {
    const address = await pending;
    if (address !== undefined && !address.startsWith("127.")) return address;
  }
  return undefined;
}

/** Connecting a UDP socket selects a route, and sends no packet. */
async function sourceOf(host: string): Promise<string | undefined> {
  const socket = createSocket("udp4").on("error", () => undefined);
  try {
    socket.connect(PORT, host);
    await once(socket, "connect", { signal: AbortSignal.timeout(SOURCE_LOOKUP_MS_MAX) });
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}
