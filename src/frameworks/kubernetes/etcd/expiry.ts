// etcd's leases. The API server never renews or revokes one, so a lease is only a deadline, and its id is that deadline
// in steady time. A grant therefore needs no write, and leases survive a failover.

export class Expiry {
  readonly #namesByLease = new Map<number, Set<string>>();

  /** Moves a key from one lease to another. 0 is no lease. */
  move(name: string, from: number, to: number): void {
    const names = this.#namesByLease.get(from);
    names?.delete(name);
    if (names?.size === 0) this.#namesByLease.delete(from);
    if (to !== 0) this.#namesByLease.set(to, (this.#namesByLease.get(to) ?? new Set<string>()).add(name));
  }

  expired(nowMs: number): string[] {
    return [...this.#namesByLease].flatMap(([deadline, names]) => (deadline <= nowMs ? [...names] : []));
  }
}
