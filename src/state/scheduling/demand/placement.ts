// Decides which agents and which of their resources a demand can use.

import {
  type AgentEntry,
  type AttributeConstraint,
  type ConstraintCache,
  contains,
  isEligible,
  isPlain,
  offerable,
  parseMeta,
  type Resources,
  type RoleConstraints,
  scalarOf,
  sum,
  without,
} from "../../../allocator/index.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { minOf } from "../../../kernel/lists.ts";
import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../../kernel/network-names.ts";
import { gpusIn, withoutGpuReserve } from "../../admission/gpu-reserve.ts";
import { launchConditionOf } from "../../health/launches.ts";
import { isInMaintenanceWindow } from "../../machines.ts";
import type { ClusterState, Framework, Task } from "../../model.ts";
import { hasJoined } from "../../network/model.ts";
import { agentPropertiesOf } from "../../requirements.ts";
import { GPU_RESERVE_TASKS_READ_MAX } from "../limits.ts";
import type { Demand } from "../model.ts";

export class Placement {
  readonly #state: ClusterState;
  readonly #demand: Demand;
  readonly #entry;
  readonly #cache: ConstraintCache;
  readonly #excluded: ReadonlySet<AgentId>;
  readonly #constraints: readonly RoleConstraints[];
  readonly #needsNetwork: boolean;
  /** By metadata: whether the resource can stand in for an unreserved one. */
  readonly #isSubstitute = new Map<string, boolean>();
  #leavesGpuReserve: boolean | undefined;

  constructor(state: ClusterState, framework: Framework, demand: Demand, cache: ConstraintCache) {
    this.#state = state;
    this.#demand = demand;
    this.#entry = assertDefined(state.allocator.frameworks.get(framework.id), "the framework is unknown");
    this.#cache = cache;
    this.#excluded = new Set(demand.excludedAgentIds);
    const ofRole = framework.offerConstraints?.find(({ role }) => role === demand.role)?.constraints ?? null;
    this.#needsNetwork = demand.constraints?.every((group) => group.some(isNetworkConstraint)) === true;
    const own = this.#needsNetwork ? withoutNetwork(demand.constraints ?? []) : demand.constraints;
    this.#constraints = [ofRole, own].filter((each) => each !== null);
    cache.startCycle(state.agents, (agentId) => agentPropertiesOf(state, agentId), this.#constraints);
  }

  /** Whether constraints are still being evaluated, so that `allows` may have rejected a suitable agent. */
  get isBehind(): boolean {
    return this.#cache.isBehind;
  }

  allows(agentId: AgentId, agent: AgentEntry): boolean {
    if (!agent.active || !isEligible(this.#entry, agent) || this.#excluded.has(agentId)) return false;
    if (this.#demand.agentId !== null && this.#demand.agentId !== agentId) return false;
    if (!isWhitelisted(this.#state, agentId) || this.#isInMaintenance(agentId)) return false;
    if (launchConditionOf(this.#state, agentId) !== undefined) return false;
    if (this.#needsNetwork && !hasJoined(this.#state.network, agentId)) return false;
    if (this.#constraints.length === 0) return true;
    const slot = this.#cache.slotOf(agentId, agentPropertiesOf(this.#state, agentId));
    return !this.#constraints.some((each) => this.#cache.excludes(each, slot));
  }

  /** A task without GPUs leaves CPUs and memory for free GPUs, unless it or its gang would then never fit. */
  get leavesGpuReserve(): boolean {
    this.#leavesGpuReserve ??= gpusIn(this.#demand.resources) === 0 && this.#fitsBesideGpuReserves();
    return this.#leavesGpuReserve;
  }

  /** A task with a time limit returns the reserve, so it does not wait for tasks that may never end. */
  #fitsBesideGpuReserves(): boolean {
    let missing = this.#demand.gang === undefined ? 1 : this.#demand.count;
    let unread = this.#demand.timeLimitMs === undefined ? 0 : GPU_RESERVE_TASKS_READ_MAX;
    for (const [id, agent] of this.#state.allocator.agents) {
      const room = withoutGpuReserve(agent.total, agent.total);
      if (!this.fitsInto(room) || !this.allows(id, agent)) continue;
      const tasks = unread > 0 ? tasksOn(this.#state, id) : [];
      unread -= tasks.length;
      const lasting = tasks.filter(
        ({ holdsResources, deadline, resources }) =>
          holdsResources && deadline === undefined && gpusIn(resources) === 0,
      );
      missing -= this.countIn(without(room, sum(lasting.map(({ resources }) => resources))));
      if (missing <= 0) return true;
    }
    return false;
  }

  /** Returns the part of the agent's room that the task may take: `room` itself, unless it has free GPUs. */
  roomOn(agentId: AgentId, room: Resources): Resources {
    if (gpusIn(room) === 0 || !this.leavesGpuReserve) return room;
    return withoutGpuReserve(this.#state.allocator.agents.get(agentId)?.total ?? room, room);
  }

  fitsInto(resources: Resources): boolean {
    return contains(this.usable(resources), this.#demand.resources);
  }

  /** Returns how many tasks fit into the resources. */
  countIn(resources: Resources): number {
    const usable = this.usable(resources);
    const { resources: needed, onePerAgent } = this.#demand;
    if (!contains(usable, needed)) return 0;
    const counts = needed.map(({ name, meta, value }) => {
      if (value.kind !== "scalar") return 1;
      const same = meta === "" && isPlain(usable) ? usable : usable.filter((each) => each.meta === meta);
      return Math.floor(scalarOf(same, name) / value.millis);
    });
    return onePerAgent ? 1 : minOf(counts);
  }

  /** Returns the agent's zone, region or hostname, or the text of its attribute. */
  locationOf(agentId: AgentId, name: string): string | null {
    const agent = agentPropertiesOf(this.#state, agentId);
    const own = name === "zone" || name === "region" || name === "hostname" ? agent[name] : null;
    const attributes = this.#state.agents.get(agentId)?.spec.attributes ?? {};
    return own ?? (Object.hasOwn(attributes, name) ? attributes[name] : null) ?? null;
  }

  /** Returns the resources that the demand can use. Reservations that it did not ask for appear as unreserved. */
  usable(resources: Resources): Resources {
    if (isPlain(resources)) return resources;
    return sum(
      this.#offerable(resources).map((each) => [this.#substitutes(each.meta) ? { ...each, meta: "" } : each]),
    );
  }

  /** Returns the part of `room` that the task uses, with reservations first. The task must fit. */
  select(room: Resources): Resources {
    let missing = this.#demand.resources;
    const parts: Resources[] = [];
    for (const resource of this.#offerable(room).toReversed()) {
      const rest = without(missing, this.usable([resource]));
      parts.push(without(missing, rest).map((part) => ({ ...part, meta: resource.meta })));
      missing = rest;
    }
    return sum(parts);
  }

  /** Frameworks decline such an agent, so its victims would be killed for nothing. */
  #isInMaintenance(agentId: AgentId): boolean {
    const spec =
      this.#state.maintenance.machines.size === 0 ? undefined : this.#state.agents.get(agentId)?.spec;
    return spec !== undefined && isInMaintenanceWindow(this.#state, spec);
  }

  #offerable(resources: Resources): Resources {
    return offerable(resources, this.#demand.role, this.#entry.takes);
  }

  #substitutes(meta: string): boolean {
    const known = this.#isSubstitute.get(meta);
    if (known !== undefined) return known;
    const { disk, revocable } = parseMeta(meta);
    const isAskedFor = this.#demand.resources.some((each) => each.meta === meta);
    const isSubstitute = disk === undefined && revocable === undefined && !isAskedFor;
    this.#isSubstitute.set(meta, isSubstitute);
    return isSubstitute;
  }
}

function tasksOn({ agents, frameworks }: ClusterState, agentId: AgentId): readonly Task[] {
  return [...(agents.get(agentId)?.tasks ?? [])].flatMap(([frameworkId, ids]) =>
    [...ids.keys()].flatMap((id) => frameworks.get(frameworkId)?.tasks.get(id) ?? []),
  );
}

/** Offers carry this attribute, but it is not among the agent's own, which the constraint cache evaluates. */
function isNetworkConstraint({ selector, predicate }: AttributeConstraint): boolean {
  const isSelected = selector.kind === "attribute" && selector.name === NETWORK_ATTRIBUTE;
  return isSelected && predicate.kind === "text-equals" && predicate.value === CLUSTER_NETWORK;
}

/** Returns null if every agent satisfies the remaining constraints. */
function withoutNetwork(constraints: RoleConstraints): RoleConstraints | null {
  const groups = constraints.map((group) => group.filter((each) => !isNetworkConstraint(each)));
  return groups.some((group) => group.length === 0) ? null : groups;
}

export function isWhitelisted(state: ClusterState, agentId: AgentId): boolean {
  const { whitelist } = state.policy;
  return whitelist === null || whitelist.has(agentPropertiesOf(state, agentId).hostname);
}
