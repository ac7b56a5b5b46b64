// Converts between an agent as placement sees it and as the frameworks store it.
import type { Offer } from "../../../contract/types.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import type { Site } from "../../../placement/feasible.ts";
import { siteOf } from "../../sdk/placement/site.ts";
import type { Place } from "./place.ts";

export function placeOf(
  offer: Offer,
  { agentId, hostname, attributes, region, zone }: Site = siteOf(offer),
): Place {
  const address = offer.url?.address.ip;
  return {
    agentId,
    host: hostname,
    ...(address === undefined ? {} : { address }),
    attributes,
    ...(region === null ? {} : { region }),
    ...(zone === null ? {} : { zone }),
    volumes: [],
  };
}

export function siteOfPlace({ agentId, host, attributes, region, zone }: Place): Site {
  return {
    agentId: asId<AgentId>(agentId),
    hostname: host,
    attributes,
    region: region ?? null,
    zone: zone ?? null,
    maintenance: null,
    closure: null,
  };
}
