// Tells the offer control which roles need offers.

import { type Core, sendCall } from "../core.ts";
import { deploymentFor } from "../deployments/deployments.ts";
import { mayLaunch } from "../instances/delays.ts";
import { roleOf } from "../run-spec.ts";
import { sampleFor } from "./sample.ts";

/** Sends the REVIVE and SUPPRESS calls that are due at the end of a core step. */
export function reviveOrSuppress(core: Core): void {
  if (!core.isSubscribed) return;
  const { offerControl } = core;
  const everywhere = rolesNeedingAllOffers(core);
  const queued = [...core.queuedRoles.launchable((specId) => mayLaunch(core, specId))];
  for (const role of queued)
    if (core.queuedRoles.takeProgress(role)) offerControl.onProgress(role, core.nowMs);
  const needed = new Set([...queued, ...everywhere]);
  const sampleOf = (role: string) => (everywhere.has(role) ? undefined : sampleFor(core, role));
  for (const call of offerControl.flush(needed, core.nowMs, core.launchQueue.size > 0, sampleOf)) {
    if (call.kind === "revive") core.offerTallies.newRound(core.launchQueue.keys());
    sendCall(core, call);
  }
  core.timers.add(offerControl.dueAt);
}

/** Roles with a run spec for every agent, or volumes to destroy. */
function rolesNeedingAllOffers(core: Core): ReadonlySet<string> {
  const roles = new Set<string>();
  for (const [id, spec] of core.everyAgentSpecs) {
    // The repairs of an update use the previous role.
    roles.add(roleOf(spec)).add(roleOf(deploymentFor(core, id)?.before.get(id) ?? spec));
  }
  for (const [id, { role, untilMs }] of core.orphanedVolumes) {
    if (core.nowMs < untilMs) roles.add(role);
    else core.orphanedVolumes.delete(id);
  }
  return roles;
}
