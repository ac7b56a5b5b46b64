// Keeps the volumes of a spread group apart. A task follows its volume, so the master applies the group's rules when it moves one.
import { locationOf } from "../../placement/feasible.ts";
import type { Agent, ClusterState } from "../model.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import { rbdVolumesOn } from "../named-volumes/rbd/model.ts";
import { textPropertiesOf } from "../placement/sites.ts";
import { declaredBy } from "./label.ts";
import { type PlannedTask, tasksOfUsers } from "./tasks.ts";

export class VolumeSpread {
  readonly #state: ClusterState;
  readonly #tasks: readonly PlannedTask[];
  readonly #groups: readonly string[];
  readonly #spreadBy: string | undefined;
  readonly #peersByLocation = new Map<string, number>();

  constructor(state: ClusterState, tasks: readonly PlannedTask[]) {
    this.#state = state;
    this.#tasks = tasks;
    this.#groups = groupsOf(tasks);
    this.#spreadBy = tasks.map((task) => declaredBy(task)?.spreadBy).find(Boolean);
  }

  /** Whether the task must be apart from a replica that has its volume there. */
  forbids(task: PlannedTask, agent: Agent): boolean {
    return (
      declaredBy(task)?.onePerAgent === true && !this.#staysInPlace(task, agent) && this.peersOn(agent) > 0
    );
  }

  /** The number of volumes whose tasks are in a spread group with these, on the agent or in its `spreadBy` location. */
  peersOn(agent: Agent): number {
    const location = this.#locationOf(agent);
    if (location === undefined) return this.#countPeers(agent);
    if (this.#peersByLocation.size === 0) this.#countPeersByLocation();
    return this.#peersByLocation.get(location) ?? 0;
  }

  #countPeersByLocation(): void {
    const sources = new Set(this.#tasks.map((task) => task.agentId));
    for (const agent of this.#state.agents.values()) {
      const location = this.#locationOf(agent);
      if (location === undefined) continue;
      // The task's own volume leaves its agent.
      const peers = Math.max(0, this.#countPeers(agent) - Number(sources.has(agent.id)));
      this.#peersByLocation.set(location, (this.#peersByLocation.get(location) ?? 0) + peers);
    }
  }

  #locationOf(agent: Agent): string | undefined {
    return (this.#spreadBy && locationOf(textPropertiesOf(this.#state, agent), this.#spreadBy)) ?? undefined;
  }

  #countPeers({ id, volumes = [] }: Agent): number {
    if (this.#groups.length === 0) return 0;
    const onCeph = rbdVolumesOn(this.#state, id).map((named) => ({ named }));
    return [...volumes, ...onCeph].filter(({ named }) => {
      const users = (named && findNamedVolume(this.#state, named)?.users) ?? [];
      return groupsOf(tasksOfUsers(this.#state, users)).some((group) => this.#groups.includes(group));
    }).length;
  }

  /** Whether a task that moves would wait for as long as the source counts toward the spread of its group. */
  isSkewedBy(source: Agent, target: Agent): boolean {
    const remaining = this.peersOn(source) - Number(this.#locationOf(source) === undefined);
    const skew = this.peersOn(target) + 1 - remaining;
    return this.#tasks.some((task) => skew > (declaredBy(task)?.maxSkew ?? skew));
  }

  #staysInPlace({ agentId }: PlannedTask, target: Agent): boolean {
    const source = agentId === undefined ? undefined : this.#state.agents.get(agentId);
    return (
      target.id === agentId ||
      (source !== undefined && this.#locationOf(source) === (this.#locationOf(target) ?? null))
    );
  }
}

function groupsOf(tasks: readonly PlannedTask[]): readonly string[] {
  return tasks.flatMap((task) => {
    const group = declaredBy(task)?.spreadGroup;
    return group === undefined ? [] : `${task.frameworkId} ${group}`;
  });
}
