// Whether the constraints of tasks allow an agent.
import {
  type AgentProperties,
  findConstraintFailures,
  isEligible,
  parseMeta,
  RegexCache,
  type RoleConstraints,
} from "../../allocator/index.ts";
import { PLACEMENT_LABEL } from "../../kernel/declarations/placement.ts";
import { type DeclaredPlacement, parsePlacement } from "../declarations/placement.ts";
import type { Agent, ClusterState } from "../model.ts";
import { VOLUME_PLACEMENT_WORK_MAX } from "../named-volumes/limits.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import { networkAttributesOf } from "../network/offer-attributes.ts";
import { agentPropertiesOf } from "../requirements.ts";
import { type PlannedTask, placementLabelOf, tasksOfUsers } from "./tasks.ts";

interface User {
  readonly task: PlannedTask;
  readonly declared: DeclaredPlacement | null;
  readonly ofRole: RoleConstraints | undefined;
}

export class TaskPlacement {
  readonly #state: ClusterState;
  readonly #users = new Map<string, User>();
  readonly #regexes = new RegexCache();
  readonly #peersByLocation = new Map<string, number>();
  #evaluations = 0;

  constructor(state: ClusterState, tasks: readonly PlannedTask[]) {
    this.#state = state;
    for (const task of tasks) {
      const { offerConstraints } = state.frameworks.get(task.frameworkId) ?? {};
      const label = placementLabelOf(task);
      const key = `${task.frameworkId} ${task.role} ${label}`;
      const ofRole = offerConstraints?.find(({ role }) => role === task.role)?.constraints;
      if (!this.#users.has(key)) this.#users.set(key, { task, declared: parsePlacement(label), ofRole });
    }
  }

  /** Returns why one of the tasks cannot run on the agent, or null. */
  check(agent: Agent): string | null {
    for (const user of this.#users.values()) {
      const reason = this.#checkUser(user, agent);
      if (reason !== null)
        return `Task ${user.task.id} may not run on agent ${agent.spec.hostname}: ${reason}`;
    }
    return null;
  }

  /** The number of volumes whose tasks are in a spread group with these, on the agent or in its `spreadBy` location. */
  peersOn(agent: Agent): number {
    const location = this.#locationOf(agent);
    if (location === undefined) return this.#countPeers(agent);
    if (this.#peersByLocation.size === 0) this.#countPeersByLocation();
    return this.#peersByLocation.get(location) ?? 0;
  }

  #countPeersByLocation(): void {
    const sources = new Set([...this.#users.values()].map(({ task }) => task.agentId));
    for (const agent of this.#state.agents.values()) {
      const location = this.#locationOf(agent);
      if (location === undefined) continue;
      // The task's own volume leaves its agent.
      const peers = Math.max(0, this.#countPeers(agent) - Number(sources.has(agent.id)));
      this.#peersByLocation.set(location, (this.#peersByLocation.get(location) ?? 0) + peers);
    }
  }

  #locationOf({ id, spec: { attributes } }: Agent): string | undefined {
    const name = [...this.#users.values()].find(({ declared }) => declared?.spreadBy)?.declared?.spreadBy;
    if (name === undefined) return undefined;
    const own = name === "zone" || name === "region" ? agentPropertiesOf(this.#state, id)[name] : null;
    return own ?? (Object.hasOwn(attributes, name) ? attributes[name] : undefined);
  }

  #countPeers({ volumes = [] }: Agent): number {
    const groups = this.#spreadGroups();
    if (groups.length === 0) return 0;
    return volumes.filter(({ named }) => {
      const users = (named && findNamedVolume(this.#state, named)?.users) ?? [];
      const others = new TaskPlacement(this.#state, tasksOfUsers(this.#state, users));
      return others.#spreadGroups().some((group) => groups.includes(group));
    }).length;
  }

  /** Whether a task that moves would wait for as long as the source counts toward the spread of its group. */
  isSkewedBy(source: Agent, target: Agent): boolean {
    const remaining = this.peersOn(source) - Number(this.#locationOf(source) === undefined);
    const skew = this.peersOn(target) + 1 - remaining;
    return [...this.#users.values()].some(({ declared }) => declared !== null && skew > declared.maxSkew);
  }

  #staysInPlace({ agentId }: PlannedTask, target: Agent): boolean {
    const source = agentId === undefined ? undefined : this.#state.agents.get(agentId);
    return (
      target.id === agentId ||
      (source !== undefined && this.#locationOf(source) === (this.#locationOf(target) ?? null))
    );
  }

  #spreadGroups(): readonly string[] {
    return [...this.#users.values()].flatMap(({ task, declared }) =>
      declared?.spreadGroup === undefined ? [] : `${task.frameworkId} ${declared.spreadGroup}`,
    );
  }

  #checkUser({ task, declared, ofRole }: User, agent: Agent): string | null {
    if (declared === null) return `its label ${PLACEMENT_LABEL} is invalid`;
    if (declared.agentIds?.includes(agent.id) === false)
      return "it is tied to another machine, for example by a bind mount";
    if (agent.id !== task.agentId && task.resources.some(({ meta }) => parseMeta(meta).disk?.persistence))
      return "it has a persistent volume on another machine";
    if (declared.onePerAgent && !this.#staysInPlace(task, agent) && this.peersOn(agent) > 0)
      return "another replica has its volume there, and they must be apart";
    const { frameworks, agents } = this.#state.allocator;
    const [framework, entry] = [frameworks.get(task.frameworkId), agents.get(agent.id)];
    if (framework !== undefined && entry !== undefined && !isEligible(framework, entry))
      return "its framework takes no offers from agents with GPUs or in other regions";
    const properties = agentPropertiesOf(this.#state, agent.id);
    const attributes = [
      ...Object.entries(agent.spec.attributes).map(([name, text]) => ({ name, text })),
      ...networkAttributesOf(this.#state.network, agent.id),
    ];
    return (
      this.#checkConstraints(declared.constraints, { ...properties, attributes }) ??
      this.#checkConstraints(ofRole ?? [[]], properties)
    );
  }

  #checkConstraints(constraints: RoleConstraints, properties: AgentProperties): string | null {
    this.#evaluations += constraints.reduce((sum, { length }) => sum + length, 0);
    const isSpent = () => this.#evaluations + this.#regexes.work > VOLUME_PLACEMENT_WORK_MAX;
    const matches = (regex: string, text: string) => (isSpent() ? null : this.#regexes.matches(regex, text));
    const [failure] = isSpent() ? [] : findConstraintFailures(constraints, properties, matches);
    if (isSpent()) return "its constraints take too long to evaluate (VOLUME_PLACEMENT_WORK_MAX)";
    if (failure === undefined) return null;
    const { selector } = failure.constraint;
    return `its constraint on ${selector.kind === "attribute" ? selector.name : selector.kind} is not met`;
  }
}
