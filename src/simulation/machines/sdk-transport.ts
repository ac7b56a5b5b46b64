// The SDK's transport to simulated masters. Each request has its own connection, and frames replace HTTP.
import { pack, unpack } from "msgpackr";
import { encodeRecord } from "../../contract/record-io.ts";
import { FrameworkError } from "../../frameworks/sdk/errors.ts";
import type {
  BodyReader,
  Transport,
  TransportAnswer,
  TransportRequest,
} from "../../frameworks/sdk/outside.ts";
import type { Clock, Connection, Network } from "../../kernel/ports.ts";
import { AGENT_PORT, SDK_PORT, STORE_PORT } from "./ports.ts";
import type { AnswerFrame, CallFrame } from "./scheduler-server.ts";
import { STORES_PATH, type StoreFrame } from "./store-server.ts";

const STREAM_ID = "Mesos-Stream-Id";

export class SimTransport implements Transport {
  readonly #network: Pick<Network, "dial">;
  readonly #clock: Clock;
  readonly #open = new Set<Exchange>();

  constructor(network: Pick<Network, "dial">, clock: Clock) {
    this.#network = network;
    this.#clock = clock;
  }

  request(request: TransportRequest): Promise<TransportAnswer> {
    const { patienceMs, signal } = request;
    return new Promise((resolve, reject) => {
      const exchange = new Exchange(this.#network, request, {
        head: (answer) => {
          settled();
          resolve(answer);
        },
        lost: (reason) => {
          settled();
          this.#open.delete(exchange);
          reject(new FrameworkError("connection-lost", `${request.master}: ${reason}`));
        },
      });
      this.#open.add(exchange);
      const giveUp = (): void => exchange.end("called off");
      const timer = this.#clock.after(patienceMs, () => exchange.end("no answer in time"));
      signal?.addEventListener("abort", giveUp);
      const settled = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", giveUp);
      };
    });
  }

  close(): void {
    for (const exchange of [...this.#open]) exchange.end("the connection was closed");
    this.#open.clear();
  }
}

interface Ends {
  head(answer: TransportAnswer): void;
  /** Called only if the connection is lost before the response headers arrive. */
  lost(reason: string): void;
}

/** One request and its response. */
class Exchange {
  readonly #ends: Ends;
  readonly #isOfStore: boolean;
  readonly #connection: Connection;
  #reader: BodyReader | null = null;
  /** Chunks received before a reader was attached. */
  #unread: Uint8Array[] = [];
  #hasHead = false;
  /** Undefined until the response has ended. */
  #over: { readonly error: Error | undefined } | undefined;

  constructor(
    network: Pick<Network, "dial">,
    { master, path, headers, body = "", method }: TransportRequest,
    ends: Ends,
  ) {
    this.#ends = ends;
    this.#isOfStore = path.startsWith(STORES_PATH);
    const [host] = master.split(":");
    this.#connection = network.dial(`${host}:${this.#isOfStore ? STORE_PORT : SDK_PORT}`, {
      onFrame: (frame) => this.#take(unpack(frame) as AnswerFrame),
      onClose: (reason) => this.end(reason),
    });
    const question: StoreFrame = [method, path, body];
    const call: CallFrame = [0, headers[STREAM_ID] ?? null, "json", new TextEncoder().encode(body)];
    this.#connection.send(pack(this.#isOfStore ? question : call));
  }

  end(reason: string): void {
    this.#finish(new Error(reason));
    if (!this.#hasHead) this.#ends.lost(reason);
    this.#hasHead = true;
  }

  #finish(error: Error | undefined): void {
    if (this.#over !== undefined) return;
    this.#over = { error };
    this.#connection.close();
    this.#reader?.onEnd(error);
  }

  #take(frame: AnswerFrame): void {
    if (this.#over !== undefined) return;
    if (frame[0] === "event") {
      const [, streamId, body] = frame;
      this.#tellHead(200, { "mesos-stream-id": streamId });
      this.#tell(this.#isOfStore ? body : encodeRecord(body));
      return;
    }
    const [, , status, text] = frame;
    const isElsewhere = status === 307 && text !== "";
    this.#tellHead(status, isElsewhere ? { location: `//${text}:${AGENT_PORT}/` } : {});
    this.#tell(new TextEncoder().encode(text));
    this.#finish(undefined);
  }

  #tellHead(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#hasHead) return;
    this.#hasHead = true;
    this.#ends.head({
      status,
      header: (name) => headers[name],
      read: (reader) => this.#read(reader),
      close: () => this.#finish(new Error("closed")),
    });
  }

  #tell(bytes: Uint8Array): void {
    if (this.#reader === null) this.#unread.push(bytes);
    else this.#reader.onBytes(bytes);
  }

  #read(reader: BodyReader): void {
    this.#reader = reader;
    for (const bytes of this.#unread.splice(0)) reader.onBytes(bytes);
    if (this.#over !== undefined) reader.onEnd(this.#over.error);
  }
}
