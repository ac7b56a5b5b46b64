// Revives and suppresses offers by role. A REVIVE costs the master an allocation run, so it is sent only when an
// instance was newly queued and filters may be in place. Roles with an empty launch queue are suppressed.
import type { PathId } from "../../../shared/definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { type Core, delayedUntil, sendCall } from "../core.ts";
import { OFFER_TIMEOUT_MS, REVIVE_INTERVAL_MS_MIN } from "../limits.ts";
import { roleOf } from "../run-spec.ts";

/** Records that an instance of the run spec needs an offer. */
export function requestOffers(core: Core, spec: RunSpec): void {
  core.revival.newlyQueued.add(roleOf(spec));
}

/** Call after subscribing: the master's filters and suppressed roles are then unknown. */
export function resetRevival(core: Core): void {
  const { revival } = core;
  sendCall(core, { kind: "roles", roles: [...revival.roles] });
  for (const role of revival.roles) {
    revival.filtered.add(role);
    revival.newlyQueued.add(role);
    revival.suppressed.delete(role);
  }
  revival.revivedAt = Number.NEGATIVE_INFINITY;
}

/** Sends the REVIVE and SUPPRESS calls that are due at the end of a core step. */
export function reviveOrSuppress(core: Core): void {
  if (!core.isSubscribed) return;
  const { revival } = core;
  const needed = rolesNeedingOffers(core);
  addRoles(core, needed);
  const idle = [...revival.roles].filter((role) => !needed.has(role) && !revival.suppressed.has(role));
  if (idle.length > 0) sendCall(core, { kind: "suppress", roles: idle });
  for (const role of idle) revival.suppressed.add(role);
  const isOverdue = isReviveOverdue(core, needed);
  const isDue = (role: string): boolean =>
    isOverdue ||
    revival.suppressed.has(role) ||
    (revival.newlyQueued.has(role) && revival.filtered.has(role));
  revive(core, [...needed].filter(isDue));
}

/** True if all filters should have expired and still no offer arrived, so the last REVIVE may have been lost. */
function isReviveOverdue(core: Core, needed: ReadonlySet<string>): boolean {
  if (core.launchQueue.size === 0 || needed.size === 0) return false;
  const at = core.revival.lastActivityAt + OFFER_TIMEOUT_MS;
  core.timers.add(Math.max(at, core.nowMs + 1));
  return core.nowMs >= at;
}

function revive(core: Core, roles: readonly string[]): void {
  const { revival } = core;
  if (roles.length === 0) return;
  const at = revival.revivedAt + REVIVE_INTERVAL_MS_MIN;
  if (core.nowMs < at) {
    core.timers.add(at);
    return;
  }
  revival.revivedAt = core.nowMs;
  revival.lastActivityAt = core.nowMs;
  for (const role of roles) {
    revival.newlyQueued.delete(role);
    revival.filtered.delete(role);
    revival.suppressed.delete(role);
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
  return delayedUntil(core, specId) > core.nowMs;
}

function addRoles(core: Core, needed: ReadonlySet<string>): void {
  const { roles } = core.revival;
  const before = roles.size;
  for (const role of needed) roles.add(role);
  if (roles.size > before) sendCall(core, { kind: "roles", roles: [...roles] });
}
