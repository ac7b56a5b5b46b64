// Records that an agent's gate has opened or closed, and adds or removes its revocable resources in the allocator.

import { formatResources, scalarOf, updateAgent } from "../../allocator/index.ts";
import { isSameOversubscription } from "../../kernel/agents/oversubscription.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";
import { allocatableTotal, openRevocable, revocableTotal } from "../agent-resources.ts";
import { accepted, type Decision, dropped } from "../decide/decision.ts";
import { rescind } from "../decide/offers/rescind.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import { agentOf, offersOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import type { OversubscriptionChanged, ReportOversubscription } from "./types.ts";

/** Agents repeat their reports, so one that cannot be recorded yet is ignored. */
function changesOversubscription(state: ClusterState, report: ReportOversubscription): boolean {
  const agent = state.agents.get(report.agentId);
  return (
    agent?.connection.kind === "connected" &&
    !isSameOversubscription(agent.oversubscription, report.oversubscription) &&
    // This bound keeps the allocator's sums within safe integers.
    revocableTotal(report).every(
      (each) => scalarOf([each], each.name) <= scalarOf(agent.spec.resources, each.name),
    )
  );
}

export function decideOversubscription(state: ClusterState, report: ReportOversubscription): Decision {
  if (!changesOversubscription(state, report)) return dropped();
  const { agentId, oversubscription } = report;
  const offers = offersOf(state, agentOf(state, agentId)).filter(({ resources }) =>
    resources.some(isRevocable),
  );
  return accepted([
    ...rescind(offers, "agent-changed"),
    { kind: "OversubscriptionChanged", agentId, ...(oversubscription && { oversubscription }) },
  ]);
}

export const OVERSUBSCRIPTION_EVENTS = {
  OversubscriptionChanged: {
    since: 14,
    evolve: oversubscriptionChanged,
    preserve: (cow, { agentId }) => {
      cow.agent(agentOf(cow.state, agentId));
      cow.allocator.agents();
      cow.allocator.agent(agentId);
    },
    text: (event) => `${event.agentId}: ${gateText(event)}`,
  },
} satisfies Partial<EventKinds>;

function oversubscriptionChanged(
  state: ClusterState,
  { agentId, oversubscription }: OversubscriptionChanged,
): void {
  const agent = agentOf(state, agentId);
  if (oversubscription === undefined) delete agent.oversubscription;
  else agent.oversubscription = oversubscription;
  updateAgent(state.allocator, agentId, allocatableTotal(agent));
}

function gateText(event: OversubscriptionChanged): string {
  const gate = event.oversubscription?.gate;
  if (gate === undefined) return "turned off";
  return gate === "open" ? `gate open, ${formatResources(openRevocable(event))}` : `gate closed (${gate})`;
}
