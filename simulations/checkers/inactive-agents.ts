// Checks that no offer is made for an agent that is deactivated, draining or drained, or whose machine is down.
import type { HistoryEntry } from "../../src/master/types.ts";
import { isDown } from "../../src/state/machines.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("inactive-agents");

/** @param state the state after the entry */
export function checkInactiveAgents(state: ClusterState, { index, events }: HistoryEntry): void {
  for (const event of events) {
    if (event.kind !== "OffersMade") continue;
    for (const { id, agentId } of event.offers) {
      const agent = state.agents.get(agentId);
      const isInactive = agent === undefined || agent.deactivation !== undefined || isDown(state, agent.spec);
      check(!isInactive || !state.offers.has(id), "an agent that is deactivated or down was offered", () => ({
        index,
        id,
        agentId,
      }));
    }
  }
}
