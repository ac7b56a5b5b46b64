// Tells how many tasks of a demand its quota and its namespace's limits would let start. The others must rent nothing.

import { add, multiply, type Resources } from "../../../allocator/index.ts";
import { regularScalarOf } from "../../../placement/resources/revocable.ts";
import { topLevelRole } from "../../namespaces/held.ts";
import { countLimitOf, hasLaunchLimits } from "../../namespaces/launch-limits.ts";
import { coversScalars } from "../../scheduling/demand/demands.ts";
import type { Demand } from "../../scheduling/model.ts";
import type { Ledger } from "../../scheduling/shares/ledger.ts";
import type { Waiting } from "../../scheduling/shares/waiting.ts";

interface Planned {
  readonly tasks: number;
  readonly resources: Resources;
}

export class Headroom {
  readonly #ledger: Ledger;
  /** By namespace. */
  readonly #planned = new Map<string, Planned>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** A task whose restart hold has room for it needs no machine. One whose agent is lost has the hold's quota. */
  countOf(waiting: Waiting): number {
    const { restarts } = this.#ledger;
    const held = restarts
      .of(waiting)
      .filter(
        ({ agentId, withheld }) => agentId !== null && coversScalars(withheld, waiting.demand.resources),
      );
    return Math.max(0, restarts.lend(waiting, () => this.#allowed(waiting)) - held.length);
  }

  #allowed(waiting: Waiting): number {
    const { demand, credit, count } = waiting;
    const most = Math.min(count, countWithinQuota(this.#ledger, demand, credit));
    return hasLaunchLimits({ state: this.#ledger.state, role: demand.role })
      ? this.#withinLimits(waiting, most)
      : most;
  }

  use(waiting: Waiting, count: number): void {
    const { role, resources } = waiting.demand;
    this.#ledger.charge(role, multiply(resources, count), 1);
    this.#planned.set(topLevelRole(role), this.#plannedWith(waiting, count));
  }

  /** A binary search, in which the planned tasks of the namespace count as one gang. */
  #withinLimits(waiting: Waiting, most: number): number {
    let low = 0;
    let high = most;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const { tasks: count, resources } = this.#plannedWith(waiting, middle);
      const all = { ...waiting.demand, gang: { colocateBy: null }, count, resources };
      if (countLimitOf(this.#ledger.state, all) === null) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #plannedWith({ demand }: Waiting, count: number): Planned {
    const { tasks = 0, resources = [] } = this.#planned.get(topLevelRole(demand.role)) ?? {};
    const scalars = demand.resources.filter(({ value }) => value.kind === "scalar");
    return { tasks: tasks + count, resources: add(resources, multiply(scalars, count)) };
  }
}

export function countWithinQuota(
  ledger: Ledger,
  { role, resources }: Demand,
  credit: Resources = [],
): number {
  let most = Number.POSITIVE_INFINITY;
  for (const { limits, consumedQuota } of ledger.pathOf(role))
    for (const [name, limit] of limits) {
      const needed = regularScalarOf(resources, name);
      const left = limit - (consumedQuota.get(name) ?? 0) + regularScalarOf(credit, name);
      if (needed > 0) most = Math.min(most, Math.max(0, Math.floor(left / needed)));
    }
  return most;
}
