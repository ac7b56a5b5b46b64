// The cluster's usage as it will be when all preemptions are complete: victims have terminated, and held resources are
// in use. Outstanding offers count as unused, because they can be rescinded. One ledger serves one pass, and records
// its choices, so that no resource is counted twice.

import {
  type AgentEntry,
  add,
  availableOn,
  consumedQuota,
  exclusiveOf,
  NO_RESOURCES,
  parentOf,
  type Quota,
  quotaCharges,
  type Resources,
  WEIGHT_MILLIS_DEFAULT,
  withAncestors,
  without,
} from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../kernel/ids.ts";
import { maxOf } from "../../../kernel/lists.ts";
import { isRevocable, regularScalarOf } from "../../../placement/resources/revocable.ts";
import { frameworkOf } from "../../lookups.ts";
import type { ClusterState, Framework, Task } from "../../model.ts";
import { limitsOf, shareLimitsOf } from "../../namespaces/share.ts";
import { unfilteredState } from "../../visibility/unfiltered.ts";
import { coversScalars, taskSizeKey } from "../demand/demands.ts";
import { AGENTS_PER_WORK, PASS_WORK_MAX, PRIORITIES_PER_WORK, PRIORITIES_READ_MAX } from "../limits.ts";
import type { Demand } from "../model.ts";
import { keptByWork } from "../restarts/kept.ts";
import { AgentIndex } from "./agent-index.ts";
import { Budgets } from "./budgets.ts";
import { preemptingPriority } from "./priorities.ts";
import { Ranking } from "./ranking.ts";
import { remainingVictims } from "./remaining.ts";
import { RestartRoom } from "./restart-room.ts";
import { agentsWithTimedTasks, runsServices, tasksWithTerms } from "./task-index.ts";

/** A competitor in the role tree: a role with its descendants, or only the role's own frameworks. */
export interface RoleNode {
  /** Null for the own frameworks of `parent`. */
  readonly role: RoleName | null;
  readonly parent: RoleName | null;
  readonly weight: number;
  /** In thousandths by name. */
  readonly allocated: Map<string, number>;
  readonly consumedQuota: Map<string, number>;
  readonly guarantees: ReadonlyMap<string, number>;
  readonly limits: ReadonlyMap<string, number>;
  /** The dominant share; null if it must be computed again. */
  share: number | null;
}

const NONE: ReadonlyMap<string, number> = new Map();

export class Ledger {
  readonly state: ClusterState;
  /** The tasks that preemptions already wait for. */
  readonly victims: Set<Task> = new Set();
  readonly restarts: RestartRoom;
  readonly #index: AgentIndex;
  readonly #nodes = new Map<RoleName, RoleNode>();
  readonly #paths = new Map<RoleName, readonly RoleNode[]>();
  readonly #budgets = new Map<FrameworkId, Budgets>();
  /** The running tasks of each framework, by role and gang. */
  readonly #gangs = new Map<FrameworkId, ReadonlyMap<string, readonly Task[]>>();
  readonly #lowestPriorities = new Map<string, ReadonlyMap<RoleName, number>>();
  /** Only the agents whose room differs from their free resources. */
  readonly #rooms = new Map<AgentId, Resources>();
  /** The unreserved scalars that no task uses, in thousandths by name. Maintained only if a role has a quota. */
  readonly #unused: Map<string, number>;
  #ranking: Ranking | undefined;
  readonly #nothing = emptyNode(null, null);
  readonly #shareLimits: ReadonlyMap<RoleName, Quota["limits"]>;

  /** @param index that of the previous ledger, if it has been told of all resources that tasks have freed since */
  constructor(state: ClusterState, index: AgentIndex = new AgentIndex()) {
    this.state = state;
    this.#index = index;
    index.renew();
    this.#shareLimits = shareLimitsOf(unfilteredState(state), state.allocator.roles.keys());
    this.#unused = new Map(state.allocator.offerableSums);
    for (const { role, agentId, resources, optimistic } of state.offers.values()) {
      if (optimistic === true) continue;
      // The index has counted these resources as room before they were offered.
      this.#rooms.set(agentId, add(this.room(agentId), exclusiveOf(resources)));
      this.charge(role, resources, -1);
    }
    const active = [...state.preemption.active.values()].filter(({ agentId }) => state.agents.has(agentId));
    for (const preemption of active) {
      for (const { victim, agentId, tasks, resources } of remainingVictims(state, preemption)) {
        this.release(victim.role, agentId, resources);
        for (const task of tasks) this.victims.add(task);
      }
    }
    for (const { role, agentId, held } of active) this.hold(role, agentId, held);
    this.restarts = new RestartRoom(this, keptByWork(state));
  }

  get ranking(): Ranking {
    this.#ranking ??= new Ranking(this.state);
    return this.#ranking;
  }

  /** Returns the agent's resources that are neither used nor held. */
  room(agentId: AgentId, free: Resources = availableOn(this.state.allocator, agentId)): Resources {
    return this.#rooms.get(agentId) ?? free;
  }

  /** Yields the agents whose room has the scalars of one task. @param meter is charged for each agent that is read */
  agentsWithRoom(demand: Demand, meter = { work: 0 }): IteratorObject<readonly [AgentId, AgentEntry]> {
    return this.#index.find(this.state.allocator.agents, taskSizeKey(demand), (agentId, { free }) => {
      meter.work += 1 / AGENTS_PER_WORK;
      return coversScalars(this.room(agentId, free), demand.resources);
    });
  }

  /** Whether an earlier search has seen all agents for a task of this size, and none has room for it now. */
  lacksRoom(demand: Demand): boolean {
    return this.#index.has(taskSizeKey(demand)) && this.agentsWithRoom(demand).next().done === true;
  }

  unused(name: string): number {
    return this.#unused.get(name) ?? 0;
  }

  release(role: RoleName, agentId: AgentId, resources: Resources): void {
    this.withhold(agentId, resources, -1);
    this.charge(role, resources, -1);
  }

  hold(role: RoleName, agentId: AgentId, resources: Resources): void {
    this.withhold(agentId, resources, 1);
    this.charge(role, resources, 1);
  }

  withhold(agentId: AgentId, resources: Resources, sign: 1 | -1): void {
    if (sign < 0) this.#index.add(agentId);
    else this.#index.onWithheld(agentId);
    this.#rooms.set(agentId, (sign > 0 ? without : add)(this.room(agentId), exclusiveOf(resources)));
  }

  /** @param hasAgent false if the resources are not among the unused ones. A guarantee keeps its headroom for the part that it covers. */
  charge(role: RoleName, resources: Resources, sign: 1 | -1, hasAgent = true): void {
    const path = this.pathOf(role);
    for (const resource of exclusiveOf(resources)) {
      const { name, meta, value } = resource;
      if (value.kind !== "scalar" || isRevocable(resource)) continue;
      const millis = sign * value.millis;
      const taken = hasAgent ? millis : sign * maxOf(path.map((node) => coveredBy(node, name, millis)));
      for (const node of path) {
        node.share = null;
        increase(node.allocated, name, millis);
        if (meta === "") increase(node.consumedQuota, name, millis);
      }
      if (meta === "") increase(this.#unused, name, -taken);
      else
        for (const each of quotaCharges(role, [resource]))
          increase(this.nodeOf(each.role).consumedQuota, name, millis);
    }
  }

  /** Returns the nodes from the top-level role down to the role's own frameworks. */
  pathOf(role: RoleName): readonly RoleNode[] {
    return this.#paths.getOrInsertComputed(role, () => [
      ...[...withAncestors(role)].reverse().map((each) => this.nodeOf(each)),
      { ...emptyNode(null, role), allocated: ownRegularOf(this.state, role) },
    ]);
  }

  nodeOf(role: RoleName): RoleNode {
    return this.#nodes.getOrInsertComputed(role, () => newNode(this.state, role, this.#shareLimits));
  }

  /** Returns the unweighted dominant share, after `sign` times the resources are added. */
  share(node: RoleNode, resources: Resources = NO_RESOURCES, sign: 1 | -1 = 1): number {
    if (resources.length === 0 && node.share !== null) return node.share;
    let share = 0;
    for (const [name, total] of this.state.allocator.totals) {
      if (total === 0 || this.state.policy.fairShareExcluded.has(name)) continue;
      share = Math.max(
        share,
        ((node.allocated.get(name) ?? 0) + sign * regularScalarOf(resources, name)) / total,
      );
    }
    if (resources.length === 0) node.share = share;
    return share;
  }

  /** Returns the dominant share of the resources. */
  sizeOf(resources: Resources): number {
    return this.share(this.#nothing, resources);
  }

  /** Returns the nodes of two different roles at the level where their paths diverge. */
  diverging(a: RoleName, b: RoleName): readonly [RoleNode | undefined, RoleNode | undefined] {
    const pathA = this.pathOf(a);
    const pathB = this.pathOf(b);
    const level = pathA.findIndex((node, at) => node !== pathB[at]);
    return [pathA[level], pathB[level]];
  }

  /** Sorts the role with the lower weighted share first. */
  compareShares(a: RoleName, b: RoleName): number {
    const [nodeA, nodeB] = this.diverging(a, b);
    if (nodeA === undefined || nodeB === undefined) return 0;
    return this.share(nodeA) / nodeA.weight - this.share(nodeB) / nodeB.weight;
  }

  /** Returns the tasks of the task's gang on all agents, or undefined if it has none. */
  gangOf({ id, tasks }: Framework, task: Task): readonly Task[] | undefined {
    if (task.terms?.gang === undefined) return undefined;
    const keyOf = ({ role, terms }: Task) => `${role} ${terms?.gang}`;
    const gangs = this.#gangs.getOrInsertComputed(id, () =>
      Map.groupBy(
        [...tasks.values()].filter((each) => each.terms?.gang !== undefined && each.holdsResources),
        keyOf,
      ),
    );
    return gangs.get(keyOf(task));
  }

  /** False if no task has a time limit or is backfill: on this agent, or else on any. */
  mayHaveTimedTasks(agentId?: AgentId): boolean {
    if (this.#index.withTimedTasks === undefined)
      this.#index.withTimedTasks = agentsWithTimedTasks(this.state);
    const agentIds = this.#index.withTimedTasks;
    return agentId === undefined ? agentIds?.size !== 0 : agentIds?.has(agentId) !== false;
  }

  budgetsOf(frameworkId: FrameworkId): Budgets {
    return this.#budgets.getOrInsertComputed(
      frameworkId,
      () => new Budgets(this.state, frameworkOf(this.state, frameworkId)),
    );
  }

  /**
   * Whether the framework has a task of a lower priority in the demand's role.
   * @param meter is charged for reading the tasks, which only the first call does
   */
  hasLowerPriority(
    framework: Framework,
    { role, priority }: Pick<Demand, "role" | "priority">,
    meter: { work: number },
  ): boolean {
    const key = `${framework.id} ${priority > 0}`;
    const lowest = this.#lowestPriorities.getOrInsertComputed(key, () =>
      lowestPriorities(priority > 0 ? framework.tasks.values() : tasksWithTerms(framework), meter),
    );
    return (lowest.get(role) ?? priority) < priority;
  }

  /** Like `hasLowerPriority`, for the priority with which the demand preempts. Also true if that would be too slow to find out. */
  mayHaveLowerPriority(framework: Framework, demand: Demand, meter: { work: number }): boolean {
    const priority = preemptingPriority(this.state, demand);
    const isIndexed = priority <= 0 && runsServices(framework);
    const isSlow = (!isIndexed && framework.tasks.size > PRIORITIES_READ_MAX) || meter.work >= PASS_WORK_MAX;
    return isSlow || this.hasLowerPriority(framework, { role: demand.role, priority }, meter);
  }
}

function lowestPriorities(tasks: Iterable<Task>, meter: { work: number }): ReadonlyMap<RoleName, number> {
  const lowest = new Map<RoleName, number>();
  for (const { role, priority = 0 } of tasks) {
    if (priority < (lowest.get(role) ?? Number.POSITIVE_INFINITY)) lowest.set(role, priority);
    meter.work += 1 / PRIORITIES_PER_WORK;
  }
  return lowest;
}

/** Returns how much of a change in the node's usage lies within its guarantee, without the sign. */
function coveredBy({ guarantees, consumedQuota }: RoleNode, name: string, millis: number): number {
  const guarantee = guarantees.get(name) ?? 0;
  const used = consumedQuota.get(name) ?? 0;
  return Math.abs(Math.min(guarantee, used + millis) - Math.min(guarantee, used));
}

function emptyNode(role: RoleName | null, parent: RoleName | null): RoleNode {
  const amounts = { allocated: new Map(), consumedQuota: new Map(), guarantees: NONE, limits: NONE };
  return { role, parent, weight: WEIGHT_MILLIS_DEFAULT, ...amounts, share: null };
}

function newNode(
  state: ClusterState,
  role: RoleName,
  shares: ReadonlyMap<RoleName, Quota["limits"]>,
): RoleNode {
  const entry = state.allocator.roles.get(role);
  const node = emptyNode(role, parentOf(role));
  if (entry === undefined) return node;
  const amounts = { allocated: regularAllocationOf(entry), consumedQuota: consumedQuota(entry) };
  return {
    ...node,
    weight: entry.weightMillis,
    ...amounts,
    ...entry.quota,
    limits: limitsOf(state, role, shares),
  };
}

/** In thousandths by name, for the role with its descendants. */
export function regularAllocationOf({
  allocated,
  revocable,
}: Record<"allocated" | "revocable", ReadonlyMap<string, number>>): Map<string, number> {
  const regular = new Map(allocated);
  for (const [name, millis] of revocable) increase(regular, name, -millis);
  return regular;
}

/** The allocator sums revocable resources only by subtree, so those of the children are added back. */
function ownRegularOf({ allocator }: ClusterState, role: RoleName): Map<string, number> {
  const { own, revocable = NONE } = allocator.roles.get(role) ?? {};
  const regular = regularAllocationOf({ allocated: own?.allocated ?? NONE, revocable });
  if (revocable.size === 0) return regular;
  for (const [other, entry] of allocator.roles)
    if (parentOf(other) === role)
      for (const [name, millis] of entry.revocable) increase(regular, name, millis);
  return regular;
}

export function increase<Key>(amounts: Map<Key, number>, key: Key, by: number): void {
  amounts.set(key, (amounts.get(key) ?? 0) + by);
}
