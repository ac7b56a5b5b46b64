// How a listener gets its socket. A companion process replaces the default, to take sockets over from its predecessor.
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import type { ListenOptions, Server } from "node:net";
import type { Address } from "../kernel/address.ts";

/** Both methods reject with Node's error, such as EADDRINUSE. */
export interface Binder {
  tcp(server: Server, address: ListenOptions): Promise<void>;
  udp(address: Address & { readonly ipv6Only?: boolean }): Promise<UdpSocket>;
}

export const NEW_SOCKETS: Binder = {
  async tcp(server, address) {
    await once(server.listen(address), "listening");
  },
  async udp({ host, port, ipv6Only = false }) {
    const socket = createSocket({ type: host.includes(":") ? "udp6" : "udp4", ipv6Only });
    await once(socket.bind(port, host), "listening").catch((error: unknown) => {
      socket.close();
      throw error;
    });
    return socket;
  },
};
