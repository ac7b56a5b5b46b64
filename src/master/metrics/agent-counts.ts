// Counts agents by state, their total resources, and registrations and removals.

import type { AgentId } from "../../kernel/ids.ts";
import { openRevocable } from "../../state/agent-resources.ts";
import type { CountedEvent } from "../../state/event-kinds/readers.ts";
import type { AgentRemoved } from "../../state/events.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { ScalarSums } from "./scalar-sums.ts";

/**
 * An agent is in exactly one of these states. "deactivated" means connected, but excluded from offers by an operator.
 */
export type AgentKind = "active" | "deactivated" | "disconnected" | "unreachable";

export class AgentCounts {
  readonly kinds: Record<AgentKind, number> = zeroCounts();
  /** The resources of all agents that are not unreachable. */
  readonly totals: ScalarSums = new ScalarSums();
  /** This and the following counters start at zero with the process. */
  registered = 0;
  reregistered = 0;
  readonly removed: Record<AgentRemoved["cause"], number> = {
    unregistered: 0,
    gone: 0,
    maintenance: 0,
    expired: 0,
  };
  /** Disconnected agents: timeout started, reconnected in time, and timed out. */
  readonly lost = { scheduled: 0, canceled: 0, completed: 0 };
  /** Agents that did not reregister in time after a failover. */
  lostToNewLeader = 0;
  readonly #scheduled = new Set<AgentId>();

  /** Recounts after the state was replaced. */
  reset(state: ClusterState): void {
    this.#scheduled.clear();
    this.#countAll(state);
  }

  before(state: ClusterState, event: CountedEvent): void {
    const agent = affectedAgent(state, event);
    if (agent !== undefined) this.#count(agent, -1);
  }

  /** @param isNew false for a replayed event, which updates gauges but not counters */
  after(state: ClusterState, event: CountedEvent, isNew: boolean): void {
    if (event.kind === "LeaderElected") {
      this.#disconnectAll();
      return;
    }
    const agent = affectedAgent(state, event);
    if (agent !== undefined) this.#count(agent, 1);
    if (isNew) this.#countEvent(event);
    if (event.kind === "AgentDisconnected") this.#scheduled.add(event.agentId);
    else if (changesAgent(event)) this.#scheduled.delete(event.agentId);
  }

  #disconnectAll(): void {
    const { active, deactivated, disconnected } = this.kinds;
    Object.assign(this.kinds, {
      active: 0,
      deactivated: 0,
      disconnected: active + deactivated + disconnected,
    });
    this.#scheduled.clear();
  }

  #countEvent(event: CountedEvent): void {
    switch (event.kind) {
      case "AgentRegistered":
        this.registered += 1;
        break;
      case "AgentReregistered":
      case "AgentResumed":
        this.reregistered += 1;
        if (this.#scheduled.has(event.agentId)) this.lost.canceled += 1;
        break;
      case "AgentDisconnected":
        if (!this.#scheduled.has(event.agentId)) this.lost.scheduled += 1;
        break;
      case "AgentUnreachable":
        this.lost.completed += 1;
        if (!this.#scheduled.has(event.agentId)) this.lostToNewLeader += 1;
        break;
      case "AgentRemoved":
        this.removed[event.cause] += 1;
        break;
      default:
    }
  }

  #countAll(state: ClusterState): void {
    Object.assign(this.kinds, zeroCounts());
    this.totals.clear();
    for (const agent of state.agents.values()) this.#count(agent, 1);
  }

  #count(agent: Agent, delta: 1 | -1): void {
    const kind = kindOf(agent);
    this.kinds[kind] += delta;
    if (kind === "unreachable") return;
    this.totals.add(agent.spec.resources, delta);
    if (agent.oversubscription?.gate === "open") this.totals.add(openRevocable(agent), delta);
  }
}

function zeroCounts(): Record<AgentKind, number> {
  return { active: 0, deactivated: 0, disconnected: 0, unreachable: 0 };
}

function kindOf({ connection, deactivation }: Agent): AgentKind {
  if (connection.kind !== "connected") return connection.kind;
  return deactivation === undefined ? "active" : "deactivated";
}

function affectedAgent(state: ClusterState, event: CountedEvent): Agent | undefined {
  return changesAgent(event) ? state.agents.get(event.agentId) : undefined;
}

/** True if the event may change an agent's state or resources. */
function changesAgent(event: CountedEvent): event is Extract<CountedEvent, { readonly agentId: AgentId }> {
  switch (event.kind) {
    case "AgentRegistered":
    case "AgentReregistered":
    case "AgentResumed":
    case "AgentDisconnected":
    case "AgentUnreachable":
    case "AgentRemoved":
    case "AgentDeactivated":
    case "AgentReactivated":
    case "AgentDrainStarted":
    case "AgentDrained":
    case "OversubscriptionChanged":
      return true;
    default:
      return false;
  }
}
