// What an event can change for waiting demand. A kind that is not listed here can change everything, so a new kind is safe.
import type { AgentId } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import { isTerminal } from "../../statuses.ts";

export type Change =
  | "nothing"
  /** Who may be preempted, or where and when a hold is expected to start. */
  | "plans"
  /** Also which demand waits, or which resources it may use. */
  | "room"
  /** Also the agents and the rules. */
  | "everything";

/** @param hasSeenOffers whether a pass of this round has seen outstanding offers */
export function changeOf({ preemption }: ClusterState, event: Event, hasSeenOffers: boolean): Change {
  // A restart hold follows each step of its tasks, and each pass reviews it.
  const ofProgress = preemption.restartHolds.size === 0 ? "plans" : "room";
  switch (event.kind) {
    case "StoreChanged":
    case "DigestRecorded":
    case "FiltersExpired":
    case "CertificateSeen":
    case "TokensAged":
    case "VirtualAddressesRenewed":
      return "nothing";
    // Offered resources count as unused, so an offer can only have been in the way.
    case "OffersMade":
    case "OffersDeclined":
      return hasSeenOffers ? "room" : "nothing";
    // Only a framework that states no demand claims its guarantee by asking for offers.
    case "FrameworkRevived":
    case "FrameworkSuppressed":
      return preemption.statements.has(event.frameworkId) ? "nothing" : "everything";
    case "FrameworkUpdated":
      return preemption.statements.has(event.frameworkId) ? "room" : "everything";
    case "TaskStatusUpdated":
      return isTerminal(event.latestState) ? "room" : ofProgress;
    case "PreemptionEnded":
      return event.outcome === "launched" ? ofProgress : "room";
    case "TaskStatusAcknowledged":
    case "TaskHealthChanged":
    case "TaskKillRequested":
    case "TaskNetworkAttached":
    case "TaskNetworksChanged":
    case "BackendsDeclared":
    case "VirtualAddressAssigned":
    case "VirtualAddressesReleased":
    case "PreemptionAccepted":
    case "PreemptionAdvanced":
      return ofProgress;
    case "DemandStated":
    case "TaskLaunched":
    case "TaskRefused":
    case "ExecutorExited":
    case "CrashRecorded":
    case "OffersAccepted":
    case "OffersDiscarded":
    case "OffersRescinded":
    case "PreemptionStarted":
    case "PreemptionReleased":
    case "PreemptionBackedOff":
    case "HoldPlaced":
    case "HoldReleased":
    case "RestartHoldsPlaced":
    case "RestartHoldsReleased":
      return "room";
    default:
      return "everything";
  }
}

/** Among the events that do not change everything, only these return resources that a task or an executor has used. */
export function freedAgentOf(event: Event): AgentId | undefined {
  const isEnd = event.kind === "TaskStatusUpdated" && isTerminal(event.latestState);
  return isEnd || event.kind === "ExecutorExited" ? event.agentId : undefined;
}
