// Revives and suppresses offers by role. A REVIVE costs the master an allocation run, so it is sent only when an
// instance was newly queued and filters may be in place. Roles with an empty launch queue are suppressed.
import type { PathId } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { type Core, sendCall } from "../core.ts";
import { OFFER_TIMEOUT_MS, REVIVE_INTERVAL_MS_MIN } from "../limits.ts";
import { roleOf } from "../run-spec.ts";

/** Records that an instance of the run spec needs an offer. */
export function requestOffers(core: Core, spec: RunSpec): void {
  core.demand.newlyQueued.add(roleOf(spec));
}

/** Call after subscribing: the master's filters and suppressed roles are then unknown. */
export function resetDemand(core: Core): void {
  const { demand } = core;
  sendCall(core, { kind: "roles", roles: [...demand.roles] });
  for (const role of demand.roles) {
    demand.filtered.add(role);
    demand.newlyQueued.add(role);
    demand.suppressed.delete(role);
  }
  demand.revivedAt = Number.NEGATIVE_INFINITY;
}

/** Sends the REVIVE and SUPPRESS calls that are due at the end of a core step. */
export function reviveOrSuppress(core: Core): void {
  if (!core.isSubscribed) return;
  const { demand } = core;
  const needed = rolesNeedingOffers(core);
  addRoles(core, needed);
  const idle = [...demand.roles].filter((role) => !needed.has(role) && !demand.suppressed.has(role));
  if (idle.length > 0) sendCall(core, { kind: "suppress", roles: idle });
  for (const role of idle) demand.suppressed.add(role);
  const isOverdue = isReviveOverdue(core, needed);
  const isDue = (role: string): boolean =>
    isOverdue || demand.suppressed.has(role) || (demand.newlyQueued.has(role) && demand.filtered.has(role));
  revive(core, [...needed].filter(isDue));
}

/** True if all filters should have expired and still no offer arrived, so the last REVIVE may have been lost. */
function isReviveOverdue(core: Core, needed: ReadonlySet<string>): boolean {
  if (core.launchQueue.size === 0 || needed.size === 0) return false;
  const at = core.demand.lastActivityAt + OFFER_TIMEOUT_MS;
  core.timers.add(Math.max(at, core.nowMs + 1));
  return core.nowMs >= at;
}

function revive(core: Core, roles: readonly string[]): void {
  const { demand } = core;
  if (roles.length === 0) return;
  const at = demand.revivedAt + REVIVE_INTERVAL_MS_MIN;
  if (core.nowMs < at) {
    core.timers.add(at);
    return;
  }
  demand.revivedAt = core.nowMs;
  demand.lastActivityAt = core.nowMs;
  for (const role of roles) {
    demand.newlyQueued.delete(role);
    demand.filtered.delete(role);
    demand.suppressed.delete(role);
  }
  core.offerTallies.newRound(core.launchQueue.keys());
  sendCall(core, { kind: "revive", roles });
}

/** Roles with a launchable instance, a run spec for every agent, or volumes to destroy. */
function rolesNeedingOffers(core: Core): ReadonlySet<string> {
  const roles = new Set(core.queuedRoles.launchable((specId) => !isDelayed(core, specId)));
  for (const spec of core.everyAgentSpecs.values()) roles.add(roleOf(spec));
  for (const [id, { role, untilMs }] of core.orphanedVolumes) {
    if (core.nowMs < untilMs) roles.add(role);
    else core.orphanedVolumes.delete(id);
  }
  return roles;
}

export function isDelayed(core: Core, specId: PathId): boolean {
  return (core.state.delays.get(specId)?.until ?? 0) > core.nowMs;
}

function addRoles(core: Core, needed: ReadonlySet<string>): void {
  const { roles } = core.demand;
  const before = roles.size;
  for (const role of needed) roles.add(role);
  if (roles.size > before) sendCall(core, { kind: "roles", roles: [...roles] });
}
