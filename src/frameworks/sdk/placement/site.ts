// Describes the agent of an offer for src/placement.
import type { Attribute, Offer, Unavailability } from "../../../contract/types.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import type { MaintenanceWindow, Site } from "../../../placement/feasible.ts";

const NS_PER_MS = 1_000_000n;

export function siteOf(offer: Offer): Site {
  const { region, zone } = offer.domain?.fault_domain ?? {};
  return {
    agentId: asId<AgentId>(offer.agent_id.value),
    hostname: offer.hostname,
    region: region?.name ?? null,
    zone: zone?.name ?? null,
    attributes: (offer.attributes ?? []).map((each) => ({ name: each.name, text: textOf(each) })),
    maintenance: offer.unavailability === undefined ? null : windowOf(offer.unavailability),
    closure: null,
  };
}

export function windowOf({ start, duration }: Unavailability): MaintenanceWindow {
  const startMs = Number(start.nanoseconds / NS_PER_MS);
  return {
    startMs,
    endMs: duration === undefined ? null : startMs + Number(duration.nanoseconds / NS_PER_MS),
  };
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
