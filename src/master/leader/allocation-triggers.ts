// The events that trigger an allocation cycle immediately. All others wait for the next interval, as in Mesos.
import type { Decision } from "../../state/decide.ts";
import type { Event } from "../../state/events.ts";
import { SEARCH_PAUSE_MS_MAX } from "../../state/scheduling/limits.ts";
import { isTerminal } from "../../state/statuses.ts";
import {
  ALLOCATION_GAP_MS,
  ALLOCATION_PAUSE_FACTOR,
  BUSY_EVENTS_MIN,
  BUSY_PAUSE_FACTOR,
  FLOOD_EVENTS_MIN,
  FLOOD_PAUSE_MS_MAX,
  SHORT_ALLOCATION_GAP_MS,
} from "../limits.ts";

const ALLOCATION_TRIGGERS: ReadonlySet<Event["kind"]> = new Set([
  "FrameworkSubscribed",
  "FrameworkUpdated",
  "FrameworkRevived",
  "AgentRegistered",
  "AgentReregistered",
  "AgentResumed",
  "AgentNetworkChanged",
  "ExecutorExited",
  "DemandStated",
  "PreemptionReleased",
  "PreemptionEnded",
  "HoldReleased",
  "RestartHoldsReleased",
  "RestoreCompleted",
  "PoolConfigured",
  "VolumeRestored",
  "VolumeSetAside",
  "VolumeRestoreFailed",
  "VolumeMoveEnded",
  "VolumeReclaimed",
] satisfies Event["kind"][]);

/** How long the cycle that these events trigger waits for further triggers, or null if they trigger none. */
export function allocationGapMs(events: readonly Event[]): number | null {
  if (events.some(isUrgent)) return SHORT_ALLOCATION_GAP_MS;
  return events.some(triggersAllocation) ? ALLOCATION_GAP_MS : null;
}

function isUrgent(event: Event): boolean {
  return endsTask(event) || event.kind === "FrameworkRevived";
}

export function endsTask(event: Event): boolean {
  return event.kind === "TaskStatusUpdated" && isTerminal(event.latestState);
}

/**
 * A status update triggers a cycle only if it frees resources, and an ACCEPT only if it leaves resources unused and
 * unfiltered.
 */
export function triggersAllocation(event: Event): boolean {
  if (event.kind === "OffersAccepted") return event.refuseUntil === null && event.unused.length > 0;
  return endsTask(event) || ALLOCATION_TRIGGERS.has(event.kind);
}

/** The pause after a scheduling pass. Every event wakes blocked demand, so a busy leader searches for it less often. */
export function passPauseMs(tookMs: number, decision: Decision, eventsSinceLastPass: number): number {
  const hasGranted =
    decision.kind === "accepted" && decision.events.some(({ kind }) => kind === "PreemptionStarted");
  const isBusy = !hasGranted && eventsSinceLastPass >= BUSY_EVENTS_MIN;
  const busyMs = isBusy ? Math.min(BUSY_PAUSE_FACTOR * tookMs, SEARCH_PAUSE_MS_MAX) : 0;
  // In a flood of launches, a pass mostly grants what offers would soon have given.
  const floodMs =
    eventsSinceLastPass >= FLOOD_EVENTS_MIN ? Math.min(BUSY_PAUSE_FACTOR * tookMs, FLOOD_PAUSE_MS_MAX) : 0;
  return Math.max(ALLOCATION_PAUSE_FACTOR * tookMs, busyMs, floodMs);
}

/** Counts the offers in the decision for an `allocate` command. */
export function countOffers(decision: Decision): number {
  const [event] = decision.kind === "accepted" ? decision.events : [];
  return event?.kind === "OffersMade" ? event.offers.length : 0;
}
