// Converts offers to the wire format for frameworks and operators.

import type {
  AgentInfo,
  Attribute,
  DomainInfo,
  InverseOffer,
  Offer as WireOffer,
  URL as WireUrl,
} from "../../contract/types.ts";
import type { ExecutorId } from "../../kernel/ids.ts";
import type { TextAttribute } from "../../placement/attributes.ts";
import type { InverseOfferView } from "../../state/effects.ts";
import type { AgentSpec, Offer, Unavailability } from "../../state/model.ts";
import { canonicalIp } from "./addresses.ts";
import { unavailabilityToWire } from "./maintenance.ts";
import { type ReservationFormat, resourcesToWire } from "./resources.ts";

export interface OfferOptions {
  /** The reservation format that the framework understands. */
  readonly format: ReservationFormat;
  /** Without MULTI_ROLE, the allocation role is omitted. */
  readonly multiRole: boolean;
  readonly unavailability: Unavailability | null;
  readonly networkAttributes?: readonly TextAttribute[];
}

export function offerToWire(
  offer: Offer,
  agent: AgentSpec,
  executorIds: readonly ExecutorId[],
  options: OfferOptions,
): WireOffer {
  const { attributes: own, domain } = passThroughAgentFields(agent);
  const added = (options.networkAttributes ?? []).map(
    ({ name, text }): Attribute => ({ name, type: "TEXT", text: { value: text } }),
  );
  const attributes = added.length === 0 ? own : [...(own ?? []), ...added];
  const role = options.multiRole ? offer.role : null;
  return {
    id: { value: offer.id },
    framework_id: { value: offer.frameworkId },
    agent_id: { value: offer.agentId },
    hostname: agent.hostname,
    url: agentUrl(agent),
    ...(domain === undefined ? {} : { domain }),
    resources: resourcesToWire(offer.resources, options.format, role),
    ...(attributes === undefined || attributes.length === 0 ? {} : { attributes }),
    ...(executorIds.length === 0 ? {} : { executor_ids: executorIds.map((value) => ({ value })) }),
    ...(options.unavailability === null
      ? {}
      : { unavailability: unavailabilityToWire(options.unavailability) }),
    ...(role === null ? {} : { allocation_info: { role } }),
    ...(offer.grant?.demandId == null ? {} : { demand_id: offer.grant.demandId }),
    ...(offer.grant?.heldFor === undefined ? {} : { held_for: offer.grant.heldFor }),
  };
}

/** Returns the fields of the AgentInfo that the cluster passes through without interpreting them. */
export function passThroughAgentFields(agent: AgentSpec): {
  readonly attributes: readonly Attribute[] | undefined;
  readonly domain: DomainInfo | undefined;
} {
  const info = agent.wire as Partial<AgentInfo>;
  return { attributes: info.attributes, domain: info.domain };
}

export function inverseOfferToWire(view: InverseOfferView, format: ReservationFormat = "both"): InverseOffer {
  return {
    id: { value: view.offerId },
    url: agentUrl(view.agent),
    framework_id: { value: view.frameworkId },
    agent_id: { value: view.agentId },
    unavailability: unavailabilityToWire(view.unavailability),
    ...(view.preempted && {
      resources: resourcesToWire(view.preempted.resources, format, null),
      preempted_task_ids: view.preempted.taskIds.map((value) => ({ value })),
    }),
  };
}

function agentUrl(agent: AgentSpec): WireUrl {
  const ip = agent.ip ?? canonicalIp(agent.hostname);
  return {
    scheme: "http",
    address: { hostname: agent.hostname, ...(ip === null ? {} : { ip }), port: agent.port },
    path: "/slave(1)",
  };
}
