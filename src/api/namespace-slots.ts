// Gives each namespace a share of the slots that a master has for a kind of request.
import type { Principal } from "../contract/auth/permissions.ts";

export class NamespaceSlots {
  readonly #maximum: number;
  readonly #taken = new Map<string, number>();

  constructor(maximum: number) {
    this.#maximum = maximum;
  }

  /**
   * Returns the function that frees the slot, to be called once, or null if the client's namespaces have no slot left.
   * Clients with a cluster-wide role are exempt, because a namespace's admin can make anyone a member.
   */
  take(client: Pick<Principal, "role" | "memberships"> | null): (() => void) | null {
    if (client?.role !== "member") return () => undefined;
    const names = client.memberships?.map(({ namespace }) => namespace) ?? [""];
    const name = names.find((each) => (this.#taken.get(each) ?? 0) < this.#maximum);
    if (name === undefined) return null;
    this.#count(name, 1);
    return () => this.#count(name, -1);
  }

  #count(name: string, delta: number): void {
    const taken = (this.#taken.get(name) ?? 0) + delta;
    if (taken === 0) this.#taken.delete(name);
    else this.#taken.set(name, taken);
  }
}
