// The ports of a cluster's load balancers and pods in the masters' registry. The entry is in the cluster's store, and is
// removed with it.
import { DECLARATION_ITEMS_MAX } from "../../../kernel/declarations/entry.ts";
import { Claims, type ClaimsOptions } from "../../runtime/claims.ts";

const HOLDERS = ["load balancer", "pod"] as const;
type Holder = (typeof HOLDERS)[number];

export class PortClaims {
  readonly #path: string;
  readonly #claims: Claims;
  readonly #ports: Map<Holder, readonly string[]>;

  constructor(path: string, options: Omit<ClaimsOptions, "hasNamespaces" | "inUse">) {
    this.#path = path;
    const inUse = () => [{ path, ports: this.#all(), hostNames: [] }];
    this.#claims = new Claims({ ...options, hasNamespaces: () => true, inUse });
    // A new leader keeps the ports while it lists the Services and the pods.
    this.#ports = new Map(HOLDERS.map((holder) => [holder, this.#claims.storedPorts(path)]));
  }

  has(holder: Holder, port: number): boolean {
    return this.#of(holder).includes(String(port));
  }

  /** Takes all ports or none. Returns why they were refused. */
  async take(holder: Holder, ports: readonly number[]): Promise<string | undefined> {
    const added = [...new Set(ports)].filter((port) => !this.has(holder, port));
    if (added.length === 0) return undefined;
    for (const port of added) {
      const rival = HOLDERS.find((each) => this.has(each, port));
      if (rival !== undefined)
        return `port ${port} is already in use by a ${rival} of this cluster; choose another`;
    }
    if (this.#all().length + added.length > DECLARATION_ITEMS_MAX)
      return `a cluster's load balancers and pods can have ${DECLARATION_ITEMS_MAX} ports (DECLARATION_ITEMS_MAX)`;
    const claims = [{ path: this.#path, ports: added.map(String), hostNames: [] }];
    // A refused holder asks again and again, and only the check adds nothing to the log.
    const refusal = (await this.#claims.check(claims)) ?? (await this.#claims.take(claims));
    if (refusal !== undefined) return refusal.message;
    this.#ports.set(holder, [...this.#of(holder), ...added.map(String)]);
    await this.#claims.release(claims);
    return undefined;
  }

  /** Releases the holder's other ports. */
  retain(holder: Holder, ports: Iterable<number>): Promise<void> {
    const wanted = new Set([...ports].map(String));
    this.#ports.set(
      holder,
      this.#of(holder).filter((port) => wanted.has(port)),
    );
    return this.#claims.sync();
  }

  stop(): void {
    this.#claims.stop();
  }

  #of(holder: Holder): readonly string[] {
    return this.#ports.get(holder) ?? [];
  }

  #all(): readonly string[] {
    return [...new Set([...this.#ports.values()].flat())];
  }
}
