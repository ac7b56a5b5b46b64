// Releases the restart holds that have timed out or that their framework does not want, and extends those that wait
// for the cluster.
import type { Millis } from "../../../kernel/ids.ts";
import { after, isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { RESTART_CLAIM_MS, RESTART_HOLD_MS, RESTART_HOLD_MS_MAX, RESTART_WITHDRAWAL_MS } from "./limits.ts";
import { agentsOf, statedRestart, tasksOf } from "./lookups.ts";
import {
  groupKey,
  type RestartEvent,
  type RestartHold,
  type RestartRelease,
  restartEvents,
} from "./model.ts";

export function reviewRestartHolds(state: ClusterState, now: Millis): readonly RestartEvent[] {
  if (state.preemption.restartHolds.size === 0) return [];
  const changed: RestartHold[] = [];
  const releases: RestartRelease[] = [];
  for (const holds of Map.groupBy(state.preemption.restartHolds.values(), groupKey).values()) {
    let stated = 0;
    for (const hold of holds) {
      const claim = claimOf(state, hold, stated, now);
      const until = timeoutOf(state, hold, now);
      const outcome = outcomeOf(state, { ...hold, claim, until }, now);
      if (claim === "stated") stated++;
      if (outcome !== null) releases.push({ key: hold.key, outcome });
      else if (claim !== hold.claim || until !== hold.until) changed.push({ ...hold, claim, until });
    }
  }
  return restartEvents(changed, releases);
}

function outcomeOf(state: ClusterState, hold: RestartHold, now: Millis): RestartRelease["outcome"] | null {
  const hasRole = state.allocator.frameworks.get(hold.frameworkId)?.clients.has(hold.role) === true;
  if (!hasRole || (typeof hold.claim === "number" && hold.claim <= now)) return "withdrawn";
  return hold.until <= now ? "expired" : null;
}

/** @param stated the group's older holds that the statement covers */
function claimOf(state: ClusterState, hold: RestartHold, stated: number, now: Millis): RestartHold["claim"] {
  if (!hasCurrentStatement(state, hold)) return "awaited";
  const tasks = tasksOf(state, hold);
  const keepsRunning =
    tasks.length > 0 && tasks.every(({ holdsResources, kill }) => holdsResources && kill === null);
  if (keepsRunning ? isInTransit(state, hold) : tasks.length > 0) return "awaited";
  if (!keepsRunning && stated < (statedRestart(state, hold)?.count ?? 0)) return "stated";
  if (typeof hold.claim === "number") return hold.claim;
  return after(now, hold.claim === "stated" ? RESTART_WITHDRAWAL_MS : RESTART_CLAIM_MS);
}

/** An extension is an event, so it is made only when half of the time has passed. */
function timeoutOf(state: ClusterState, hold: RestartHold, now: Millis): Millis {
  if (hold.until - now > RESTART_HOLD_MS / 2) return hold.until;
  if (isInTransit(state, hold)) return after(now, RESTART_HOLD_MS);
  const agent = state.agents.get(hold.agentId);
  const isDelayed =
    !hasCurrentStatement(state, hold) ||
    (agent !== undefined && !isConnected(agent)) ||
    tasksOf(state, hold).some(({ holdsResources }) => holdsResources);
  const extended = Math.min(now + RESTART_HOLD_MS, hold.since + RESTART_HOLD_MS_MAX);
  return isDelayed ? (Math.max(hold.until, extended) as Millis) : hold.until;
}

function hasCurrentStatement({ preemption }: ClusterState, { frameworkId }: RestartHold): boolean {
  const statement = preemption.statements.get(frameworkId);
  return statement?.isCurrent === true && statement.areRestartsPartial !== true;
}

function isInTransit(state: ClusterState, hold: RestartHold): boolean {
  return agentsOf(state, hold).other !== undefined;
}
