// Relates demands to launches, backoffs and preemptions in progress.

import { multiply, type Resources, scalarOf } from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../kernel/ids.ts";
import { allowsAgent } from "../../../placement/feasible.ts";
import { usesRevocable } from "../../../placement/resources/revocable.ts";
import { splitVolumeDisk } from "../../../placement/room.ts";
import type { Backoff, Demand, Preemption, PreemptionState, Statement } from "../model.ts";

/** Every pass needs the key of every demand, and demands are immutable. */
const KEYS = new WeakMap<Demand, string>();

/** Identifies a demand across statements, in which its count and its excluded agents change. */
export function demandKey(demand: Demand): string {
  return KEYS.getOrInsertComputed(demand, () => {
    const { role, name, priority, resources, id } = demand;
    const amounts = resources.map((each) => [each.name, each.meta, Object.values(each.value)[1]]);
    return JSON.stringify([role, name, priority, amounts, ...(id === undefined ? [] : [id])]);
  });
}

/** Revocable demand starts only from ordinary offers. It gets no turn, and has no effect on the order or rights of other work. */
export function regularDemands(statement: Pick<Statement, "demands"> | undefined): readonly Demand[] {
  const demands = statement?.demands ?? [];
  return demands.some(usesRevocable) ? demands.filter((each) => !usesRevocable(each)) : demands;
}

/** Returns a gang as one task with the resources of all. */
export function wholeOf(demand: Demand, count: number = demand.count): Demand {
  return demand.gang === undefined ? demand : { ...demand, resources: multiply(demand.resources, count) };
}

/** A demand with an id, such as a job's run, can be offered resources by name. The queue can therefore enforce its turn. */
export function isRun({ id }: Demand): boolean {
  return id !== undefined;
}

const SIZES = new WeakMap<Resources, string>();

/** Equal for demands whose tasks have the same scalars. */
export function taskSizeKey({ resources }: Demand): string {
  const key =
    SIZES.get(resources) ?? resources.map(({ name }) => `${name}:${scalarOf(resources, name)}`).join();
  SIZES.set(resources, key);
  return key;
}

const SHAPES = new WeakMap<Demand, string>();

/** Equal for demands that ask for the same. Includes every field that is not named here, so a new need is safe. */
export function shapeOf(demand: Demand): string {
  return SHAPES.getOrInsertComputed(demand, () => {
    const { name: _name, id: _id, wait: _wait, owner: _owner, ...rest } = demand;
    return JSON.stringify({ ...rest, count: unitOf(demand), isRun: isRun(demand) });
  });
}

/** The number of tasks that start together. */
export function unitOf({ gang, count }: Demand): number {
  return gang === undefined ? 1 : count;
}

export function isSameWork(a: Pick<Demand, "role" | "name">, b: Pick<Demand, "role" | "name">): boolean {
  return a.role === b.role && a.name === b.name;
}

export function backoffOf(
  statement: Statement | undefined,
  demand: Pick<Demand, "role" | "name">,
): Backoff | undefined {
  return statement?.backoffs.find((backoff) => isSameWork(backoff, demand));
}

/** Returns the preemptions that serve each demand: at most one per task, oldest first. */
export function assignPreemptions({
  statements,
  active,
}: PreemptionState): ReadonlyMap<Demand, readonly Preemption[]> {
  const assigned = new Map<Demand, Preemption[]>();
  const indexes = new Map<FrameworkId, ReadonlyMap<string | null, readonly Demand[]>>();
  for (const preemption of active.values()) {
    const { frameworkId, agentId, outcome } = preemption;
    if (outcome !== null) continue;
    const byKey =
      indexes.get(frameworkId) ?? Map.groupBy(statements.get(frameworkId)?.demands ?? [], demandKey);
    indexes.set(frameworkId, byKey);
    const demand = byKey
      .get(preemption.demandKey)
      ?.find((each) => (assigned.get(each)?.length ?? 0) < each.count && allowsAgent(each, agentId));
    if (demand === undefined) continue;
    assigned.getOrInsert(demand, []).push(preemption);
  }
  return assigned;
}

/** A task, or a task group, with the executor that it starts. */
export interface Launch {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly agentId: AgentId;
  readonly resources: Resources;
  readonly priority: number;
  readonly demandId?: string | undefined;
}

/**
 * Yields the demands that the launch names or satisfies exactly or, if there are none, those that it exceeds. Only scalars
 * are compared. Lazy, because every launch asks for the first of up to DEMANDS_MAX.
 */
export function* demandsMatching({ demands }: Pick<Statement, "demands">, launch: Launch): Iterable<Demand> {
  const smaller: Demand[] = [];
  let hasExact = false;
  const named = launch.demandId === undefined ? undefined : demands.find(({ id }) => id === launch.demandId);
  if (named !== undefined) return yield named;
  for (const demand of demands) {
    if (demand.id !== undefined || demand.role !== launch.role || demand.priority !== launch.priority)
      continue;
    const { resources } = splitVolumeDisk(demand).task;
    if (!coversScalars(launch.resources, resources) || !allowsAgent(demand, launch.agentId)) continue;
    if (coversScalars(resources, launch.resources)) {
      hasExact = true;
      yield demand;
    } else smaller.push(demand);
  }
  if (!hasExact) yield* smaller;
}

export function coversScalars(a: Resources, b: Resources): boolean {
  return b.every(({ name }) => scalarOf(a, name) >= scalarOf(b, name));
}
