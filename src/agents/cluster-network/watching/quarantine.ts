// Keeps a freed container address from the next container until the other agents have removed the old member. They would
// otherwise let the old member's networks reach the new container. The address keeps its lease file, so the quarantine
// outlives the agent. Its time counts only on one connection to a leader, because no agent learns anything without one.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ADDRESS_QUARANTINE_MS } from "../../../contract/network-table/limits.ts";
import { type Lease, readLeases } from "../../networks/leases.ts";
import { NETWORK_CHANGES_IN_FLIGHT_MAX } from "../../networks/limits.ts";
import { QUARANTINE_POLL_MS, QUARANTINE_WAIT_MS_MAX, SUBNET_ADDRESSES } from "../limits.ts";
import type { NetworkTable } from "../table.ts";

/** No container has this id. */
const HOLDER = "(quarantine)";

export class Quarantine {
  readonly #dir: string;
  readonly #table: NetworkTable;
  /** By address, since when the table has had no such member. Null while it has one. */
  readonly #absentSince = new Map<string, number | null>();
  #isConnected = false;

  /** @param dir of the cluster network's lease files */
  constructor(dir: string, table: NetworkTable) {
    this.#dir = dir;
    this.#table = table;
  }

  async load(): Promise<void> {
    for (const { address, holder } of await readLeases(this.#dir))
      if (holder === HOLDER) this.#absentSince.set(address, null);
  }

  /** Call with false when a connection to a master begins, and with true when the leader has accepted it. */
  setConnected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    this.followTable();
  }

  /** Call after each change of the table. */
  followTable(): void {
    for (const [address, since] of this.#absentSince)
      this.#absentSince.set(address, this.#sinceOf(address, since));
  }

  /** Frees the addresses of these holders. In a small cluster, every agent learns of that at once. */
  async release(isReleased: (holder: string) => boolean): Promise<void> {
    const leases = await readLeases(this.#dir);
    for (const lease of leases.filter(({ holder }) => holder !== HOLDER && isReleased(holder)))
      await (this.#table.isLarge ? this.#hold(lease) : rm(lease.file, { force: true }));
  }

  /**
   * Ends the quarantines that are over. It waits for more of them if a launch would otherwise fail. After the longest wait,
   * the launch fails with the error of the IPAM plugin.
   * @param requested the addresses that the container asks for
   */
  async makeRoom(count: number, requested: readonly string[]): Promise<void> {
    const deadline = performance.now() + QUARANTINE_WAIT_MS_MAX;
    await this.#endExpired();
    while (performance.now() < deadline && (await this.#isInTheWay(count, requested))) {
      await new Promise((resolve) => setTimeout(resolve, QUARANTINE_POLL_MS));
      await this.#endExpired();
    }
  }

  /** The file never disappears, so the plugin cannot assign the address meanwhile. */
  async #hold({ address, file }: Lease): Promise<void> {
    await writeFile(file, HOLDER);
    this.#absentSince.set(address, this.#sinceOf(address, null));
  }

  #sinceOf(address: string, before: number | null): number | null {
    return this.#isConnected && !this.#table.members.has(address) ? (before ?? performance.now()) : null;
  }

  async #endExpired(): Promise<void> {
    for (const [address, since] of this.#absentSince) {
      if (since === null || performance.now() - since < ADDRESS_QUARANTINE_MS) continue;
      // First, so that a concurrent launch does not remove the file again, when it is another container's.
      this.#absentSince.delete(address);
      await rm(join(this.#dir, address), { force: true });
    }
  }

  async #isInTheWay(count: number, requested: readonly string[]): Promise<boolean> {
    if (requested.some((address) => this.#absentSince.has(address))) return true;
    if (this.#absentSince.size === 0) return false;
    // Each of the concurrent launches may take an address first.
    return (
      SUBNET_ADDRESSES - (await readLeases(this.#dir)).length < count + NETWORK_CHANGES_IN_FLIGHT_MAX - 1
    );
  }
}
