// Work starts only if it leaves the guarantees of other roles unused or reclaimable. The plan therefore rents room for those too.

import { multiply, scalarOf } from "../../../allocator/index.ts";
import { Claimant } from "../../scheduling/shares/claimant.ts";
import type { Ledger } from "../../scheduling/shares/ledger.ts";
import { protectsOtherTasks } from "../../scheduling/shares/lending.ts";
import { Shares } from "../../scheduling/shares/shares.ts";
import type { Waiting } from "../../scheduling/shares/waiting.ts";
import type { Bin, Supply } from "./bins.ts";

/** By the name of the resource: how much the cluster has to grow, in thousandths. */
export type Shortfall = ReadonlyMap<string, number>;

export class Guarantees {
  readonly #ledger: Ledger;
  /** Omitted if no role has a guarantee. */
  readonly #shares: Shares | undefined;

  constructor(ledger: Ledger) {
    const { quotas, roles } = ledger.state.allocator;
    this.#ledger = ledger;
    if (quotas.keys().some((role) => roles.get(role)?.quota?.guarantees.size))
      this.#shares = new Shares(ledger);
  }

  /** Call it before the ledger is charged for the tasks. */
  shortfallOf({ framework, demand }: Waiting, count: number): Shortfall {
    const shares = this.#shares;
    const shortfall = new Map<string, number>();
    if (shares === undefined || count === 0) return shortfall;
    const resources = multiply(demand.resources, count);
    if (new Claimant(shares, framework, { ...demand, resources }).rights.isGuaranteed) return shortfall;
    const isPinned = !demand.preemptible && protectsOtherTasks(this.#ledger.state, framework);
    for (const { name } of resources) {
      const millis = scalarOf(resources, name);
      const wanted = shares.wantedHeadroom(name, demand.role, demand.gang !== undefined);
      const { growth = 0, excess = 0 } = isPinned ? shares.commitment(demand.role, name, millis) : {};
      const missing = Math.max(
        wanted > 0 ? wanted + millis - this.#ledger.unused(name) : 0,
        growth > 0 ? excess : 0,
      );
      if (millis > 0 && missing > 0) shortfall.set(name, missing);
    }
    return shortfall;
  }

  /** Returns how many of the tasks could start if the pools grew as far as they can. */
  countWithin(waiting: Waiting, count: number, supplies: readonly Supply[]): number {
    let most = count;
    for (const [name, missing] of this.shortfallOf(waiting, count)) {
      let excess = missing;
      for (const { available, template, bins } of supplies) {
        excess -= available * scalarOf(template?.room ?? [], name);
        for (const bin of bins) excess -= this.gainFrom(bin, name);
      }
      most = Math.min(most, count - Math.ceil(excess / scalarOf(waiting.demand.resources, name)));
    }
    return Math.max(0, most);
  }

  /** What the cluster gains when the machine opens. */
  gainFrom({ stage, agent, template }: Bin, name: string): number {
    if (stage === "open") return 0;
    return scalarOf(agent ? this.#ledger.room(agent.id) : (template?.room ?? []), name);
  }
}
