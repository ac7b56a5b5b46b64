// Counts queued instances by role and run spec. A run spec whose role changes can be queued in both roles. The counts
// are maintained incrementally because every core step reads them.
import type { PathId } from "../../../shared/definitions/types.ts";

export class QueuedRoles {
  readonly #counts = new Map<string, Map<PathId, number>>();
  /** By role: the run specs that were queued at its latest progress, and have launched nothing since. */
  readonly #unserved = new Map<string, Set<PathId>>();

  count(role: string, specId: PathId, delta: 1 | -1): void {
    const ofRole = this.#counts.get(role) ?? new Map<PathId, number>();
    const total = (ofRole.get(specId) ?? 0) + delta;
    if (total > 0) this.#counts.set(role, ofRole.set(specId, total));
    else if (ofRole.delete(specId) && ofRole.size === 0) this.#counts.delete(role);
    if (total <= 0) this.onServed(role, specId);
  }

  onServed(role: string, specId: PathId): void {
    const unserved = this.#unserved.get(role);
    if (unserved?.delete(specId) === true && unserved.size === 0) this.#unserved.delete(role);
  }

  /** Whether all run specs that were queued at the last such result have been served. The role must have some queued. */
  takeProgress(role: string): boolean {
    if (this.#unserved.has(role)) return false;
    this.#unserved.set(role, new Set(this.specsOf(role)));
    return true;
  }

  specsOf(role: string): Iterable<PathId> {
    return this.#counts.get(role)?.keys() ?? [];
  }

  /**
   * Yields the roles that have a launchable instance.
   * @param mayStart false for a run spec that is in backoff
   */
  *launchable(mayStart: (specId: PathId) => boolean): Iterable<string> {
    for (const [role, specIds] of this.#counts) {
      for (const specId of specIds.keys()) {
        if (!mayStart(specId)) continue;
        yield role;
        break;
      }
    }
  }
}
