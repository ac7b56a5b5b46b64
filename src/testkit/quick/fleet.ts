// The agents of the quick cluster. The fleet delivers the master's messages to them, and moves volumes between them.
import { withEnd } from "../../kernel/declarations/launch-failure.ts";
import type { AgentId } from "../../kernel/ids.ts";
import type { Decision } from "../../state/decide.ts";
import type { Effect } from "../../state/effects.ts";
import { findTask, taskOf } from "../../state/lookups.ts";
import type { Agent, AgentSpec, Task } from "../../state/model.ts";
import { findNamedVolume } from "../../state/named-volumes/model.ts";
import { rbdVolumesOn } from "../../state/named-volumes/rbd/model.ts";
import type { MoveCommand, NamedVolume, VolumeName } from "../../state/named-volumes/types.ts";
import type { AgentNetworkReport, NetworkAgent } from "../../state/network/model.ts";
import { pairsOf } from "../../state/pairs.ts";
import { isTerminal } from "../../state/statuses.ts";
import { QuickAgent, type QuickBehavior, type Status } from "./agent.ts";
import type { QuickCluster } from "./cluster.ts";
import { AGENT_RECONNECT_MS, MOVE_POLL_MS } from "./limits.ts";

const MOVED = withEnd<Status>(
  { state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" },
  { cause: "volume-moved" },
);

export class Fleet {
  readonly agents: Map<AgentId, QuickAgent> = new Map();
  readonly #cluster: QuickCluster;
  readonly #behaviorOf: (task: Task) => QuickBehavior;

  /** Takes over the agents and the tasks that the cluster already has. */
  constructor(cluster: QuickCluster, behaviorOf: (task: Task) => QuickBehavior) {
    this.#cluster = cluster;
    this.#behaviorOf = behaviorOf;
    for (const agent of cluster.state.agents.values()) this.#adopt(agent);
    cluster.listeners.push({
      onEvent: (event) => {
        if (event.kind !== "AgentRemoved") return;
        this.agents.get(event.agentId)?.forget(() => true);
        this.agents.delete(event.agentId);
      },
      onEffect: (effect) => this.#deliver(effect),
      onFailover: () => {
        for (const agent of this.agents.values())
          cluster.clock.after(AGENT_RECONNECT_MS, () => agent.reconnect());
      },
    });
  }

  /** The agent has not registered yet. */
  add(id: AgentId, spec: AgentSpec): QuickAgent {
    const agent = new QuickAgent(this.#cluster, id, spec);
    this.agents.set(id, agent);
    return agent;
  }

  /** Copying takes no time. @param agentId null lets the master choose */
  moveVolume({ owner, name }: VolumeName, agentId: AgentId | null): Decision {
    const decision = this.#submitMove({ owner, name }, { kind: "move-volume", owner, name, agentId });
    this.#advanceMove({ owner, name });
    return decision;
  }

  /** Stops the tasks of the Ceph volumes that the command assigns to another agent. */
  #submitMove(name: VolumeName, command: MoveCommand): Decision {
    const source = findNamedVolume(this.#cluster.state, name)?.agentId;
    const before = source === undefined ? [] : rbdVolumesOn(this.#cluster.state, source);
    const decision = this.#cluster.submit(command);
    for (const volume of before)
      if (findNamedVolume(this.#cluster.state, volume)?.agentId !== source) this.#stopUsers(volume);
    return decision;
  }

  #stopUsers({ agentId, users }: NamedVolume): void {
    this.agents.get(agentId)?.kill(({ id }) => users.some(({ taskId }) => taskId === id), MOVED);
  }

  #advanceMove(name: VolumeName): void {
    const volume = findNamedVolume(this.#cluster.state, name);
    if (volume?.move === undefined) return;
    const { id: moveId, phase, other } = volume.move;
    const agentId = phase === "switched" ? volume.agentId : other.agentId;
    for (const step of ["copied", "verified", "confirmed"] as const)
      this.#submitMove(name, { kind: "report-move", agentId, moveId, report: { step } });
    this.#stopUsers(volume);
    this.#cluster.clock.after(MOVE_POLL_MS, () => this.#advanceMove(name));
  }

  #adopt({ id, spec, tasks }: Agent): void {
    const { state } = this.#cluster;
    const agent = this.add(id, spec);
    const network = state.network.agents.get(id);
    agent.network = network && networkReportOf(network);
    for (const [frameworkId, taskId] of pairsOf(tasks)) {
      const task = taskOf(state, frameworkId, taskId);
      const isReported = task.unacknowledged !== null && isTerminal(task.unacknowledged.state);
      if (!isReported) agent.run(task, this.#behaviorOf(task));
    }
    agent.resumeDrain();
  }

  #deliver(effect: Effect): void {
    if (effect.to === "agent") this.agents.get(effect.agentId)?.receive(effect.message);
    // Unlike the message to the agent, this event has the task's id without decoding.
    if (effect.to !== "operators" || effect.event.kind !== "task-added") return;
    const task = findTask(this.#cluster.state, effect.event.frameworkId, effect.event.taskId);
    if (task !== undefined) this.agents.get(task.agentId)?.run(task, this.#behaviorOf(task));
  }
}

/** Returns the report that leads to this record. */
export function networkReportOf(agent: NetworkAgent): AgentNetworkReport {
  const { problem, address, localNetworks, publicKey = null, encryptionProblem = null } = agent;
  return {
    problem,
    address,
    localNetworks,
    encryption: { publicKey, problem: encryptionProblem, applied: null, unreached: [] },
  };
}
