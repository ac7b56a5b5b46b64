// The emulated agents' connections. The HTTP upgrade is hand-written to save CPU, because all agents share their cores
// with the masters.
import { connect } from "node:net";
import { createFrameReader, encodeFrames } from "../../src/api/agents/frames.ts";
import {
  AGENT_CONNECTION_PATH,
  AGENT_CONNECTION_UPGRADE,
  AGENT_FRAME_BYTES_MAX,
} from "../../src/contract/agent-protocol.ts";
import type { Connection, ConnectionHandler, Network } from "../../src/kernel/ports.ts";
import { MULTIPLEXER_PORT_OFFSET, Multiplexer, type Sink } from "./multiplexer.ts";

const HOST = "127.0.0.1";
const HEAD_END = "\r\n\r\n";
/** The kernel searches longer for a free port the more ports of the source address are in use. */
const SOURCE_ADDRESSES = 250;

export type Transport = "multiplexed" | "sockets";

type OpenStream = (port: number, receiver: Sink) => Sink;

/** Dials masters on 127.0.0.1. */
export function createDialer(transport: Transport): Pick<Network, "dial"> {
  const open = transport === "sockets" ? socketOpener() : multiplexedOpener();
  return { dial: (address, handler) => new UpgradedStream(open, address, handler) };
}

function socketOpener(): OpenStream {
  let opened = 0;
  return (port, receiver) => {
    const localAddress = `127.0.1.${1 + (opened++ % SOURCE_ADDRESSES)}`;
    const socket = connect({ host: HOST, port, localAddress, noDelay: true });
    socket.on("data", (bytes: Buffer) => receiver.write(bytes));
    socket.on("error", () => receiver.close());
    socket.on("end", () => receiver.close());
    return { write: (bytes) => void socket.write(bytes), close: () => void socket.destroy() };
  };
}

function multiplexedOpener(): OpenStream {
  const byPort = new Map<number, Multiplexer>();
  return (port, receiver) => {
    let multiplexer = byPort.get(port);
    if (multiplexer === undefined || multiplexer.isClosed) {
      multiplexer = new Multiplexer(
        connect({ host: HOST, port: port + MULTIPLEXER_PORT_OFFSET, noDelay: true }),
      );
      byPort.set(port, multiplexer);
    }
    return multiplexer.open(receiver);
  };
}

/** Like the real agent, it sends no frame before the 101 response, and writes the frames of one tick together. */
class UpgradedStream implements Connection {
  readonly #stream: Sink;
  readonly #read: (bytes: Uint8Array) => boolean;
  /** The response so far; null once it is complete. */
  #head: Buffer | null = Buffer.alloc(0);
  #frames: Uint8Array[] = [];
  #isClosed = false;

  constructor(open: OpenStream, address: string, handler: ConnectionHandler) {
    this.#read = createFrameReader(AGENT_FRAME_BYTES_MAX, (frame) => handler.onFrame(frame));
    this.#stream = open(Number(address.split(":")[1]), {
      write: (bytes) => this.#receive(bytes),
      close: () => {
        if (!this.#isClosed) handler.onClose("closed");
      },
    });
    const headers = `Host: ${address}\r\nConnection: Upgrade\r\nUpgrade: ${AGENT_CONNECTION_UPGRADE}`;
    this.#stream.write(Buffer.from(`GET ${AGENT_CONNECTION_PATH} HTTP/1.1\r\n${headers}${HEAD_END}`));
  }

  send(frame: Uint8Array): void {
    if (this.#frames.push(frame) === 1 && this.#head === null) process.nextTick(() => this.#flush());
  }

  bufferedBytes(): number {
    return 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#stream.close();
  }

  #flush(): void {
    if (!this.#isClosed && this.#frames.length > 0) this.#stream.write(encodeFrames(this.#frames));
    this.#frames = [];
  }

  #receive(bytes: Uint8Array): void {
    if (this.#head === null) {
      this.#read(bytes);
      return;
    }
    const head = Buffer.concat([this.#head, bytes]);
    const end = head.indexOf(HEAD_END);
    this.#head = end < 0 ? head : null;
    if (end < 0) return;
    if (!head.includes("HTTP/1.1 101 ")) throw new Error(`the upgrade failed: ${head.toString()}`);
    this.#flush();
    this.#read(head.subarray(end + HEAD_END.length));
  }
}
