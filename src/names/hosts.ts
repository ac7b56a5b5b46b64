// Resolves the host names of masters, agents and frameworks with the system resolver, and refreshes them periodically.
// IP addresses are used as they are.
import { ipVersionOf } from "../kernel/address.ts";
import { HOST_LOOKUP_INTERVAL_MS } from "./limits.ts";

export type Lookup = (name: string) => Promise<readonly string[]>;

interface Host {
  addresses: readonly string[];
  /** The reference count. */
  users: number;
}

export class Hosts {
  readonly #hosts = new Map<string, Host>();
  readonly #lookup: Lookup;
  readonly #onChange: () => void;
  readonly #timer: NodeJS.Timeout;

  /** @param onChange called when a host's addresses change */
  constructor(lookup: Lookup, onChange: () => void) {
    this.#lookup = lookup;
    this.#onChange = onChange;
    this.#timer = setInterval(() => this.#lookAll(), HOST_LOOKUP_INTERVAL_MS).unref();
  }

  /** `addresses` returns the currently known addresses. */
  use(host: string): { readonly addresses: () => readonly string[]; readonly release: () => void } {
    if (ipVersionOf(host) !== null) return { addresses: () => [host], release: () => undefined };
    const known = this.#hosts.get(host);
    const entry = known ?? { addresses: [], users: 0 };
    entry.users++;
    if (known === undefined) {
      this.#hosts.set(host, entry);
      void this.#look(host, entry);
    }
    const release = () => {
      entry.users--;
      if (entry.users === 0) this.#hosts.delete(host);
    };
    return { addresses: () => entry.addresses, release };
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #lookAll(): void {
    for (const [host, entry] of this.#hosts) void this.#look(host, entry);
  }

  /** A failed lookup keeps the previous addresses. */
  async #look(host: string, entry: Host): Promise<void> {
    const found = await this.#lookup(host).catch(() => entry.addresses);
    if (found.join() === entry.addresses.join()) return;
    entry.addresses = found;
    this.#onChange();
  }
}
