// Preloaded into a master with `--import`. It accepts multiplexed streams on a loopback port and hands each to the
// master's HTTP server as a connection, so everything from the HTTP upgrade on runs unchanged.
import { subscribe } from "node:diagnostics_channel";
import { type AddressInfo, createServer, type Server } from "node:net";
import { Duplex } from "node:stream";
import { createQueue } from "../../src/master/leader/queue.ts";
import { MULTIPLEXER_PORT_OFFSET, Multiplexer, type Sink } from "./multiplexer.ts";

const ACCEPTS_PER_TICK = 32;

class Stream extends Duplex {
  readonly remoteAddress = "127.0.0.1";
  readonly #peer: Sink;

  constructor(peer: Sink) {
    super();
    this.#peer = peer;
  }

  override _read(): void {
    // Data is pushed as it arrives.
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    if (bytes.length > 0) this.#peer.write(bytes);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#peer.close();
    done(error);
  }
}

/** Like the kernel's accept queue, it keeps a burst of new connections from delaying the established ones. */
class AcceptQueue {
  readonly #api: Server;
  readonly #waiting = createQueue<Stream>();

  constructor(api: Server) {
    this.#api = api;
  }

  add(peer: Sink): Sink {
    const stream = new Stream(peer);
    this.#waiting.push(stream);
    if (this.#waiting.size() === 1) setImmediate(() => this.#accept());
    return { write: (bytes) => void stream.push(bytes), close: () => void stream.destroy() };
  }

  #accept(): void {
    for (let i = 0; i < ACCEPTS_PER_TICK && this.#waiting.size() > 0; i++) {
      const stream = this.#waiting.shift();
      if (!stream.destroyed) this.#api.emit("connection", stream);
    }
    if (this.#waiting.size() > 0) setImmediate(() => this.#accept());
  }
}

function listenBeside(api: Server): void {
  const { port } = api.address() as AddressInfo;
  const queue = new AcceptQueue(api);
  createServer({ noDelay: true }, (socket) => new Multiplexer(socket.unref(), (peer) => queue.add(peer)))
    .listen(port + MULTIPLEXER_PORT_OFFSET, "127.0.0.1")
    .unref();
}

subscribe("tracing:net.server.listen:asyncEnd", (message) => {
  const { server } = message as { readonly server: Server };
  if (server.listenerCount("upgrade") > 0) server.once("listening", () => listenBeside(server));
});
