// The ports of a cluster's load balancers in the masters' registry. The entry is in the cluster's store, and is removed with it.
import { Claims, type ClaimsOptions } from "../../runtime/claims.ts";
import { LOAD_BALANCER_PORTS_MAX } from "./limits.ts";

export class PortClaims {
  readonly #path: string;
  readonly #claims: Claims;
  #ports: readonly string[];

  constructor(path: string, options: Omit<ClaimsOptions, "hasNamespaces" | "inUse">) {
    this.#path = path;
    const inUse = () => [{ path, ports: this.#ports, hostNames: [] }];
    this.#claims = new Claims({ ...options, hasNamespaces: () => true, inUse });
    // A new leader keeps the ports while it lists the Services.
    this.#ports = this.#claims.storedPorts(path);
  }

  /** Takes all ports or none. Returns why they were refused. */
  async take(ports: readonly number[]): Promise<string | undefined> {
    const added = [...new Set(ports.map(String))].filter((port) => !this.#ports.includes(port));
    if (added.length === 0) return undefined;
    if (this.#ports.length + added.length > LOAD_BALANCER_PORTS_MAX)
      return `a cluster's load balancers can have ${LOAD_BALANCER_PORTS_MAX} ports (LOAD_BALANCER_PORTS_MAX)`;
    const claims = [{ path: this.#path, ports: added, hostNames: [] }];
    // A refused Service asks again and again, and only the check adds nothing to the log.
    const refusal = (await this.#claims.check(claims)) ?? (await this.#claims.take(claims));
    if (refusal !== undefined) return refusal;
    this.#ports = [...this.#ports, ...added];
    await this.#claims.release(claims);
    return undefined;
  }

  /** Releases all other ports. */
  retain(ports: readonly number[]): Promise<void> {
    const wanted = new Set(ports.map(String));
    this.#ports = this.#ports.filter((port) => wanted.has(port));
    return this.#claims.sync();
  }

  stop(): void {
    this.#claims.stop();
  }
}
