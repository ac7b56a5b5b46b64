// Resolves the host names of masters, agents and frameworks with the system resolver, and refreshes them periodically.
// IP addresses are used as they are.
import { ipVersionOf } from "../../kernel/address.ts";
import { HOST_LOOKUP_INTERVAL_MS } from "../limits.ts";

export type Lookup = (name: string) => Promise<readonly string[]>;

interface Host {
  addresses: readonly string[];
  /** The reference count. */
  references: number;
}

export class HostCache {
  readonly #hosts = new Map<string, Host>();
  readonly #lookup: Lookup;
  readonly #onChange: () => void;
  readonly #timer: NodeJS.Timeout;

  /** @param onChange called when a host's addresses change */
  constructor(lookup: Lookup, onChange: () => void) {
    this.#lookup = lookup;
    this.#onChange = onChange;
    this.#timer = setInterval(() => this.#refreshAll(), HOST_LOOKUP_INTERVAL_MS).unref();
  }

  /** `addresses` returns the currently known addresses. */
  acquire(host: string): { readonly addresses: () => readonly string[]; readonly release: () => void } {
    if (ipVersionOf(host) !== null) return { addresses: () => [host], release: () => undefined };
    const existing = this.#hosts.get(host);
    const entry = existing ?? { addresses: [], references: 0 };
    entry.references++;
    if (existing === undefined) {
      this.#hosts.set(host, entry);
      void this.#refresh(host, entry);
    }
    const release = () => {
      entry.references--;
      if (entry.references === 0) this.#hosts.delete(host);
    };
    return { addresses: () => entry.addresses, release };
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #refreshAll(): void {
    for (const [host, entry] of this.#hosts) void this.#refresh(host, entry);
  }

  /** A failed lookup keeps the previous addresses. */
  async #refresh(host: string, entry: Host): Promise<void> {
    const found = await this.#lookup(host).catch(() => entry.addresses);
    if (found.join() === entry.addresses.join()) return;
    entry.addresses = found;
    this.#onChange();
  }
}
