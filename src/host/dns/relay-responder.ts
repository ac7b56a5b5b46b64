// Responds to one query of a container: from the agent's table, from the masters, or from the host's name servers.
import { setTimeout as sleep } from "node:timers/promises";
import { encode } from "dns-packet";
import { VIP_DOMAIN } from "../../contract/cluster-network.ts";
import { type Forwarder, isServerFailure, type Transport } from "../../dns/forwarding/forwarder.ts";
import { decodeDnsMessage } from "../../dns/protocol/decode-message.ts";
import type { Respond } from "../../dns/protocol/listener.ts";
import { respondToQuery, serverFailureResponse } from "../../dns/protocol/responses.ts";
import { addressRecords } from "../../dns/zone/records.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { isLoopback } from "../net/host-ip.ts";
import type { ClientLookup, NameQuery } from "./network-names.ts";

/** How long a query to the masters is retried, to ride out a restart. */
const RETRY_TIMEOUT_MS = 4_000;
const RETRY_DELAY_MS = 200;
/** How long a name of the table waits for the host's name servers, which may be unreachable. */
const PUBLIC_NAME_TIMEOUT_MS = 1_000;
const TTL_SECONDS = 5;

export interface RelaySources {
  lookUp(query: NameQuery): ClientLookup | Promise<ClientLookup>;
  /** The domain that the masters serve; undefined if they have never served DNS. */
  domain(): string | undefined;
  readonly masters: Pick<Forwarder, "forward">;
  readonly others: Pick<Forwarder, "forward">;
}

/** @param gateway the address on which the queries arrive */
export function relayResponder(sources: RelaySources, gateway: string): Respond {
  return async (message, transport, client) => {
    const query = decodeDnsMessage(message);
    if (query === null) return null;
    const name = query.questions?.[0]?.name.toLowerCase() ?? "";
    const { found, isInternal } = await sources.lookUp({ name, client });
    const domain = sources.domain();
    const isForMasters = domain !== undefined && (isInDomain(name, domain) || isInDomain(name, VIP_DOMAIN));
    // The service /mesos/leader must not replace leader.mesos.
    if (found !== null && !(found.isFallback && isForMasters)) {
      const publicResponse =
        found.isFallback && !isInternal ? await askForPublicName(sources, message, transport) : null;
      return publicResponse ?? addressResponse(message, transport, found.addresses);
    }
    if (isForMasters) return await askMasters(sources, message, transport, gateway);
    if (isInternal) return serverFailureResponse(message);
    return (await sources.others.forward(message, transport)) ?? serverFailureResponse(message);
  };
}

function isInDomain(name: string, domain: string): boolean {
  return name === domain || name.endsWith(`.${domain}`);
}

/** Returns null unless the name exists. */
async function askForPublicName(
  { others }: RelaySources,
  message: Buffer,
  transport: Transport,
): Promise<Buffer | null> {
  const timeout = sleep(PUBLIC_NAME_TIMEOUT_MS, null, { ref: false });
  const response = await Promise.race([others.forward(message, transport), timeout]);
  return response !== null && decodeDnsMessage(response)?.rcode === "NOERROR" ? response : null;
}

function addressResponse(message: Buffer, transport: Transport, addresses: readonly string[]): Buffer | null {
  const reply = respondToQuery(message, transport, {
    domain: "",
    ttl: TTL_SECONDS,
    find: (name) => ({ records: addressRecords(name, addresses), exists: addresses.length > 0 }),
    serial: () => 0,
    addresses: () => addresses,
    isReady: () => true,
    forwards: true,
  });
  return reply.kind === "answer" ? reply.bytes : null;
}

async function askMasters(
  { masters }: RelaySources,
  message: Buffer,
  transport: Transport,
  gateway: string,
): Promise<Buffer> {
  const deadline = performance.now() + RETRY_TIMEOUT_MS;
  do {
    const response = await masters.forward(message, transport);
    // A master that has just started responds with SERVFAIL, after which resolvers give up at once.
    if (response !== null && !isServerFailure(response))
      return isLoopback(gateway) ? response : rewriteLoopback(response, gateway);
    await sleep(RETRY_DELAY_MS);
  } while (performance.now() < deadline);
  return serverFailureResponse(message);
}

/** Replaces loopback addresses with the gateway, because inside a container 127.0.0.1 is the container itself. */
function rewriteLoopback(response: Buffer, gateway: string): Buffer {
  const packet = decodeDnsMessage(response);
  const records = [...(packet?.answers ?? []), ...(packet?.additionals ?? [])];
  const loopbackRecords = records.filter((record) => record.type === "A" && isLoopback(record.data));
  if (packet === null || loopbackRecords.length === 0 || ipVersionOf(gateway) !== 4) return response;
  for (const record of loopbackRecords) Object.assign(record, { data: gateway });
  return encode(packet);
}
