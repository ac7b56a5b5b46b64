// The SDK's transport to simulated masters. Each request has its own connection, and frames replace HTTP.
import { pack, unpack } from "msgpackr";
import { encodeRecord } from "../../contract/codec/record-io.ts";
import { TERM_HEADER } from "../../contract/election/protocol.ts";
import { FrameworkError } from "../../frameworks/sdk/errors.ts";
import type {
  BodyReader,
  Transport,
  TransportRequest,
  TransportResponse,
} from "../../frameworks/sdk/platform.ts";
import type { Clock, Connection, Network } from "../../kernel/ports.ts";
import { AGENT_PORT, SDK_PORT, STORE_PORT } from "./ports.ts";
import type { CallFrame, ResponseFrame } from "./scheduler-server.ts";
import type { StoreFrame } from "./store-server.ts";

const SCHEDULER_PATH = "/api/v1/scheduler";
const STREAM_ID = "Mesos-Stream-Id";

/** Stands for TERM_HEADER, and wraps the first frame of a response. */
type TermFrame = readonly [kind: "term", term: string, frame: Uint8Array];

/** The master's end of a request's connection. */
export function reportingTerm(connection: Connection, term: string | undefined): Connection {
  let unsent = term;
  return {
    send(frame) {
      connection.send(unsent === undefined ? frame : pack(["term", unsent, frame] satisfies TermFrame));
      unsent = undefined;
    },
    bufferedBytes: () => connection.bufferedBytes(),
    close: () => connection.close(),
  };
}

export class SimTransport implements Transport {
  readonly #network: Pick<Network, "dial">;
  readonly #clock: Clock;
  readonly #open = new Set<Exchange>();

  constructor(network: Pick<Network, "dial">, clock: Clock) {
    this.#network = network;
    this.#clock = clock;
  }

  request(request: TransportRequest): Promise<TransportResponse> {
    const { patienceMs: timeoutMs, signal } = request;
    return new Promise((resolve, reject) => {
      const exchange: Exchange = new Exchange(this.#network, request, {
        head: (response) => {
          settled();
          resolve(response);
        },
        finished: () => void this.#open.delete(exchange),
        lost: (reason) => {
          settled();
          reject(new FrameworkError("connection-lost", `${request.master}: ${reason}`));
        },
      });
      this.#open.add(exchange);
      const onAbort = (): void => exchange.end("the request was aborted");
      const timer = this.#clock.after(timeoutMs, () => exchange.end("the request timed out"));
      signal?.addEventListener("abort", onAbort);
      const settled = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", onAbort);
      };
    });
  }

  close(): void {
    for (const exchange of [...this.#open]) exchange.end("the connection was closed");
    this.#open.clear();
  }
}

interface ExchangeCallbacks {
  head(response: TransportResponse): void;
  /** Called only if the connection is lost before the response headers arrive. */
  lost(reason: string): void;
  finished(): void;
}

/** One request and its response. */
class Exchange {
  readonly #callbacks: ExchangeCallbacks;
  readonly #isStoreRequest: boolean;
  readonly #connection: Connection;
  #reader: BodyReader | null = null;
  /** Chunks received before a reader was attached. */
  #unread: Uint8Array[] = [];
  #hasHead = false;
  #term: string | undefined;
  /** Undefined until the response has ended. */
  #result: { readonly error: Error | undefined } | undefined;

  constructor(
    network: Pick<Network, "dial">,
    { master, path, headers, body = "", method }: TransportRequest,
    callbacks: ExchangeCallbacks,
  ) {
    this.#callbacks = callbacks;
    this.#isStoreRequest = !path.startsWith(SCHEDULER_PATH);
    const [host] = master.split(":");
    this.#connection = network.dial(`${host}:${this.#isStoreRequest ? STORE_PORT : SDK_PORT}`, {
      onFrame: (frame) => this.#onFrame(frame),
      onClose: (reason) => this.end(reason),
    });
    const storeRequest: StoreFrame = [method, path, body];
    const call: CallFrame = [0, headers[STREAM_ID] ?? null, "json", new TextEncoder().encode(body)];
    this.#connection.send(pack(this.#isStoreRequest ? storeRequest : call));
  }

  end(reason: string): void {
    this.#finish(new Error(reason));
    if (!this.#hasHead) this.#callbacks.lost(reason);
    this.#hasHead = true;
  }

  #finish(error: Error | undefined): void {
    if (this.#result !== undefined) return;
    this.#result = { error };
    this.#callbacks.finished();
    this.#connection.close();
    this.#reader?.onEnd(error);
  }

  #onFrame(bytes: Uint8Array): void {
    if (this.#result !== undefined) return;
    const frame = unpack(bytes) as ResponseFrame | TermFrame;
    if (frame[0] === "term") {
      this.#term = frame[1];
      this.#onFrame(frame[2]);
      return;
    }
    if (frame[0] === "event") {
      const [, streamId, body] = frame;
      this.#emitHeaders(200, { "mesos-stream-id": streamId });
      this.#emitBody(this.#isStoreRequest ? body : encodeRecord(body));
      return;
    }
    const [, , status, text] = frame;
    const isRedirect = status === 307 && text !== "";
    this.#emitHeaders(status, isRedirect ? { location: `//${text}:${AGENT_PORT}/` } : {});
    this.#emitBody(new TextEncoder().encode(text));
    this.#finish(undefined);
  }

  #emitHeaders(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#hasHead) return;
    this.#hasHead = true;
    this.#callbacks.head({
      status,
      header: (name) => (name === TERM_HEADER ? this.#term : headers[name]),
      read: (reader) => this.#read(reader),
      close: () => this.#finish(new Error("closed")),
    });
  }

  #emitBody(bytes: Uint8Array): void {
    if (this.#reader === null) this.#unread.push(bytes);
    else this.#reader.onBytes(bytes);
  }

  #read(reader: BodyReader): void {
    this.#reader = reader;
    for (const bytes of this.#unread.splice(0)) reader.onBytes(bytes);
    if (this.#result !== undefined) reader.onEnd(this.#result.error);
  }
}
