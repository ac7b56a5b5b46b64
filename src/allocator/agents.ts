// Tracks each agent's total, allocated and free resources.
import { assert } from "../kernel/assert.ts";
import type { AgentId, FrameworkId, RoleName } from "../kernel/ids.ts";
import { isPlain } from "../placement/resources/metadata.ts";
import {
  add,
  NO_RESOURCES,
  overlap,
  type Resources,
  scalarOf,
  subtract,
} from "../placement/resources/resources.ts";
import { withoutRevocable } from "../placement/resources/revocable.ts";
import { ensureClient, removeClientIfUnused } from "./clients.ts";
import { recountBlocked, refreshBlocks } from "./filters/blocking.ts";
import { clearFiltersOfAgent } from "./filters/filters.ts";
import { agentOf, clientOf, frameworkOf } from "./lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber } from "./model.ts";
import { updateOfferableSums } from "./quota/offerable-sums.ts";
import { addQuantities, subtractQuantities } from "./resources/quantities.ts";
import {
  canAllocate,
  exclusiveOf,
  freeOf,
  hasResource,
  oneCopyEach,
  sharedOf,
  unallocatedOf,
  updateSharedSums,
} from "./resources/shared.ts";
import { addToRole, incrementAllocationCount, replaceReservedFree, subtractFromRole } from "./role-tree.ts";

/** Adds a newly registered agent as active. Check `canAddToTotals` first. */
export function addAgent(s: AllocatorState, agentId: AgentId, total: Resources): void {
  assert(!s.agents.has(agentId), "agent is already known to the allocator", { agentId });
  s.agents.set(agentId, {
    total: NO_RESOURCES,
    allocated: NO_RESOURCES,
    free: NO_RESOURCES,
    active: true,
    gpu: false,
    remote: false,
    allocations: new Map(),
    filters: new Map(),
    blocked: 0,
  });
  updateAgent(s, agentId, total);
}

/**
 * Replaces the agent's total, which must include every allocated shared resource. If the allocation exceeds the new
 * total, nothing is free until enough resources are recovered.
 */
export function updateAgent(s: AllocatorState, agentId: AgentId, total: Resources): void {
  const agent = agentOf(s, agentId);
  const missing = sharedOf(agent.allocated).find((resource) => !hasResource(total, resource));
  assert(missing === undefined, "the new total lacks an allocated shared resource", {
    agentId,
    lost: missing,
  });
  const before = unallocatedOf(agent);
  subtractQuantities(s.totals, withoutRevocable(agent.total));
  addQuantities(s.totals, withoutRevocable(total));
  agent.total = total;
  agent.gpu = scalarOf(total, "gpus") > 0;
  refreshFree(s, agentId, agent, before);
  recountBlocked(s, agent);
}

/** Removes the agent with its allocations and offer filters. Its resources must not be recovered afterwards. */
export function removeAgent(s: AllocatorState, agentId: AgentId): void {
  const agent = agentOf(s, agentId);
  clearFiltersOfAgent(s, agentId, agent);
  const before = unallocatedOf(agent);
  for (const [clientNumber, allocated] of [...agent.allocations]) release(s, agent, clientNumber, allocated);
  replaceReservedFree(s, before, NO_RESOURCES);
  subtractQuantities(s.totals, withoutRevocable(agent.total));
  if (s.withFree.has(agentId)) updateOfferableSums(s, agent.free, NO_RESOURCES);
  s.withFree.delete(agentId);
  s.agents.delete(agentId);
}

/** An inactive (disconnected) agent is not offered, but its total still counts toward shares. */
export function setAgentActive(s: AllocatorState, agentId: AgentId, active: boolean): void {
  const agent = agentOf(s, agentId);
  agent.active = active;
  // A failover deactivates every agent in one event, and recomputing the unchanged free resources would dominate it.
  if (isPlain(agent.total)) refreshOfferable(s, agentId, agent, agent.free);
  else refreshFree(s, agentId, agent, unallocatedOf(agent));
}

/** An agent outside the leading master's region is offered only to region-aware frameworks. */
export function setAgentRemote(s: AllocatorState, agentId: AgentId, remote: boolean): void {
  const agent = agentOf(s, agentId);
  if (agent.remote === remote) return;
  agent.remote = remote;
  recountBlocked(s, agent);
}

/**
 * Whether the cluster totals remain safe integers after adding `total`. Call this before admitting an agent or
 * replacing its total.
 */
export function canAddToTotals(s: AllocatorState, total: Resources): boolean {
  const added = new Map<string, number>();
  for (const { name, value } of total) {
    if (value.kind === "scalar") added.set(name, (added.get(name) ?? 0) + value.millis);
  }
  for (const [name, millis] of added) {
    if (!Number.isSafeInteger((s.totals.get(name) ?? 0) + millis)) return false;
  }
  return true;
}

/**
 * Allocates free resources to the framework's role for an offer. Increments the allocation count, which breaks ties
 * between equal shares.
 * @param count the number of allocations whose sum the resources are
 */
export function allocateTo(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
  agentId: AgentId,
  resources: Resources,
  count = 1,
): void {
  if (resources.length === 0) return;
  const agent = agentOf(s, agentId);
  const { free } = agent;
  // A task that returns with its agent keeps its revocable resources, even if they are no longer offered.
  const isFree = canAllocate(agent, withoutRevocable(resources));
  assert(isFree, "resources to allocate are not free", { agentId, free, resources });
  trackAllocation(s, frameworkId, role, agentId, resources);
  const clientNumber = ensureClient(s, frameworkId, role);
  clientOf(s, clientNumber).given += count;
  incrementAllocationCount(s, role, count);
  s.lastGiven = agentId;
}

/**
 * Records resources as used by the framework's role, after a launch or when an agent reregisters with running tasks.
 * Does not increment the allocation count. The resources may exceed what is free, because an agent can reregister with
 * less than its tasks use. Ranges and sets must not overlap existing allocations.
 */
export function trackAllocation(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
  agentId: AgentId,
  resources: Resources,
): void {
  if (resources.length === 0) return;
  const agent = agentOf(s, agentId);
  assert(!overlap(agent.allocated, resources), "resources are already allocated", { agentId, resources });
  const before = unallocatedOf(agent);
  const clientNumber = ensureClient(s, frameworkId, role);
  const client = clientOf(s, clientNumber);
  updateSharedSums(s, agent, clientNumber, sharedOf(resources), addQuantities);
  const allocated = agent.allocations.get(clientNumber);
  if (allocated === undefined) client.agentCount++;
  const own = add(allocated ?? NO_RESOURCES, resources);
  agent.allocations.set(clientNumber, own);
  agent.allocated = agent.allocated === allocated ? own : add(agent.allocated, resources);
  const exclusive = exclusiveOf(resources);
  addQuantities(client.allocated, exclusive);
  addToRole(s, role, exclusive);
  refreshFree(s, agentId, agent, before);
}

/** Frees resources, which must be allocated to the framework's role on this agent. */
export function recoverResources(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
  agentId: AgentId,
  resources: Resources,
): void {
  if (resources.length === 0) return;
  const agent = agentOf(s, agentId);
  const clientNumber = frameworkOf(s, frameworkId).clients.get(role);
  assert(clientNumber !== undefined, "resources to recover were not allocated", {
    frameworkId,
    role,
    agentId,
  });
  const before = unallocatedOf(agent);
  release(s, agent, clientNumber, resources);
  refreshFree(s, agentId, agent, before);
}

/** Returns the agent's unallocated resources, whether or not they can be offered. Never negative. */
export function availableOn(s: AllocatorState, agentId: AgentId): Resources {
  return unallocatedOf(agentOf(s, agentId));
}

/** Returns the agent's offered and used resources. A shared resource is included once per allocated copy. */
export function allocatedOn(s: AllocatorState, agentId: AgentId): Resources {
  return agentOf(s, agentId).allocated;
}

function release(
  s: AllocatorState,
  agent: AgentEntry,
  clientNumber: ClientNumber,
  resources: Resources,
): void {
  const client = clientOf(s, clientNumber);
  const rest = subtract(agent.allocations.get(clientNumber) ?? NO_RESOURCES, resources);
  if (rest.length > 0) {
    agent.allocations.set(clientNumber, rest);
  } else {
    agent.allocations.delete(clientNumber);
    client.agentCount--;
  }
  agent.allocated = agent.allocations.size === 0 ? NO_RESOURCES : subtract(agent.allocated, resources);
  const exclusive = exclusiveOf(resources);
  subtractQuantities(client.allocated, exclusive);
  subtractFromRole(s, client.role, exclusive);
  updateSharedSums(s, agent, clientNumber, oneCopyEach(agent, sharedOf(resources)), subtractQuantities);
  removeClientIfUnused(s, clientNumber);
}

/** @param before the unallocated resources before the change */
function refreshFree(s: AllocatorState, agentId: AgentId, agent: AgentEntry, before: Resources): void {
  const freeBefore = agent.free;
  agent.free = agent.allocated.length === 0 ? agent.total : freeOf(agent.total, agent.allocated);
  if (!isPlain(before) || !isPlain(agent.free)) replaceReservedFree(s, before, unallocatedOf(agent));
  refreshOfferable(s, agentId, agent, freeBefore);
}

function refreshOfferable(
  s: AllocatorState,
  agentId: AgentId,
  agent: AgentEntry,
  freeBefore: Resources,
): void {
  const wasOfferable = s.withFree.has(agentId);
  const isOfferable = agent.active && agent.free.length > 0;
  if (agent.free.length > 0) refreshBlocks(s, agent);
  if (isOfferable && !wasOfferable) s.withFree.set(agentId, true);
  else if (wasOfferable && !isOfferable) s.withFree.delete(agentId);
  updateOfferableSums(s, wasOfferable ? freeBefore : NO_RESOURCES, isOfferable ? agent.free : NO_RESOURCES);
}
