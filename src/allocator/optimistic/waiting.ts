// Tracks how long each client has been without an offer. Only maintained while optimistic offers are enabled, so other
// clusters store no wait times.
import type { FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { clientOf, frameworkOf } from "../lookups.ts";
import type { AllocatorState } from "../model.ts";

/** Enables or disables wait tracking. When it is enabled, all live clients start waiting at `now`. */
export function setWaitTracking(s: AllocatorState, isEnabled: boolean, now: Millis): void {
  for (const client of s.clients.values()) client.waitsSince = isEnabled && client.live ? now : null;
}

/** Starts the wait timer of the clients that became live after the framework subscribed or revived offers. */
export function startWaitTimers(s: AllocatorState, frameworkId: FrameworkId, now: Millis): void {
  for (const clientNumber of frameworkOf(s, frameworkId).clients.values()) {
    const client = clientOf(s, clientNumber);
    if (client.live && client.waitsSince === null) client.waitsSince = now;
  }
}

/** Restarts the client's wait timer after one of its offers was removed. */
export function restartWaitTimer(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
  now: Millis,
): void {
  const clientNumber = s.frameworks.get(frameworkId)?.clients.get(role);
  const client = clientNumber === undefined ? undefined : s.clients.get(clientNumber);
  if (client?.live === true && client.waitsSince !== now) client.waitsSince = now;
}
