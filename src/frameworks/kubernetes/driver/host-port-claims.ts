// Claims the pods' host ports in the port registry, for as long as a pod needs them, and reports a refusal on the pod.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { refusalOf } from "../../shared/definitions/published-ports.ts";
import { Reconciler } from "../client/reconciler.ts";
import type { Pod } from "../client/types.ts";
import { isClaimable } from "../core/host-ports.ts";
import { hasEnded } from "../core/lookups.ts";
import { bindingsOf } from "../core/pod-size.ts";
import type { PortClaims } from "../network/port-claims.ts";

/** The namespace's policy allows the host's network, so only Tepui's own ports are refused. */
const ALL_PORTS = [{ begin: 1, end: 65_535 }];

export interface HostPortClaimsOptions {
  readonly claims: PortClaims;
  readonly logger: Logger;
  /** The ports of the masters and the services. */
  ownPorts(): readonly number[];
  warn(pod: Pod, message: string): Promise<void>;
}

export class HostPortClaims {
  readonly #options: HostPortClaimsOptions;
  /** The pods with ports to claim, by UID. */
  readonly #pods = new Map<string, Pod>();
  readonly #reconciler: Reconciler;
  #isSynced = false;

  constructor(options: HostPortClaimsOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler(
      () => this.#reconcile(),
      (_, error) => options.logger.debug("cannot claim a host port", { error: errorMessage(error) }),
    );
  }

  update(pod: Pod, isDeleted = false): void {
    const before = this.#pods.size;
    if (isDeleted || hasEnded(pod)) this.#pods.delete(pod.metadata.uid);
    else if (portsOf(pod).length > 0) this.#pods.set(pod.metadata.uid, pod);
    if (this.#isSynced && this.#pods.size !== before) this.#reconciler.add("");
  }

  /** All pods are known, so claims without one can be released. */
  synced(): void {
    this.#isSynced = true;
    this.#reconciler.add("");
  }

  stop(): void {
    this.#reconciler.stop();
  }

  /** Fails while a port is refused, so that it runs again. */
  async #reconcile(): Promise<void> {
    const { claims, ownPorts, warn } = this.#options;
    const pods = [...this.#pods.values()];
    const ports = new Set(pods.flatMap(portsOf));
    await claims.retain("pod", ports);
    let refused: string | undefined;
    for (const port of ports) {
      const refusal = refusalOf(port, ALL_PORTS, ownPorts()) ?? (await claims.take("pod", [port]));
      if (refusal === undefined) continue;
      refused = `The pod cannot have the host port ${port}: ${refusal}`;
      for (const pod of pods)
        if (pod.spec.nodeName === undefined && portsOf(pod).includes(port)) await warn(pod, refused);
    }
    if (refused !== undefined) throw new Error(refused);
  }
}

function portsOf(pod: Pod): readonly number[] {
  return bindingsOf(pod.spec).flatMap(({ port }) => (isClaimable(port) ? port : []));
}
