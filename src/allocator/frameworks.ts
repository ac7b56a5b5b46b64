// Tracks each framework's roles, suppressed roles and capabilities.
import { assert } from "../kernel/assert.ts";
import { compareText, type FrameworkId, type RoleName } from "../kernel/ids.ts";
import { type Access, countAccess } from "./access.ts";
import { recountBlocked, refreshBlocks } from "./blocking.ts";
import { ensureClient, forgetIfUnused, refreshLive } from "./clients.ts";
import { clearFilters, clearFiltersOfClient } from "./filters.ts";
import { WEIGHT_MILLIS_MAX } from "./limits.ts";
import { agentOf, clientOf, frameworkOf } from "./lookups.ts";
import {
  type AllocatorState,
  type ClientNumber,
  type FrameworkTerms,
  TAKES_NOTHING_SPECIAL,
  type Takes,
} from "./model.ts";
import { ensureRole, forgetRoleIfUnused } from "./role-tree.ts";

/** Adds a newly subscribed framework as active. */
export function addFramework(s: AllocatorState, frameworkId: FrameworkId, terms: FrameworkTerms): void {
  assert(!s.frameworks.has(frameworkId), "framework is already known to the allocator", { frameworkId });
  s.frameworks.set(frameworkId, {
    active: true,
    gpu: false,
    regionAware: false,
    takes: TAKES_NOTHING_SPECIAL,
    clients: new Map(),
  });
  updateFramework(s, frameworkId, terms);
}

/**
 * Replaces the framework's roles, suppressed roles and capabilities. A removed role loses its filters and gets no more
 * offers, but keeps its allocation until that is recovered. An unsuppressed role keeps its filters.
 */
export function updateFramework(s: AllocatorState, frameworkId: FrameworkId, terms: FrameworkTerms): void {
  for (const role of terms.roles) ensureClient(s, frameworkId, role);
  for (const [role, number] of clientsByRole(s, frameworkId)) {
    const client = clientOf(s, number);
    client.subscribed = terms.roles.includes(role);
    client.suppressed = terms.suppressed.includes(role);
    refreshLive(s, number);
    if (!client.subscribed) clearFiltersOfClient(s, number);
    forgetIfUnused(s, number);
  }
  const { gpu, regionAware = false } = terms.capabilities;
  setAccess(s, frameworkId, { gpu, regionAware });
  setTakes(s, frameworkId, { ...TAKES_NOTHING_SPECIAL, ...takesOf(terms) });
}

/** Removes the framework and its filters. All its resources must have been recovered. */
export function removeFramework(s: AllocatorState, frameworkId: FrameworkId): void {
  const held = [...frameworkOf(s, frameworkId).clients.values()].filter(
    (number) => clientOf(s, number).agentCount > 0,
  );
  assert(held.length === 0, "cannot remove a framework that has allocated resources", { frameworkId });
  updateFramework(s, frameworkId, { roles: [], suppressed: [], capabilities: { gpu: false } });
  s.frameworks.delete(frameworkId);
}

/**
 * An inactive (disconnected) framework gets no offers but keeps its filters. When it resubscribes, also call
 * `clearFilters`, as Mesos does: the scheduler may have lost track of the offers it declined.
 */
export function setFrameworkActive(s: AllocatorState, frameworkId: FrameworkId, active: boolean): void {
  frameworkOf(s, frameworkId).active = active;
  for (const [, number] of clientsByRole(s, frameworkId)) refreshLive(s, number);
}

/** Stops offers for these roles until they are revived. Ignores roles that the framework is not in. */
export function suppress(s: AllocatorState, frameworkId: FrameworkId, roles: readonly RoleName[]): void {
  setSuppressed(s, frameworkId, roles, true);
}

/** Resumes offers for these roles and clears their filters. Ignores roles that the framework is not in. */
export function revive(s: AllocatorState, frameworkId: FrameworkId, roles: readonly RoleName[]): void {
  for (const role of roles) clearFilters(s, frameworkId, role);
  setSuppressed(s, frameworkId, roles, false);
}

/** @param weightMillis in thousandths; the default is 1000 */
export function setWeight(s: AllocatorState, role: RoleName, weightMillis: number): void {
  assert(
    Number.isSafeInteger(weightMillis) && weightMillis > 0 && weightMillis <= WEIGHT_MILLIS_MAX,
    "weight is out of range",
    { role, weightMillis },
  );
  ensureRole(s, role).weightMillis = weightMillis;
  forgetRoleIfUnused(s, role);
}

/** Whether any framework is subscribed to, or has an allocation in, the role or one of its descendants. */
export function hasFrameworks(s: AllocatorState, role: RoleName): boolean {
  const entry = s.roles.get(role);
  if (entry === undefined) return false;
  return entry.clients.size > 0 || [...entry.children.keys()].some((child) => hasFrameworks(s, child));
}

function setSuppressed(
  s: AllocatorState,
  frameworkId: FrameworkId,
  roles: readonly RoleName[],
  suppressed: boolean,
): void {
  for (const [role, number] of clientsByRole(s, frameworkId)) {
    if (!roles.includes(role)) continue;
    clientOf(s, number).suppressed = suppressed;
    refreshLive(s, number);
  }
}

/** Sorted by role name, so that the order in which clients become live does not depend on Map order. */
function clientsByRole(s: AllocatorState, frameworkId: FrameworkId): [RoleName, ClientNumber][] {
  return [...frameworkOf(s, frameworkId).clients].sort(([a], [b]) => compareText(a, b));
}

function takesOf({
  capabilities: { gpu: _gpu, regionAware: _aware, ...takes },
}: FrameworkTerms): Partial<Takes> {
  return takes;
}

/** Also refreshes the filters, because the capabilities determine which free resources a filter must cover to block. */
function setTakes(s: AllocatorState, frameworkId: FrameworkId, takes: Takes): void {
  const framework = frameworkOf(s, frameworkId);
  const { refined, revocable, shared } = framework.takes;
  if (refined === takes.refined && revocable === takes.revocable && shared === takes.shared) return;
  framework.takes = takes;
  for (const number of framework.clients.values()) {
    for (const agentId of clientOf(s, number).filtered.keys()) refreshBlocks(s, agentOf(s, agentId));
  }
}

function setAccess(s: AllocatorState, frameworkId: FrameworkId, { gpu, regionAware }: Access): void {
  const framework = frameworkOf(s, frameworkId);
  if (framework.gpu === gpu && framework.regionAware === regionAware) return;
  const before = { gpu: framework.gpu, regionAware: framework.regionAware };
  framework.gpu = gpu;
  framework.regionAware = regionAware;
  for (const number of framework.clients.values()) {
    const client = clientOf(s, number);
    if (client.live) {
      countAccess(s.live, before, -1);
      countAccess(s.live, framework, 1);
    }
    for (const agentId of client.filtered.keys()) recountBlocked(s, agentOf(s, agentId));
  }
}
