// TCP sockets on the simulated network, with the part of Node's interface that its HTTP client and server use.
import type { Server } from "node:net";
import { Duplex } from "node:stream";
import type { Connection, ConnectionHandler, Timer } from "../../../../src/kernel/ports.ts";
import type { NodeProcess } from "./node-process.ts";

interface Target {
  readonly host: string;
  readonly port: number;
  readonly timeout?: number;
}

/** Simulated agents exchange frames on the masters' API port, so byte streams have addresses of their own. */
function addressOf({ host, port }: Target): string {
  return `${host}:tcp/${port}`;
}

export function connect(owner: NodeProcess, target: Target): Duplex {
  const socket = new SimSocket(owner, `${target.host}:${target.port}`);
  socket.connecting = true;
  socket.connection = owner.network.dial(addressOf(target), socket.handler);
  return socket.setTimeout(target.timeout ?? 0);
}

/** The port stays open until the process ends. */
export function listen(owner: NodeProcess, server: Server, port: number, onListening: () => void): Server {
  const accept = (connection: Connection): ConnectionHandler => {
    const socket = new SimSocket(owner, "the client");
    socket.connection = connection;
    owner.enter(() => server.emit("connection", socket));
    return socket.handler;
  };
  server.address = () => ({ address: owner.name, family: "IPv4", port });
  void owner.network.listen(addressOf({ host: owner.name, port }), accept).then(onListening);
  return server;
}

class SimSocket extends Duplex {
  readonly remoteAddress = "127.0.0.1";
  readonly handler: ConnectionHandler;
  connecting = false;
  connection: Connection | undefined;
  readonly #owner: NodeProcess;
  #timeoutMs = 0;
  #timer: Timer | undefined;

  constructor(owner: NodeProcess, peer: string) {
    super({ allowHalfOpen: false });
    this.#owner = owner;
    const fail = (code: string) =>
      this.destroy(Object.assign(new Error(`connect ${code} ${peer}`), { code }));
    this.handler = {
      onOpen: () => {
        this.connecting = false;
        owner.enter(() => this.emit("connect"));
      },
      onFrame: (bytes) => void owner.enter(() => this.setTimeout(this.#timeoutMs).push(bytes)),
      onClose: (_, isRefused) =>
        void owner.enter(() =>
          this.connecting ? fail(isRefused ? "ECONNREFUSED" : "ETIMEDOUT") : this.push(null),
        ),
    };
  }

  setTimeout(timeoutMs: number): this {
    this.#timeoutMs = timeoutMs;
    this.#timer?.cancel();
    if (timeoutMs > 0) this.#timer = this.#owner.clock.after(timeoutMs, () => this.emit("timeout"));
    return this;
  }

  readonly setKeepAlive = (): this => this;
  readonly setNoDelay = (): this => this;
  readonly ref = (): this => this;
  readonly unref = (): this => this;

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.connection?.send(Buffer.concat(chunks.map(({ chunk }) => chunk)));
    this.setTimeout(this.#timeoutMs);
    done();
  }

  /** The simulated network has no half-closed connections. */
  override _final(done: () => void): void {
    this.connection?.close();
    this.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0).connection?.close();
    done(error);
  }
}
