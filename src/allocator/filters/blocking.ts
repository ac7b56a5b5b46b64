// Tracks which clients an offer filter blocks from an agent. Each agent stores the count, so a cycle can skip an agent
// that all clients have declined with one comparison.
import type { AgentId, RoleName } from "../../kernel/ids.ts";
import {
  isInRoleSubtree,
  isPlain,
  type ResourceTraits,
  type TraitsCache,
  traitsOfResource,
} from "../../placement/resources/metadata.ts";
import { contains, type Resources } from "../../placement/resources/resources.ts";
import { countEligible, isEligible } from "../capabilities.ts";
import { agentOf, clientOf, frameworkOf } from "../lookups.ts";
import type {
  AgentEntry,
  AllocatorState,
  Client,
  ClientNumber,
  OfferFilter,
  ResourceCapabilities,
} from "../model.ts";

/**
 * Returns the resources that can be offered to a framework in `role`: unreserved or reserved for the role or an
 * ancestor, and supported by the framework's capabilities.
 */
export function offerable(
  resources: Resources,
  role: RoleName,
  capabilities: ResourceCapabilities,
  cache?: Pick<TraitsCache, "traitsOf">,
): Resources {
  if (isPlain(resources)) return resources;
  return resources.filter((resource) =>
    isOfferable(cache?.traitsOf(resource.meta) ?? traitsOfResource(resource), role, capabilities),
  );
}

function isOfferable(
  { reservedTo, refined, revocable, shared }: ResourceTraits,
  role: RoleName,
  capabilities: ResourceCapabilities,
) {
  if (reservedTo !== null && !isInRoleSubtree(role, reservedTo)) return false;
  return (
    (capabilities.refined || !refined) &&
    (capabilities.revocable || !revocable) &&
    (capabilities.shared || !shared)
  );
}

/** Whether the client competes for the agent, ignoring filters. */
export function isContender(s: AllocatorState, client: Client, agent: AgentEntry): boolean {
  return client.live && isEligible(frameworkOf(s, client.frameworkId), agent);
}

/** Returns how many clients compete for the agent, ignoring filters. */
export function contenderCount(s: AllocatorState, agent: AgentEntry): number {
  return countEligible(s.live, agent);
}

export function isBlocking(filters: readonly OfferFilter[] | undefined): boolean {
  return filters?.some((filter) => filter.blocks) ?? false;
}

/** Recomputes `blocks` and `blocked` from the agent's free resources. */
export function refreshBlocks(s: AllocatorState, agent: AgentEntry): void {
  if (agent.filters.size === 0 && agent.blocked === 0) return;
  for (const [clientNumber, filters] of agent.filters) {
    const offer = offerableTo(s, clientNumber, agent.free);
    for (const filter of filters) {
      const blocks = contains(filter.resources, offer);
      if (filter.blocks !== blocks) filter.blocks = blocks;
    }
  }
  recountBlocked(s, agent);
}

/** Returns the resources that can be offered to the client. */
export function offerableTo(s: AllocatorState, clientNumber: ClientNumber, resources: Resources): Resources {
  if (isPlain(resources)) return resources;
  const { frameworkId, role } = clientOf(s, clientNumber);
  return offerable(resources, role, frameworkOf(s, frameworkId).takes);
}

export function recountBlocked(s: AllocatorState, agent: AgentEntry): void {
  let blocked = 0;
  for (const [clientNumber, filters] of agent.filters) {
    if (isBlocking(filters) && isContender(s, clientOf(s, clientNumber), agent)) blocked++;
  }
  if (agent.blocked !== blocked) agent.blocked = blocked;
}

/** Replaces the client's filters on the agent and updates the indexes. The caller maintains the expiry queue. */
export function replaceFilters(
  s: AllocatorState,
  agentId: AgentId,
  clientNumber: ClientNumber,
  filters: OfferFilter[],
): void {
  const agent = agentOf(s, agentId);
  const client = clientOf(s, clientNumber);
  if (isContender(s, client, agent)) {
    agent.blocked += Number(isBlocking(filters)) - Number(isBlocking(agent.filters.get(clientNumber)));
  }
  if (filters.length > 0) {
    agent.filters.set(clientNumber, filters);
    client.filtered.set(agentId, true);
  } else {
    agent.filters.delete(clientNumber);
    client.filtered.delete(agentId);
  }
}
