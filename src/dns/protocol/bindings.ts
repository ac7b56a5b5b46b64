// Keeps a socket bound on each of a set of addresses. A failed bind is retried, because another process may hold the
// port for a while, and an interface may get its address later.
import { errorMessage } from "../../kernel/errors.ts";
import { BIND_RETRY_MS } from "../limits.ts";

interface Closable {
  close(): void;
}

interface Binding<Socket> {
  socket?: Socket;
  /** Why the latest attempt failed. */
  reason?: string;
  attempt?: Promise<void>;
}

export class Bindings<Socket extends Closable> {
  readonly #bind: (host: string) => Promise<Socket>;
  readonly #onFailure: (host: string, reason: string) => void;
  readonly #bindings = new Map<string, Binding<Socket>>();
  readonly #timer = setInterval(() => this.#retry(), BIND_RETRY_MS).unref();

  /** @param onFailure called once for each new reason */
  constructor(bind: (host: string) => Promise<Socket>, onFailure: (host: string, reason: string) => void) {
    this.#bind = bind;
    this.#onFailure = onFailure;
  }

  get sockets(): readonly Socket[] {
    return [...this.#bindings.values()].flatMap(({ socket }) => socket ?? []);
  }

  /** The addresses whose latest attempt failed. */
  get failed(): readonly string[] {
    return [...this.#bindings].filter(([, { reason }]) => reason !== undefined).map(([host]) => host);
  }

  /** Idempotent. @returns whether the address is bound now */
  async add(host: string): Promise<boolean> {
    const binding = this.#bindings.get(host) ?? {};
    this.#bindings.set(host, binding);
    if (binding.socket !== undefined) return true;
    binding.attempt ??= this.#attempt(host, binding).finally(() => delete binding.attempt);
    await binding.attempt;
    return binding.socket !== undefined;
  }

  remove(host: string): void {
    this.#bindings.get(host)?.socket?.close();
    this.#bindings.delete(host);
  }

  close(): void {
    clearInterval(this.#timer);
    for (const host of this.#bindings.keys()) this.remove(host);
  }

  #retry(): void {
    for (const host of this.failed) void this.add(host);
  }

  async #attempt(host: string, binding: Binding<Socket>): Promise<void> {
    try {
      const socket = await this.#bind(host);
      delete binding.reason;
      if (this.#bindings.get(host) === binding) binding.socket = socket;
      else socket.close();
    } catch (error) {
      const isNew = binding.reason !== errorMessage(error);
      binding.reason = errorMessage(error);
      if (isNew) this.#onFailure(host, binding.reason);
    }
  }
}
