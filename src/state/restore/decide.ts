// Starts and completes a restore.
import type { Millis } from "../../kernel/ids.ts";
import type { Context } from "../commands.ts";
import type { Event } from "../events.ts";
import { after } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { COUNTER_SKIP_MS, IDS_PER_MS_MAX, RESTORE_SETTLE_MS, REVISIONS_PER_MS_MAX } from "./limits.ts";

/** Returns no events unless this is the first leader after a restore. */
export function counterEvents(state: ClusterState, { now, wall }: Context): readonly Event[] {
  if (state.restore?.revision !== 0) return [];
  const skip = (counter: number, perMs: number) =>
    wall * perMs > counter ? wall * perMs : counter + COUNTER_SKIP_MS * perMs;
  const { frameworks, agents, offers } = state.minted;
  const minted = {
    frameworks: skip(frameworks, IDS_PER_MS_MAX),
    agents: skip(agents, IDS_PER_MS_MAX),
    offers: skip(offers, REVISIONS_PER_MS_MAX),
  };
  const revision = skip(state.eventCount + 1, REVISIONS_PER_MS_MAX);
  return [{ kind: "CountersAdvanced", revision, minted, resumesAt: after(now, RESTORE_SETTLE_MS) }];
}

/** Agents that are unreachable are not waited for. */
export function isRestoreDone({ restore, absentAgents, agents }: ClusterState, now: Millis): boolean {
  if (restore === undefined || restore.resumesAt === null || now < restore.resumesAt) return false;
  for (const id of absentAgents.keys()) {
    const agent = agents.get(id);
    if (agent?.inventory?.isAwaited === true && agent.connection.kind === "disconnected") return false;
  }
  return true;
}
