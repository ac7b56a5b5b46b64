// Preloaded into a master with `--import`. It accepts multiplexed streams on a loopback port and hands each to the
// master's HTTP server as a connection, so everything from the HTTP upgrade on runs unchanged.
import { subscribe } from "node:diagnostics_channel";
import { type AddressInfo, createServer, type Server } from "node:net";
import { Duplex } from "node:stream";
import { MULTIPLEXER_PORT_OFFSET, Multiplexer, type Sink } from "./multiplexer.ts";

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

function connect(api: Server, peer: Sink): Sink {
  const stream = new Stream(peer);
  api.emit("connection", stream);
  return { write: (bytes) => void stream.push(bytes), close: () => void stream.destroy() };
}

function listenBeside(api: Server): void {
  const { port } = api.address() as AddressInfo;
  createServer({ noDelay: true }, (socket) => new Multiplexer(socket.unref(), (peer) => connect(api, peer)))
    .listen(port + MULTIPLEXER_PORT_OFFSET, "127.0.0.1")
    .unref();
}

subscribe("tracing:net.server.listen:asyncEnd", (message) => {
  const { server } = message as { readonly server: Server };
  if (server.listenerCount("upgrade") > 0) server.once("listening", () => listenBeside(server));
});
