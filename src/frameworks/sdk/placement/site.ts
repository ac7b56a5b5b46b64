// Describes the agent of an offer for src/placement.
import type { Offer, Unavailability } from "../../../contract/types.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import { toTextAttribute } from "../../../placement/attributes.ts";
import type { MaintenanceWindow, Site } from "../../../placement/feasible.ts";
import { windowOf as windowFrom } from "../../../placement/feasible.ts";

export function siteOf(offer: Offer): Site {
  const { region, zone } = offer.domain?.fault_domain ?? {};
  return {
    agentId: asId<AgentId>(offer.agent_id.value),
    hostname: offer.hostname,
    region: region?.name ?? null,
    zone: zone?.name ?? null,
    attributes: (offer.attributes ?? []).map(toTextAttribute),
    maintenance: offer.unavailability === undefined ? null : windowOf(offer.unavailability),
    closure: null,
  };
}

export function windowOf({ start, duration }: Unavailability): MaintenanceWindow {
  return windowFrom(start.nanoseconds, duration?.nanoseconds ?? null);
}
