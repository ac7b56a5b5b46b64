// Extracts an agent's identity, location and attributes from an offer.
import type { Attribute, Offer } from "../../../contract/types.ts";
import type { AgentAttribute, Place } from "./place.ts";

export function placeOf(offer: Offer): Place {
  const { region, zone } = offer.domain?.fault_domain ?? {};
  const address = offer.url?.address.ip;
  return {
    agentId: offer.agent_id.value,
    host: offer.hostname,
    ...(address === undefined ? {} : { address }),
    attributes: (offer.attributes ?? []).map(attributeOf),
    ...(region === undefined ? {} : { region: region.name }),
    ...(zone === undefined ? {} : { zone: zone.name }),
    volumes: [],
  };
}

function attributeOf(attribute: Attribute): AgentAttribute {
  return { name: attribute.name, text: textOf(attribute) };
}

/** Uses Mesos' text format: `1.5`, `[1-3,7-9]`, `{a,b}`. */
function textOf({ type, scalar, ranges, set, text }: Attribute): string {
  switch (type) {
    case "SCALAR":
      return String(Math.round((scalar?.value ?? 0) * 1000) / 1000);
    case "RANGES":
      return `[${[...(ranges?.range ?? [])]
        .sort((a, b) => a.begin - b.begin)
        .map(({ begin, end }) => `${begin}-${end}`)
        .join(",")}]`;
    case "SET":
      return `{${[...(set?.item ?? [])].sort().join(",")}}`;
    default:
      return text?.value ?? "";
  }
}
