// The targets of one port. A target is ejected after a failed connection and probed in the background, so that no
// client waits for it again.
import { connect, type Socket } from "node:net";
import { formatAddress } from "../../../kernel/address.ts";
import { INGRESS_CONNECT_MS_MAX, INGRESS_KEEPALIVE_MS, INGRESS_PROBE_MS } from "./limits.ts";
import type { Target } from "./targets.ts";

/** Without TCP keepalive, a peer that vanished would occupy a connection slot forever. */
export const KEEPALIVE_OPTIONS = { keepAlive: true, keepAliveInitialDelay: INGRESS_KEEPALIVE_MS };

export class TargetPool {
  #targets: readonly Target[] = [];
  /** The probe timers of ejected targets, by address. */
  readonly #ejected = new Map<string, NodeJS.Timeout>();
  /** Round-robin counter. */
  #next = 0;

  get size(): number {
    return this.#targets.length;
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
    const targets = live.length > 0 ? live : this.#targets;
    const first = targets.length === 0 ? 0 : this.#next++ % targets.length;
    return [...targets.slice(first), ...targets.slice(0, first)];
  }

  /** Connects to the target, and ejects or restores it according to the result. Calls exactly one of the callbacks. */
  connect(target: Target, onConnected: (socket: Socket) => void, onFailed: (error: string) => void): void {
    const socket = connect({ ...target, allowHalfOpen: true, ...KEEPALIVE_OPTIONS });
    const timer = setTimeout(
      () => socket.destroy(new Error(`timeout after ${INGRESS_CONNECT_MS_MAX} ms`)),
      INGRESS_CONNECT_MS_MAX,
    );
    const onError = (error: Error): void => {
      clearTimeout(timer);
      this.#eject(target);
      onFailed(error.message);
    };
    socket.once("error", onError);
    socket.once("connect", () => {
      clearTimeout(timer);
      socket.off("error", onError);
      this.#restore(formatAddress(target));
      onConnected(socket);
    });
  }

  #eject(target: Target): void {
    const address = formatAddress(target);
    if (this.#ejected.has(address) || !this.#targets.some((each) => formatAddress(each) === address)) return;
    const probe = () =>
      this.connect(
        target,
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
