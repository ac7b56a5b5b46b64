// Defines when a healed cluster has converged: it has a leader, all clients are connected, all tasks are terminal and
// acknowledged, and all members have applied the whole log.

import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { MasterMachine } from "../../../src/testkit/machines/master-machine.ts";
import type { FrameworkMachine } from "../../actors/framework/machine.ts";
import type { SameState } from "../../checkers/same-state.ts";
import { whyVolumesDiffer } from "../../checkers/volumes.ts";
import type { Core } from "../../faults/healing.ts";

export interface Cluster {
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly frameworks: readonly FrameworkMachine[];
  readonly replayed: SameState;
}

/** Returns the reason why the cluster has not converged, or null if it has. */
export function whyNotConverged(cluster: Cluster): string | null {
  const leader = cluster.masters.find(({ master }) => master?.status().ready === true)?.master;
  if (leader == null) return "no leader";
  return (
    laggingMember(cluster, leader.status().lastIndex) ??
    absentAgent(cluster) ??
    volumeMismatch(cluster) ??
    absentFramework(cluster) ??
    unfinishedTask(cluster) ??
    unacknowledgedOperation(cluster) ??
    busyAgent(cluster)
  );
}

/** Checks that the core has a leader and that all of its machines are connected to that leader. */
export class CoreConvergence {
  readonly #core: Core;
  /** The leader's last log index when it was first observed. */
  #target: { readonly term: number; readonly index: number } | null = null;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Returns the reason why the core has not converged, or null if it has. */
  whyNotConverged(): string | null {
    const { masters, agents, frameworks } = this.#core;
    const leader = masters.find(({ master }) => master?.status().ready === true)?.master?.status();
    if (leader === undefined) return "no leader";
    if (this.#target?.term !== leader.term) this.#target = { term: leader.term, index: leader.lastIndex };
    for (const { name, master } of masters) {
      const status = master?.status();
      if (status?.term !== leader.term) return `${name} is in term ${status?.term}, not ${leader.term}`;
      if (status.appliedIndex < this.#target.index)
        return `${name} is at ${status.appliedIndex}, not ${this.#target.index}`;
    }
    const agent = agents.find((each) => each.agent?.status().link.registered !== true);
    if (agent !== undefined) return `agent ${agent.name} is not registered`;
    const framework = frameworks.find((each) => each.framework?.isSubscribed !== true);
    return framework === undefined ? null : `framework ${framework.name} is not subscribed`;
  }
}

function laggingMember({ masters, replayed }: Cluster, lastIndex: number): string | null {
  for (const { name, master } of masters) {
    const status = master?.status();
    const isCaughtUp = status?.commitIndex === lastIndex && status.appliedIndex === lastIndex;
    if (!isCaughtUp) return `${name} is at ${status?.commitIndex ?? "nothing"}, not ${lastIndex}`;
    if (master?.state().eventCount !== replayed.state.eventCount)
      return `${name} has a different event count`;
  }
  return null;
}

function absentAgent({ agents, replayed }: Cluster): string | null {
  for (const { name, agent } of agents) {
    const status = agent?.status();
    if (status?.link.registered !== true) return `agent ${name} is not registered`;
    const known = [...replayed.state.agents.values()].find(({ id }) => id === status.agentId);
    if (known?.connection.kind !== "connected") return `the master does not see agent ${name} as connected`;
  }
  return null;
}

function absentFramework({ frameworks, replayed }: Cluster): string | null {
  for (const { name, framework, store } of frameworks) {
    if (framework?.isSubscribed !== true) return `framework ${name} is not subscribed`;
    const known = [...replayed.state.frameworks.values()].find(({ id }) => id === store.id);
    if (known?.connection.kind !== "connected")
      return `the master does not see framework ${name} as connected`;
  }
  return null;
}

/**
 * Tasks of an agent that died before it checkpointed its id. The machine registered again under a new id, and the
 * cluster correctly keeps waiting for the old agent.
 */
export function strandedTasks({ agents, replayed }: Cluster): ReadonlySet<string> {
  const present = presentAgents(agents);
  const stranded = new Set<string>();
  for (const { unreachableTasks } of replayed.state.frameworks.values()) {
    for (const { id, agentId } of unreachableTasks.values()) if (!present.has(agentId)) stranded.add(id);
  }
  return stranded;
}

/** Finds an unacknowledged operation of a connected framework. */
function unacknowledgedOperation({ replayed: { state } }: Cluster): string | null {
  for (const { operationId, frameworkId } of state.operations.values()) {
    if (state.frameworks.get(frameworkId)?.connection.kind !== "connected") continue;
    return `the terminal status of operation ${operationId} of ${frameworkId} is not acknowledged`;
  }
  return null;
}

function presentAgents(agents: readonly AgentMachine[]): ReadonlySet<string | null | undefined> {
  return new Set(agents.map(({ agent }) => agent?.status().agentId));
}

/**
 * Ignores tasks sent to an agent that has since changed its id, even if the launch never arrived: the cluster can only
 * report them as unreachable.
 */
function unfinishedTask(cluster: Cluster): string | null {
  const { agents, frameworks, replayed } = cluster;
  const stranded = strandedTasks(cluster);
  const present = presentAgents(agents);
  for (const { id, tasks, unreachableTasks } of replayed.state.frameworks.values()) {
    for (const task of [...tasks.values(), ...unreachableTasks.values()]) {
      if (stranded.has(task.id)) continue;
      return `task ${task.id} of ${id} is ${task.state}, ${task.unacknowledged?.state ?? "nothing"} unacknowledged`;
    }
  }
  for (const { name, store } of frameworks) {
    for (const { id, agentId, isTerminal } of store.tasks.values()) {
      if (!isTerminal && !stranded.has(id) && present.has(agentId)) return `${name} waits for ${id}`;
    }
  }
  return null;
}

function busyAgent({ agents }: Cluster): string | null {
  for (const { name, agent, runtime } of agents) {
    if (runtime.containers.size > 0) return `agent ${name} has ${runtime.containers.size} containers`;
    const tasks = agent?.status().tasks ?? [];
    if (tasks.length > 0) return `agent ${name} still has task ${tasks[0]?.taskId} in ${tasks[0]?.state}`;
  }
  return null;
}

function volumeMismatch({ agents, replayed }: Cluster): string | null {
  for (const machine of agents) {
    const why = whyVolumesDiffer(machine, replayed.state);
    if (why !== null) return why;
  }
  return null;
}
