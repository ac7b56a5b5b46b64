// Spares a pass the searches whose result it already knows. A long queue has many runs of a few shapes, and in a full cluster
// none of them finds room.
import { NO_RESOURCES } from "../../../allocator/index.ts";
import type { ClusterState, Framework } from "../../model.ts";
import { backoffOf, shapeOf } from "../demand/demands.ts";
import { Claimant } from "../shares/claimant.ts";
import type { Shares } from "../shares/shares.ts";
import type { Waiting } from "../shares/waiting.ts";
import type { Withheld } from "../shares/withheld.ts";

/** Valid for one pass. */
export class Misses {
  work = 0;
  readonly #shares: Shares;
  /** The work of each search, by shape. A grant or a change of the holds replaces every `Withheld`, which ends its misses. */
  readonly #known = new Map<Withheld, Map<string, number>>();

  constructor(shares: Shares) {
    this.#shares = shares;
  }

  /** Records that a search of all agents has found nothing. The demand must have no hold. */
  add(waiting: Waiting, withheld: Withheld, work: number): void {
    const key = searchKeyOf(this.#shares.ledger.state, waiting);
    if (key !== undefined) this.#known.getOrInsertComputed(withheld, () => new Map()).set(key, work);
  }

  /** Returns the work of the search that stands for this demand's, or undefined if it needs its own. */
  workFor(waiting: Waiting, withheld: Withheld, isHolder: boolean): number | undefined {
    const key = searchKeyOf(this.#shares.ledger.state, waiting);
    if (key === undefined) return undefined;
    const known = isHolder ? undefined : this.#known.get(withheld)?.get(key);
    if (known !== undefined || !this.#shares.ledger.lacksRoom(waiting.demand)) return known;
    if (this.#mayHaveVictims(waiting, withheld, isHolder)) return undefined;
    if (!isHolder) this.add(waiting, withheld, 0);
    return 0;
  }

  /** Errs toward true. `Search` decides. */
  #mayHaveVictims(
    { framework, demand, mayPreempt }: Waiting,
    withheld: Withheld,
    isHolder: boolean,
  ): boolean {
    const { ledger } = this.#shares;
    if (isHolder && ledger.mayHaveTimedTasks()) return true;
    if (!mayPreempt) return false;
    const claimant = new Claimant(this.#shares, framework, demand, { withheld, isHolder });
    if (claimant.debts.length > 0 || demand.gang !== undefined) return true;
    const { frameworks, allocator } = ledger.state;
    this.work += frameworks.size;
    const mayHaveLowerPriority = (each: Framework) =>
      allocator.frameworks.get(each.id)?.clients.has(demand.role) !== false &&
      ledger.mayHaveLowerPriority(each, demand, this);
    return this.#mayPreemptOtherRoles(claimant) || frameworks.values().some(mayHaveLowerPriority);
  }

  /** In a full cluster, many teams may be far below their fair share, but none can preempt another that has as little. */
  #mayPreemptOtherRoles(claimant: Claimant): boolean {
    if (!claimant.isEntitled) return false;
    const { roles } = this.#shares.ledger.state.allocator;
    this.work += roles.size;
    return roles
      .entries()
      .some(
        ([role, { own }]) =>
          own.allocated.size > 0 &&
          role !== claimant.demand.role &&
          claimant.reasonAgainst(role) !== null &&
          claimant.protectionOf(role, NO_RESOURCES, [], false) === null,
      );
  }
}

/** Equal for demands whose searches are the same, apart from the holds. Undefined if the search depends on the demand's history. */
export function searchKeyOf(
  { preemption }: ClusterState,
  { framework, demand, heldOn, avoided, credit, mayPreempt }: Waiting,
): string | undefined {
  if (heldOn.length + avoided.length + credit.length > 0 || demand.replicas !== undefined) return undefined;
  if (backoffOf(preemption.statements.get(framework.id), demand) !== undefined) return undefined;
  return `${framework.id} ${mayPreempt} ${shapeOf(demand)}`;
}
