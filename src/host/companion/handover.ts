// Passes listening sockets from a companion to its successor. Both serve them until the successor has all that it needs.
// With SO_REUSEPORT instead, closing the old socket would discard the connections and datagrams in its queue.
// The two processes may be of different releases, so the messages and keys must stay compatible.
import type { ChildProcess } from "node:child_process";
import type { Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import type { ListenOptions, Server } from "node:net";
import { type Binder, NEW_SOCKETS } from "../../http/binder.ts";

type Listener = Server | UdpSocket;

/** The response has the keys of all sockets, or the socket with the requested key if there is one. */
interface Request {
  readonly key?: string;
}

interface Response {
  readonly keys?: readonly string[];
  readonly listener?: Listener | undefined;
}

export class Handover implements Binder {
  readonly #listeners = new Map<string, Listener>();
  /** The predecessor responds in order. */
  readonly #waiting: ((response: Response) => void)[] = [];

  constructor() {
    process.on("message", (response: Response, listener) =>
      this.#waiting.shift()?.({ ...response, listener: listener as Listener | undefined }),
    );
    process.once("disconnect", () => {
      for (const resolve of this.#waiting.splice(0)) resolve({});
    });
  }

  get hasListeners(): boolean {
    return this.#open().length > 0;
  }

  async tcp(server: Server, address: ListenOptions): Promise<void> {
    const key = keyOf("tcp", address);
    const { listener } = await this.#request({ key });
    await (listener === undefined
      ? NEW_SOCKETS.tcp(server, address)
      : once(server.listen(listener), "listening"));
    this.#add(key, server);
  }

  async udp(address: Parameters<Binder["udp"]>[0]): Promise<UdpSocket> {
    const key = keyOf("udp", address);
    const { listener = await NEW_SOCKETS.udp(address) } = await this.#request({ key });
    this.#add(key, listener);
    return listener as UdpSocket;
  }

  /** The addresses on which the predecessor listens. */
  async inheritedHosts(): Promise<readonly string[]> {
    const { keys = [] } = await this.#request({});
    return [...new Set(keys.flatMap((key) => key.split(" ")[1] ?? []))];
  }

  /** Lets the predecessor close its sockets. */
  finish(): void {
    if (process.connected) process.disconnect?.();
  }

  /** Resolves when the successor has called `finish`, or has died. */
  passTo(successor: ChildProcess): Promise<void> {
    successor.on("message", ({ key }: Request) => {
      const listener = this.#listeners.get(key ?? "");
      if (key === undefined) successor.send({ keys: this.#open() });
      else successor.send({}, listener && isOpen(listener) ? listener : undefined);
    });
    return new Promise((resolve) => successor.once("disconnect", resolve).once("exit", () => resolve()));
  }

  #open(): readonly string[] {
    return [...this.#listeners].filter(([, listener]) => isOpen(listener)).map(([key]) => key);
  }

  #add(key: string, listener: Listener): void {
    this.#listeners.set(key, listener);
    (listener as Server).once(
      "close",
      () => this.#listeners.get(key) === listener && this.#listeners.delete(key),
    );
  }

  async #request(request: Request): Promise<Response> {
    if (!process.connected) return {};
    process.send?.(request, () => undefined);
    return await new Promise((resolve) => this.#waiting.push(resolve));
  }
}

function keyOf(protocol: string, { host, port, ipv6Only = false }: ListenOptions): string {
  return `${protocol} ${host} ${port} ${ipv6Only}`;
}

/** A closed server emits `close` only after its last connection. */
function isOpen(listener: Listener): boolean {
  return !("listening" in listener) || listener.listening;
}
