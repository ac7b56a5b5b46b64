// Counts the restart holds in a ledger as used, and frees them for the turn of the demand that they belong to.
import { type Resources, without } from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../kernel/ids.ts";
import { workKey } from "../demand/failed-launches.ts";
import type { Demand, Preemption } from "../model.ts";
import { type Kept, withoutGranted } from "../restarts/kept.ts";

interface Books {
  room(agentId: AgentId): Resources;
  withhold(agentId: AgentId, resources: Resources, sign: 1 | -1): void;
  charge(role: RoleName, resources: Resources, sign: 1 | -1, hasAgent: boolean): void;
}

interface Work {
  readonly framework: { readonly id: FrameworkId };
  readonly demand: Pick<Demand, "role" | "name">;
}

export class RestartRoom {
  readonly #ledger: Books;
  readonly #byWork = new Map<string, readonly Kept[]>();
  #countsQuota = true;

  constructor(ledger: Books, byWork: ReadonlyMap<string, readonly Kept[]>) {
    this.#ledger = ledger;
    for (const [key, kept] of byWork) this.#keep(key, kept);
  }

  get all(): readonly Kept[] {
    return [...this.#byWork.values()].flat();
  }

  of(work: Work): readonly Kept[] {
    return (this.#byWork.size === 0 ? undefined : this.#byWork.get(keyOf(work))) ?? [];
  }

  /** Frees the demand's own holds while `use` runs. What is in `granted` afterwards is no longer kept. */
  lend<Value>(work: Work, use: (granted: Preemption[]) => Value): Value {
    const own = this.of(work);
    const granted: Preemption[] = [];
    for (const each of own) this.count(each, -1);
    const value = use(granted);
    if (own.length > 0) this.#keep(keyOf(work), withoutGranted(own, granted));
    return value;
  }

  /** After a limit was lowered, the holds of a role would otherwise wait for each other. */
  withoutQuota(use: () => void): void {
    for (const each of this.all) this.#charge(each, -1);
    this.#countsQuota = false;
    use();
    this.#countsQuota = true;
    for (const each of this.all) this.#charge(each, 1);
  }

  count(kept: Kept, sign: 1 | -1): void {
    if (kept.agentId !== null) this.#ledger.withhold(kept.agentId, kept.withheld, sign);
    if (this.#countsQuota) this.#charge(kept, sign);
  }

  /** The target of a move may have less room than is held there. */
  #keep(key: string, all: readonly Kept[]): void {
    const counted = all.map((each) => {
      const room = each.agentId === null ? [] : this.#ledger.room(each.agentId);
      const kept = { ...each, withheld: without(each.withheld, without(each.withheld, room)) };
      this.count(kept, 1);
      return kept;
    });
    this.#byWork.set(key, counted);
  }

  #charge({ role, resources, agentId }: Kept, sign: 1 | -1): void {
    this.#ledger.charge(role, resources, sign, agentId !== null);
  }
}

function keyOf({ framework, demand: { role, name } }: Work): string {
  return workKey({ frameworkId: framework.id, role, name });
}
