// What a set of holds keeps from other demand. A hold keeps only what the tasks that end before its start will not free.
import {
  exclusiveOf,
  type Hold,
  isInRoleSubtree,
  NO_RESOURCES,
  type Resources,
  scalarOf,
  sum,
  without,
} from "../../../allocator/index.ts";
import type { AgentId, Millis, RoleName } from "../../../kernel/ids.ts";
import type { ClusterState, Task } from "../../model.ts";
import type { QueueHold } from "../queue-model.ts";
import { type End, Occupancy } from "./occupancy.ts";

export class Withheld {
  readonly holds: readonly QueueHold[];
  readonly #occupancy: Occupancy;
  readonly #parts: ReadonlyMap<
    AgentId,
    readonly { readonly hold: QueueHold; readonly resources: Resources }[]
  >;
  readonly #known = new Map<AgentId, Resources>();
  #totals: readonly { readonly role: RoleName; readonly resources: Resources }[] | undefined;

  constructor(occupancy: Occupancy, holds: readonly QueueHold[]) {
    this.holds = holds;
    this.#occupancy = occupancy;
    const parts = holds.flatMap((hold) =>
      hold.awaitsQuota ? [] : hold.parts.map((part) => ({ ...part, hold })),
    );
    this.#parts = Map.groupBy(parts, ({ agentId }) => agentId);
  }

  on(agentId: AgentId): Resources {
    const parts = this.#parts.get(agentId);
    if (parts === undefined) return NO_RESOURCES;
    const known = this.#known.get(agentId);
    if (known !== undefined) return known;
    const leaving = this.#occupancy
      .on(agentId)
      .filter((each) => parts.every(({ hold }) => leavesFor(each, hold)));
    const withheld = without(exclusiveOf(total(parts)), total(leaving));
    this.#known.set(agentId, withheld);
    return withheld;
  }

  /**
   * Returns the victims that a task may replace. One that leaves before a hold's start is needed for that hold, unless
   * the task fits beside the hold then.
   * @param fitsWith whether the task fits into the agent's room with the first resources and without the second
   */
  replaceable<Victim extends { readonly tasks: readonly Task[]; readonly resources: Resources }>(
    agentId: AgentId,
    victims: Victim[],
    fitsWith: (freed: Resources, held: Resources) => boolean,
  ): Victim[] {
    const parts = this.#parts.get(agentId);
    if (parts === undefined) return victims;
    const leaves = (task: Task) => parts.some(({ hold }) => leavesFor(this.#occupancy.endOf(task), hold));
    const leaving = new Set(victims.filter(({ tasks }) => tasks.some(leaves)));
    return fitsWith(total([...leaving]), exclusiveOf(total(parts)))
      ? victims
      : victims.filter((each) => !leaving.has(each));
  }

  /** Returns the quota that the holds keep in the role's subtree, or else in the cluster, in thousandths. */
  quota(scope: RoleName | null, name: string): number {
    this.#totals ??= this.holds.map(({ role, parts }) => ({ role, resources: total(parts) }));
    return this.#totals
      .filter(({ role }) => scope === null || isInRoleSubtree(role, scope))
      .reduce((millis, { resources }) => millis + scalarOf(resources, name), 0);
  }
}

export function leavesFor(occupant: End, { id, startAt }: QueueHold): boolean {
  return (
    occupant.yieldsTo(id) || (occupant.endsBy !== null && startAt !== null && occupant.endsBy <= startAt)
  );
}

function total(items: readonly { readonly resources: Resources }[]): Resources {
  return sum(items.map(({ resources }) => resources));
}

/** Returns what the allocator must not offer. */
export function allocatorHoldsOf(state: ClusterState, now: Millis): readonly Hold[] {
  const holds = [...state.preemption.holds.values()];
  if (holds.length === 0) return [];
  const withheld = new Withheld(new Occupancy(state, now), holds);
  const seen = new Set<AgentId>();
  return holds.flatMap(({ role, parts }) =>
    parts.flatMap(({ agentId, resources }) => {
      if (!state.agents.has(agentId)) return [];
      const isFirst = !seen.has(agentId);
      seen.add(agentId);
      return { role, agentId, resources, withheld: isFirst ? withheld.on(agentId) : NO_RESOURCES };
    }),
  );
}
