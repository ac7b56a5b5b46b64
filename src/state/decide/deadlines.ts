// Turns expired deadlines into events: framework failover timeouts, agent timeouts, offers, filters and tokens.
// Also finds finished drains and inverse offers that are due.

import { nextFilterExpiry } from "../../allocator/index.ts";
import type { FrameworkId, Millis } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { AgentRemovalLimit, Context, Settings } from "../commands.ts";
import type { Event } from "../events.ts";
import {
  EXPIRED_OFFERS_MAX,
  EXPIRIES_PER_COMMAND_MAX,
  EXPIRY_EVENTS_MAX,
  TASKS_AT_ONCE_MAX,
} from "../limits.ts";
import { agentOf, frameworkOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { findVanished, forgetEvents } from "../pools/departures.ts";
import { isRestoreDone } from "../restore/decide.ts";
import { drainedEvents, hasDrained } from "./agents/availability.ts";
import { hasDueInverseOffers, inverseOffersDue } from "./agents/inverse-offers.ts";
import { agentExpiryEvents } from "./agents/registration.ts";
import { countTasksAndExecutors } from "./agents/removal.ts";
import { dueAgents, markRateLimited } from "./agents/removal-rate.ts";
import { type Accepted, accepted, partiallyAccepted } from "./decision.ts";
import { decideFrameworkRemoval, frameworkRemovalEvents, taskCount } from "./framework-removal.ts";
import { rescind } from "./offers/rescind.ts";
import { operationsDue } from "./resources/operation-feedback.ts";
import { retainsFramework } from "./retention.ts";
import { expiredTokens } from "./token-expiry.ts";

/** Handles vanished agents and frameworks first. If their tasks do not fit in one entry, a follow-up `expire` continues. */
export function decideExpire(state: ClusterState, context: Context): Accepted {
  const vanished = findVanished(state, context.now);
  if (vanished !== undefined)
    return partiallyAccepted(forgetEvents(state, vanished, context.wall), { kind: "expire" });
  const events: Event[] = [];
  let tasks = 0;
  for (const id of dueFrameworks(state, context.now)) {
    const framework = frameworkOf(state, id);
    tasks += taskCount(framework);
    if (tasks > TASKS_AT_ONCE_MAX) {
      const { events: removalEvents, effects } =
        events.length === 0
          ? decideFrameworkRemoval(state, framework, "failover-timeout", context)
          : accepted([]);
      return partiallyAccepted([...events, ...removalEvents], { kind: "expire" }, effects);
    }
    pushAll(events, frameworkRemovalEvents(state, framework, "failover-timeout"));
  }
  return accepted([...events, ...otherExpiries(state, context)]);
}

function otherExpiries(state: ClusterState, context: Context): readonly Event[] {
  const { now } = context;
  const events: Event[] = [];
  const removed = new Set(dueFrameworks(state, now));
  let budget = EXPIRY_EVENTS_MAX - removed.size;
  const { agentRemovalLimit, heldAgents } = context.settings;
  const { due, isLimited } = dueAgents(state, now, agentRemovalLimit, heldAgents);
  for (const id of due.slice(0, EXPIRIES_PER_COMMAND_MAX)) {
    if (budget <= 0) break;
    const agent = agentOf(state, id);
    const agentEvents = agentExpiryEvents(state, agent, removed, context, budget);
    budget -=
      agentEvents.length + (agent.connection.kind === "unreachable" ? countTasksAndExecutors(agent) : 0);
    pushAll(events, isLimited ? agentEvents.map(markRateLimited) : agentEvents);
  }
  pushAll(events, drainedEvents(state, context.wall, EXPIRIES_PER_COMMAND_MAX));
  pushAll(events, inverseOffersDue(state, now));
  pushAll(events, expiredOffers(state, now));
  pushAll(events, expiredTokens(state, now));
  pushAll(
    events,
    operationsDue(state, now).filter(() => removed.size === 0),
  );
  if (isRestoreDone(state, now)) events.push({ kind: "RestoreCompleted" });
  const filters = nextFilterExpiry(state.allocator);
  if (filters !== null && filters <= now) events.push({ kind: "FiltersExpired", until: now });
  return events;
}

/** A cheap check that returns false if `expire` would produce no events. */
export function hasExpired(
  state: ClusterState,
  now: Millis,
  limit?: AgentRemovalLimit,
  held?: Settings["heldAgents"],
): boolean {
  if (dueFrameworks(state, now).length > 0 || dueAgents(state, now, limit, held).due.length > 0) return true;
  if (hasDrained(state) || hasDueInverseOffers(state, now) || isRestoreDone(state, now)) return true;
  const filters = nextFilterExpiry(state.allocator);
  if (filters !== null && filters <= now) return true;
  if (expiredTokens(state, now).length > 0 || findVanished(state, now) !== undefined) return true;
  return expiredOffers(state, now).length > 0 || operationsDue(state, now).length > 0;
}

function dueFrameworks(state: ClusterState, now: Millis): readonly FrameworkId[] {
  const ids: FrameworkId[] = [];
  for (const [id, deadline] of state.absentFrameworks) {
    if (deadline <= now && !retainsFramework(state, id)) ids.push(id);
    if (ids.length === EXPIRIES_PER_COMMAND_MAX) break;
  }
  return ids;
}

/**
 * Frameworks and agents that expire in the same command are disconnected and have no offers, so there is no overlap.
 */
function expiredOffers(state: ClusterState, now: Millis): readonly Event[] {
  const { offerTimeoutMs: timeoutMs } = state.policy;
  if (timeoutMs === null) return [];
  const offers = [];
  for (const offer of state.offers.values()) {
    if (offer.madeAt + timeoutMs > now || offers.length === EXPIRED_OFFERS_MAX) break;
    offers.push(offer);
  }
  return rescind(offers, "timeout");
}
