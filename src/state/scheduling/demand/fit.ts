// Applies src/placement to the needs of one task. It adds what only the master knows: the agents and resources that the
// allocator offers to the framework, and whether the task must leave the GPU reserves.

import {
  type AgentEntry,
  type ConstraintCache,
  isEligible,
  offerable,
  type Resources,
  type RoleConstraints,
  sum,
  without,
} from "../../../allocator/index.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import type { AgentId, FrameworkId, Millis } from "../../../kernel/ids.ts";
import {
  allowsAgent,
  type CheckContext,
  checkAgent,
  locationOf,
  readsAttributes,
} from "../../../placement/feasible.ts";
import { gpusIn, withoutGpuReserve } from "../../../placement/gpu-reserve.ts";
import type { Needs } from "../../../placement/needs.ts";
import { poolConstraintsOf } from "../../../placement/pools.ts";
import type { AgentRefusal } from "../../../placement/refusal.ts";
import { avoidsGpus, countIn, fitsInto, missingFrom, select, usableBy } from "../../../placement/room.ts";
import { agentOf } from "../../lookups.ts";
import type { ClusterState, Framework, Task } from "../../model.ts";
import {
  areActiveAgentsOpen,
  checkAgentFor,
  imminentMaintenance,
  offerConstraintsOf,
  siteOf,
  textPropertiesOf,
} from "../../placement/sites.ts";
import { poolOf } from "../../pools/queries.ts";
import { agentPropertiesOf } from "../../requirements.ts";
import { toWallTime } from "../../wall-time.ts";
import { GPU_RESERVE_TASKS_READ_MAX, SPARE_PORTS_MIN } from "../limits.ts";

export class DemandFit {
  readonly context: CheckContext;
  readonly #state: ClusterState;
  readonly #demand: Needs & { readonly count: number };
  /** `allows` leaves the constraints to the cache, which bounds the work. */
  readonly #unconstrained: Needs;
  readonly #poolConstraints: RoleConstraints | null;
  readonly #offerConstraints: RoleConstraints | null;
  readonly #needsSites: boolean;
  readonly #frameworkId: FrameworkId;
  readonly #entry;
  readonly #cache: ConstraintCache;
  #leavesGpuReserve: boolean | undefined;

  constructor(
    state: ClusterState,
    framework: Framework,
    demand: Needs & { readonly count: number },
    cache: ConstraintCache,
    now: Millis = state.time,
  ) {
    const { constraints } = demand;
    const ofRole = offerConstraintsOf(state, framework.id, demand.role);
    this.#state = state;
    this.#frameworkId = framework.id;
    this.#demand = demand;
    this.#unconstrained = constraints === null ? demand : { ...demand, constraints: null };
    this.#poolConstraints = state.pools === undefined ? null : poolConstraintsOf(constraints);
    this.#offerConstraints = ofRole;
    this.#needsSites = readsAttributes(this.#unconstrained) || !areActiveAgentsOpen(state);
    this.#entry = assertDefined(state.allocator.frameworks.get(framework.id), "the framework is unknown");
    this.#cache = cache;
    this.context = { wallMs: toWallTime(state, now), matches: cache.matches };
    cache.startCycle(state.agents, (id) => agentPropertiesOf(state, id), ofRole === null ? [] : [ofRole]);
    cache.forText.startCycle(
      state.agents,
      (id) => this.#textOf(id),
      constraints === null ? [] : [constraints],
    );
  }

  /** Whether constraints are still being evaluated, so that `allows` may have rejected a suitable agent. */
  get isBehind(): boolean {
    return this.#cache.isBehind || this.#cache.forText.isBehind;
  }

  /** Returns why the task may not run on the agent, or null. Uncached, and without a bound on the work. */
  checkAgent(agentId: AgentId): AgentRefusal | null {
    return checkAgentFor(
      this.#state,
      this.#frameworkId,
      this.#demand,
      agentOf(this.#state, agentId),
      this.context,
    );
  }

  /** Whether victims on the agent might stop too late for the task to start. */
  closesSoon(agentId: AgentId): boolean {
    if (this.#state.maintenance.machines.size === 0) return false;
    return (
      imminentMaintenance(this.#state, agentOf(this.#state, agentId), this.context.wallMs, this.#demand) !==
      null
    );
  }

  /** `checkAgent` for searches, which need no reason. */
  allows(agentId: AgentId, agent: AgentEntry): boolean {
    if (!agent.active || !isEligible(this.#entry, agent) || !allowsAgent(this.#demand, agentId)) return false;
    const [cache, ofRole, own] = [this.#cache, this.#offerConstraints, this.#demand.constraints];
    if (ofRole && cache.excludes(ofRole, cache.slotOf(agentId, agentPropertiesOf(this.#state, agentId))))
      return false;
    if (own && cache.forText.excludes(own, cache.forText.slotOf(agentId, this.#textOf(agentId))))
      return false;
    const isInPool = this.#state.pools && poolOf(this.#state, agentOf(this.#state, agentId).spec);
    if (!isInPool && !this.#needsSites) return true;
    const needs = isInPool
      ? { ...this.#unconstrained, constraints: this.#poolConstraints }
      : this.#unconstrained;
    return checkAgent(needs, this.#siteOf(agentId), this.context) === null;
  }

  #siteOf(agentId: AgentId) {
    return siteOf(this.#state, agentOf(this.#state, agentId), this.#demand.role, this.#frameworkId);
  }

  #textOf(agentId: AgentId) {
    return textPropertiesOf(this.#state, agentOf(this.#state, agentId));
  }

  locationOf(agentId: AgentId, name: string): string | null {
    return locationOf(this.#textOf(agentId), name);
  }

  /** A task without GPUs leaves CPUs and memory for free GPUs, unless it or its gang would then never fit. */
  get leavesGpuReserve(): boolean {
    this.#leavesGpuReserve ??= avoidsGpus(this.#demand) && this.#fitsBesideGpuReserves();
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

  fitsInto(room: Resources): boolean {
    return fitsInto(this.#demand, this.#offerable(room));
  }

  countIn(room: Resources): number {
    return countIn(this.#demand, this.#offerable(room));
  }

  missingFrom(room: Resources, freeable: () => readonly Resources[]): Resources | null {
    return missingFrom(this.#demand, this.#offerable(room), freeable);
  }

  usable(room: Resources): Resources {
    return usableBy(this.#demand, this.#offerable(room));
  }

  /** Returns what to hold. That includes dynamic ports only if they are scarce, because a grant offers all unused ports. */
  select(room: Resources): Resources {
    const [needs, offered] = [this.#demand, this.#offerable(room)];
    const isAmple =
      needs.dynamicPorts &&
      fitsInto({ ...needs, dynamicPorts: needs.dynamicPorts + SPARE_PORTS_MIN }, offered);
    return select(isAmple ? { ...needs, dynamicPorts: 0 } : needs, offered).resources;
  }

  #offerable(resources: Resources): Resources {
    return offerable(resources, this.#demand.role, this.#entry.takes);
  }
}

function tasksOn({ agents, frameworks }: ClusterState, agentId: AgentId): readonly Task[] {
  return [...(agents.get(agentId)?.tasks ?? [])].flatMap(([frameworkId, ids]) =>
    [...ids.keys()].flatMap((id) => frameworks.get(frameworkId)?.tasks.get(id) ?? []),
  );
}
