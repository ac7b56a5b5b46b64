// Forwards queries for other domains to upstream servers and relays their responses unchanged (RFC 5625). There is no
// cache.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { connect } from "node:net";
import { type Address, ipVersionOf } from "../kernel/address.ts";
import { FORWARD_ATTEMPT_MS_MAX, FORWARD_ATTEMPTS_MAX, FORWARDED_MAX } from "./limits.ts";
import { StreamMessages, streamed } from "./stream-messages.ts";

export type Transport = "udp" | "tcp";

const ID_MAX = 65_536;
const HEADER_BYTES = 12;
const SERVER_FAILURE = 2;

export class Forwarder {
  /** Tried in this order. */
  readonly #servers: () => readonly Address[];
  readonly #attempt: typeof askServer;
  #underWay = 0;

  constructor(servers: () => readonly Address[], attempt: typeof askServer = askServer) {
    this.#attempt = attempt;
    this.#servers = servers;
  }

  /** @returns the response; null if no server responds or too many queries are in flight */
  async ask(message: Buffer, transport: Transport): Promise<Buffer | null> {
    if (this.#underWay >= FORWARDED_MAX) return null;
    this.#underWay++;
    try {
      let last: Buffer | null = null;
      for (const server of this.#servers().slice(0, FORWARD_ATTEMPTS_MAX)) {
        const answer = await this.#attempt(message, transport, server);
        if (answer !== null && !isFailure(answer)) return answer;
        last = answer ?? last;
      }
      return last;
    } finally {
      this.#underWay--;
    }
  }
}

/** @returns null if the server does not respond in time */
export function askServer(message: Buffer, transport: Transport, server: Address): Promise<Buffer | null> {
  return (transport === "udp" ? byUdp : byTcp)(message, server);
}

/** After a SERVFAIL the next server is tried. */
export function isFailure(answer: Buffer): boolean {
  return (answer.readUInt8(3) & 0x0f) === SERVER_FAILURE;
}

/** Uses a fresh port and a random id, to prevent spoofed responses. */
function byUdp(message: Buffer, { host, port }: Address): Promise<Buffer | null> {
  const socket = createSocket(ipVersionOf(host) === 6 ? "udp6" : "udp4");
  return new Promise((resolve) => {
    const question = withId(message, randomInt(ID_MAX));
    const timer = setTimeout(() => end(null), FORWARD_ATTEMPT_MS_MAX);
    const end = (answer: Buffer | null): void => {
      clearTimeout(timer);
      socket.removeAllListeners("message").close();
      resolve(answer);
    };
    // A closed port causes an ICMP error.
    socket.once("error", () => end(null));
    socket.on("message", (answer) => {
      if (answers(answer, question)) end(withId(answer, message.readUInt16BE(0)));
    });
    socket.connect(port, host, (error?: Error) => {
      if (error == null) socket.send(question);
      else end(null);
    });
  });
}

function byTcp(message: Buffer, { host, port }: Address): Promise<Buffer | null> {
  return new Promise((resolve) => {
    const socket = connect(port, host, () => socket.write(streamed(message)));
    const end = (answer: Buffer | null): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(answer);
    };
    const timer = setTimeout(() => end(null), FORWARD_ATTEMPT_MS_MAX);
    const messages = new StreamMessages((answer) => end(answers(answer, message) ? answer : null));
    socket.on("data", (bytes) => messages.take(bytes));
    socket.once("error", () => end(null));
    socket.once("close", () => end(null));
  });
}

function withId(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}

/** Whether the message is a response with the query's id. */
function answers(answer: Buffer, question: Buffer): boolean {
  return (
    answer.length >= HEADER_BYTES &&
    answer.readUInt16BE(0) === question.readUInt16BE(0) &&
    (answer.readUInt8(2) & 0x80) !== 0
  );
}
