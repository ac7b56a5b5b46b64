// A child process that reads the whole cluster state and discards the responses. It reports `FirstReads` and then reads
// until it is killed.
// Argument: the options as JSON (`ReaderOptions`).
import { Agent, type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

export interface ReaderOptions {
  /** `host:port` of the masters over which the readers are spread. */
  readonly apis: readonly string[];
  /** `GET_STATE json`, `GET_STATE protobuf`, or a path. */
  readonly read: string;
  /** Appended to the path. */
  readonly query: string;
  readonly readers: number;
  /** Interval between the starts of two requests; 0 for no pause. */
  readonly everyMs: number;
  readonly gzip: boolean;
}

export interface FirstReads {
  readonly bytes: number;
  /** The time of one request without other readers, and of the next one. */
  readonly firstMs: number;
  readonly repeatedMs: number;
}

const { apis, read, query, readers, everyMs, gzip } = JSON.parse(process.argv[2] ?? "{}") as ReaderOptions;
const [call = "", format = ""] = read.split(" ");
const agent = new Agent({ keepAlive: true });

function sendRequest(api: string): Promise<IncomingMessage> {
  const [host = "", port = ""] = api.split(":");
  const isCall = format !== "";
  const accept = format === "protobuf" ? "application/x-protobuf" : "application/json";
  const headers = {
    ...(isCall ? { "Content-Type": "application/json", Accept: accept } : {}),
    ...(gzip ? { "Accept-Encoding": "gzip" } : {}),
  };
  return new Promise((resolve, reject) => {
    const path = (isCall ? "/api/v1" : call) + query;
    const method = isCall ? "POST" : "GET";
    const outgoing = request({ host, port, path, method, headers, agent }, resolve);
    outgoing.on("error", reject);
    outgoing.end(isCall ? JSON.stringify({ type: call }) : undefined);
  });
}

async function readOne(api: string): Promise<{ readonly bytes: number; readonly ms: number }> {
  const sentAt = performance.now();
  const response = await sendRequest(api);
  if (response.statusCode !== 200) throw new Error(`${read}: ${response.statusCode}`);
  let bytes = 0;
  for await (const piece of response) bytes += (piece as Buffer).length;
  return { bytes, ms: performance.now() - sentAt };
}

/** With an interval, the readers' start times are staggered. */
async function readForever(reader: number): Promise<never> {
  const api = apis[reader % apis.length] ?? "";
  let next = performance.now() + (reader / readers) * everyMs;
  for (;;) {
    if (everyMs > 0) await sleep(Math.max(0, next - performance.now()));
    next += everyMs;
    await readOne(api);
  }
}

process.on("disconnect", () => process.exit());
const first = await readOne(apis[0] ?? "");
const repeated = await readOne(apis[0] ?? "");
process.send?.({ bytes: first.bytes, firstMs: first.ms, repeatedMs: repeated.ms } satisfies FirstReads);
await Promise.all(Array.from({ length: readers }, (_, reader) => readForever(reader)));
