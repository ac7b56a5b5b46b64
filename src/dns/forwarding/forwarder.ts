// Forwards queries for other domains to upstream servers and relays their responses unchanged (RFC 5625). There is no
// cache.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { connect } from "node:net";
import { frameTcpMessage, TcpMessageReader } from "../../http/tcp-framing.ts";
import { type Address, ipVersionOf } from "../../kernel/address.ts";
import { FORWARD_ATTEMPT_MS_MAX, FORWARD_ATTEMPTS_MAX, FORWARDED_MAX } from "../limits.ts";

export type Transport = "udp" | "tcp";

const ID_MAX = 65_536;
const HEADER_BYTES = 12;
const SERVER_FAILURE = 2;

export class Forwarder {
  /** Tried in this order. */
  readonly #servers: () => readonly Address[];
  readonly #attempt: typeof queryServer;
  #inFlight = 0;

  constructor(servers: () => readonly Address[], attempt: typeof queryServer = queryServer) {
    this.#attempt = attempt;
    this.#servers = servers;
  }

  /** @returns the response; null if no server responds or too many queries are in flight */
  async forward(message: Buffer, transport: Transport): Promise<Buffer | null> {
    if (this.#inFlight >= FORWARDED_MAX) return null;
    this.#inFlight++;
    try {
      let last: Buffer | null = null;
      for (const server of this.#servers().slice(0, FORWARD_ATTEMPTS_MAX)) {
        const response = await this.#attempt(message, transport, server);
        if (response !== null && !isServerFailure(response)) return response;
        last = response ?? last;
      }
      return last;
    } finally {
      this.#inFlight--;
    }
  }
}

/** @returns null if the server does not respond in time */
export function queryServer(message: Buffer, transport: Transport, server: Address): Promise<Buffer | null> {
  return (transport === "udp" ? queryOverUdp : queryOverTcp)(message, server);
}

/** After a SERVFAIL the next server is tried. */
export function isServerFailure(response: Buffer): boolean {
  return (response.readUInt8(3) & 0x0f) === SERVER_FAILURE;
}

/** Uses a fresh port and a random id, to prevent spoofed responses. */
function queryOverUdp(message: Buffer, { host, port }: Address): Promise<Buffer | null> {
  const socket = createSocket(ipVersionOf(host) === 6 ? "udp6" : "udp4");
  return new Promise((resolve) => {
    const query = withId(message, randomInt(ID_MAX));
    const timer = setTimeout(() => finish(null), FORWARD_ATTEMPT_MS_MAX);
    const finish = (response: Buffer | null): void => {
      clearTimeout(timer);
      socket.removeAllListeners("message").close();
      resolve(response);
    };
    // A closed port causes an ICMP error.
    socket.once("error", () => finish(null));
    socket.on("message", (response) => {
      if (isResponseTo(response, query)) finish(withId(response, message.readUInt16BE(0)));
    });
    socket.connect(port, host, (error?: Error) => {
      if (error == null) socket.send(query);
      else finish(null);
    });
  });
}

function queryOverTcp(message: Buffer, { host, port }: Address): Promise<Buffer | null> {
  return new Promise((resolve) => {
    const socket = connect(port, host, () => socket.write(frameTcpMessage(message)));
    const finish = (response: Buffer | null): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(response);
    };
    const timer = setTimeout(() => finish(null), FORWARD_ATTEMPT_MS_MAX);
    const messages = new TcpMessageReader((response) =>
      finish(isResponseTo(response, message) ? response : null),
    );
    socket.on("data", (bytes: Buffer) => messages.push(bytes));
    socket.once("error", () => finish(null));
    socket.once("close", () => finish(null));
  });
}

function withId(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}

/** Whether the message is a response with the query's id. */
function isResponseTo(response: Buffer, query: Buffer): boolean {
  return (
    response.length >= HEADER_BYTES &&
    response.readUInt16BE(0) === query.readUInt16BE(0) &&
    (response.readUInt8(2) & 0x80) !== 0
  );
}
