// Revives and suppresses offers by role. A REVIVE costs the master an allocation run, so it is sent only when an
// instance was newly queued and filters may be in place. Roles with an empty launch queue are suppressed.
import type { PathId } from "../definitions/types.ts";
import type { RunSpec } from "../model.ts";
import { act, type Core } from "./core.ts";
import { OFFER_SILENCE_MS_MAX, REVIVE_INTERVAL_MS_MIN } from "./limits.ts";
import { roleOf } from "./spec.ts";

/** Records that an instance of the run spec needs an offer. */
export function wantOffers(core: Core, spec: RunSpec): void {
  core.demand.isNew.add(roleOf(spec));
}

/** Call after subscribing: the master's filters and suppressed roles are then unknown. */
export function forgetDemand(core: Core): void {
  const { demand } = core;
  act(core, { kind: "roles", roles: [...demand.roles] });
  for (const role of demand.roles) {
    demand.isRefused.add(role);
    demand.isNew.add(role);
    demand.isSuppressed.delete(role);
  }
  demand.revivedAt = Number.NEGATIVE_INFINITY;
}

/** Sends the REVIVE and SUPPRESS calls that are due at the end of a core step. */
export function settleDemand(core: Core): void {
  if (!core.isSubscribed) return;
  const { demand } = core;
  const open = openRoles(core);
  joinRoles(core, open);
  const quiet = [...demand.roles].filter((role) => !open.has(role) && !demand.isSuppressed.has(role));
  if (quiet.length > 0) act(core, { kind: "suppress", roles: quiet });
  for (const role of quiet) demand.isSuppressed.add(role);
  const isForgotten = isUnheard(core, open);
  const isDue = (role: string): boolean =>
    isForgotten || demand.isSuppressed.has(role) || (demand.isNew.has(role) && demand.isRefused.has(role));
  revive(core, [...open].filter(isDue));
}

/** True if all filters should have expired and still no offer arrived, so the last REVIVE may have been lost. */
function isUnheard(core: Core, open: ReadonlySet<string>): boolean {
  if (core.waiting.size === 0 || open.size === 0) return false;
  const at = core.demand.heardAt + OFFER_SILENCE_MS_MAX;
  core.wakes.add(Math.max(at, core.nowMs + 1));
  return core.nowMs >= at;
}

function revive(core: Core, roles: readonly string[]): void {
  const { demand } = core;
  if (roles.length === 0) return;
  const at = demand.revivedAt + REVIVE_INTERVAL_MS_MIN;
  if (core.nowMs < at) {
    core.wakes.add(at);
    return;
  }
  demand.revivedAt = core.nowMs;
  demand.heardAt = core.nowMs;
  for (const role of roles) {
    demand.isNew.delete(role);
    demand.isRefused.delete(role);
    demand.isSuppressed.delete(role);
  }
  core.tallies.newRound(core.waiting.keys());
  act(core, { kind: "revive", roles });
}

/** Roles with a launchable instance, a run spec for every agent, or volumes to destroy. */
function openRoles(core: Core): ReadonlySet<string> {
  const roles = new Set(core.waitingRoles.open((specId) => !isDelayed(core, specId)));
  for (const spec of core.everywhere.values()) roles.add(roleOf(spec));
  for (const [id, { role, untilMs }] of core.litter) {
    if (core.nowMs < untilMs) roles.add(role);
    else core.litter.delete(id);
  }
  return roles;
}

export function isDelayed(core: Core, specId: PathId): boolean {
  return (core.book.delays.get(specId)?.until ?? 0) > core.nowMs;
}

function joinRoles(core: Core, open: ReadonlySet<string>): void {
  const { roles } = core.demand;
  const before = roles.size;
  for (const role of open) roles.add(role);
  if (roles.size > before) act(core, { kind: "roles", roles: [...roles] });
}
