// Previews a quota update without applying it: validates the hierarchy, sums the guarantees and computes the headroom
// shortfall. `setQuota` applies the update.
//
// Here a role's parent is its nearest ancestor with a quota. For each resource, a role needs the larger of its own
// guarantee and the sum of its children's needs.
import { compareText, type RoleName } from "../kernel/ids.ts";
import type { Amounts } from "./amounts.ts";
import { countsAgainstQuota, factsOf } from "./meta.ts";
import type { AllocatorState, Quota } from "./model.ts";
import { consumedOf } from "./quota.ts";
import { formatMillis } from "./resource-text.ts";
import { parentOf } from "./role-tree.ts";

/** Null removes a role's quota. */
export type QuotaChanges = ReadonlyMap<RoleName, Quota | null>;

export class QuotaPlan {
  readonly #s: AllocatorState;
  readonly #quotas: Map<RoleName, Quota>;
  /** The children of each role. The key null holds the top-level roles. */
  readonly #below: Map<RoleName | null, RoleName[]> = new Map();

  constructor(s: AllocatorState, changes: QuotaChanges) {
    this.#s = s;
    const quotas = new Map<RoleName, Quota>();
    for (const role of s.quotas.keys()) setOrDelete(quotas, role, s.roles.get(role)?.quota ?? null);
    for (const [role, quota] of changes) setOrDelete(quotas, role, quota);
    this.#quotas = new Map([...quotas].sort(([a], [b]) => compareText(a, b)));
    for (const role of this.#quotas.keys()) {
      const above = this.#above(role);
      const siblings = this.#below.get(above);
      if (siblings === undefined) this.#below.set(above, [role]);
      else siblings.push(role);
    }
  }

  get size(): number {
    return this.#quotas.size;
  }

  quotaOf(role: RoleName): Quota | null {
    return this.#quotas.get(role) ?? null;
  }

  /** Returns an error message if a role's limits or guarantees conflict with an ancestor's, otherwise null. */
  problem(): string | null {
    for (const [role, { limits, guarantees }] of this.#quotas) {
      for (const [name, millis] of sorted(limits)) {
        const problem = this.#problemOfLimit(role, name, millis);
        if (problem !== null) return problem;
      }
      const below = this.#needBelow(role);
      for (const [name, millis] of sorted(below)) {
        const guarantee = guarantees.get(name);
        const limit = limits.get(name);
        const needed = `The child roles of '${role}' are guaranteed ${name}:${formatMillis(millis)} in total`;
        if (guarantee !== undefined && millis > guarantee) {
          return `${needed}, more than its own guarantee of ${name}:${formatMillis(guarantee)}`;
        }
        if (limit !== undefined && millis > limit) {
          return `${needed}, more than its limit of ${name}:${formatMillis(limit)}`;
        }
      }
    }
    return null;
  }

  /** Returns the total guarantees of all roles. */
  guaranteed(): Amounts {
    return this.#needBelow(null);
  }

  /**
   * Returns how far the free resources fall short of the unsatisfied guarantees, in thousandths by name.
   * @param consumed returns a role's consumed quota, which may differ from the allocator's count
   */
  shortfall(consumed: (role: RoleName) => Amounts): Amounts {
    const shortfall = this.#needBelow(null, consumed);
    for (const agentId of this.#s.withFree.keys()) {
      for (const { name, meta, value } of this.#s.agents.get(agentId)?.free ?? []) {
        const missing = shortfall.get(name);
        if (missing === undefined || value.kind !== "scalar" || !countsAgainstQuota(factsOf(meta))) continue;
        if (missing <= value.millis) shortfall.delete(name);
        else shortfall.set(name, missing - value.millis);
      }
    }
    return shortfall;
  }

  /** Returns the role's consumed quota, including offers, in thousandths by name. The result is a copy. */
  consumed(role: RoleName): Amounts {
    const entry = this.#s.roles.get(role);
    return entry === undefined ? new Map() : consumedOf(entry);
  }

  #problemOfLimit(role: RoleName, name: string, millis: number): string | null {
    for (let above = this.#above(role); above !== null; above = this.#above(above)) {
      const limit = this.#quotas.get(above)?.limits.get(name);
      if (limit === undefined || millis <= limit) continue;
      const own = `The limit of role '${role}', ${name}:${formatMillis(millis)},`;
      return `${own} exceeds that of role '${above}', ${name}:${formatMillis(limit)}`;
    }
    return null;
  }

  #above(role: RoleName): RoleName | null {
    for (let each = parentOf(role); each !== null; each = parentOf(each))
      if (this.#quotas.has(each)) return each;
    return null;
  }

  /** @param consumed if given, each role's consumed quota is subtracted from its guarantee */
  #needBelow(role: RoleName | null, consumed?: (role: RoleName) => Amounts): Amounts {
    const needs: Amounts = new Map();
    for (const child of this.#below.get(role) ?? []) {
      for (const [name, millis] of this.#needOf(child, consumed)) {
        needs.set(name, (needs.get(name) ?? 0) + millis);
      }
    }
    return needs;
  }

  #needOf(role: RoleName, consumed?: (role: RoleName) => Amounts): Amounts {
    const needs = this.#needBelow(role, consumed);
    const held = consumed?.(role);
    for (const [name, guarantee] of this.#quotas.get(role)?.guarantees ?? []) {
      const need = Math.max(needs.get(name) ?? 0, guarantee - (held?.get(name) ?? 0));
      if (need > 0) needs.set(name, need);
    }
    return needs;
  }
}

function setOrDelete(quotas: Map<RoleName, Quota>, role: RoleName, quota: Quota | null): void {
  if (quota === null) quotas.delete(role);
  else quotas.set(role, quota);
}

function sorted(amounts: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...amounts].sort(([a], [b]) => compareText(a, b));
}
