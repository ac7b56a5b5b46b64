// The system's name servers, reread periodically because they change with the network.
import { Resolver } from "node:dns";
import { type Address, parseAddress } from "../../kernel/address.ts";
import { SYSTEM_SERVERS_REFRESH_MS } from "../limits.ts";

const DNS_PORT = 53;

/** @param own the forwarding server's own addresses, which are excluded */
export function systemNameServers(own: () => readonly Address[]): () => readonly Address[] {
  let servers: readonly Address[] = [];
  let readAt = Number.NEGATIVE_INFINITY;
  return () => {
    if (performance.now() - readAt < SYSTEM_SERVERS_REFRESH_MS) return servers;
    readAt = performance.now();
    servers = new Resolver()
      .getServers()
      .flatMap((text) => {
        const address = parseAddress(text, DNS_PORT);
        return address.ok ? [address.value] : [];
      })
      .filter(({ host, port }) => !own().some((each) => each.host === host && each.port === port));
    return servers;
  };
}
