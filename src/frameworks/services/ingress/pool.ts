// The targets of one port. A target is ejected after a failed connection and probed in the background, so that no
// client waits for it again.

import type { Socket } from "node:net";
import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { dial, inTurn } from "../../../http/tcp-proxy.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { INGRESS_PROBE_MS } from "./limits.ts";
import type { Target } from "./targets.ts";

export class TargetPool {
  #targets: readonly Target[] = [];
  /** The probe timers of ejected targets, by address. */
  readonly #ejected = new Map<string, NodeJS.Timeout>();
  /** Round-robin counter. */
  #next = 0;

  get size(): number {
    return this.#targets.length;
  }

  get namespace(): string {
    return namespaceNameOf(this.#targets[0]?.task?.appId ?? "");
  }

  setTargets(targets: readonly Target[]): void {
    this.#targets = targets;
    const addresses = new Set(targets.map((target) => formatAddress(target)));
    for (const address of this.#ejected.keys()) if (!addresses.has(address)) this.#restore(address);
  }

  /** Returns the targets to try, starting with the next in turn. Ejected targets are used only if there are no others. */
  candidates(): readonly Target[] {
    const live =
      this.#ejected.size === 0 ? [] : this.#targets.filter((each) => !this.#ejected.has(formatAddress(each)));
    return inTurn(live.length > 0 ? live : this.#targets, this.#next++);
  }

  /** Connects to the target, and ejects or restores it according to the result. */
  async connect(target: Target): Promise<Socket> {
    try {
      const socket = await dial(target);
      this.#restore(formatAddress(target));
      return socket;
    } catch (error) {
      this.#eject(target);
      throw error;
    }
  }

  #eject(target: Target): void {
    const address = formatAddress(target);
    if (this.#ejected.has(address) || !this.#targets.some((each) => formatAddress(each) === address)) return;
    const probe = () =>
      this.connect(target).then(
        (socket) => socket.destroy(),
        () => undefined,
      );
    this.#ejected.set(address, setInterval(probe, INGRESS_PROBE_MS));
  }

  #restore(address: string): void {
    clearInterval(this.#ejected.get(address));
    this.#ejected.delete(address);
  }
}
