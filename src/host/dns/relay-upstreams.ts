// The servers to which the containers' DNS relay forwards queries.
import type { DnsContact } from "../../contract/agent-protocol.ts";
import { Forwarder } from "../../dns/forwarding/forwarder.ts";
import { LoopSafeForwarder } from "../../dns/forwarding/loop-safe-forwarder.ts";
import { systemNameServers } from "../../dns/forwarding/system-servers.ts";
import { type Address, parseAddress } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { RelaySources } from "./relay-responder.ts";

export const DNS_PORT = 53;

export function relayUpstreams(
  contact: () => DnsContact | null,
  logger: Logger,
): Omit<RelaySources, "lookUp"> {
  return {
    domain: () => contact()?.domain,
    masters: new Forwarder(() => serversOf(contact())),
    others: new LoopSafeForwarder(
      systemNameServers(() => []),
      (upstream) => logger.warn("dns.forwarding-loop", { upstream }),
    ),
  };
}

export function serversOf(contact: DnsContact | null): readonly Address[] {
  return (contact?.servers ?? []).flatMap((text) => {
    const address = parseAddress(text, DNS_PORT);
    return address.ok ? [address.value] : [];
  });
}
