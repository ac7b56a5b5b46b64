// A child process that reads the whole cluster state and discards the responses. It reports when every reader has had a
// first response, and finally the number and latency of the later responses.
// Argument: the options as JSON (`ReaderOptions`).
import { Agent, type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { formatLatencies } from "../pipeline/commit-latency.ts";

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

const { apis, read, query, readers, everyMs, gzip } = JSON.parse(process.argv[2] ?? "{}") as ReaderOptions;
const [call = "", format = ""] = read.split(" ");
const agent = new Agent({ keepAlive: true });

let times: number[] = [];
let bytes = 0;
let startedAt = performance.now();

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

async function readOne(api: string): Promise<void> {
  const sentAt = performance.now();
  const response = await sendRequest(api);
  if (response.statusCode !== 200) throw new Error(`${read}: ${response.statusCode}`);
  for await (const piece of response) bytes += (piece as Buffer).length;
  times.push(performance.now() - sentAt);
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

process.on("message", () => {
  const seconds = (performance.now() - startedAt) / 1_000;
  const size = times.length === 0 ? 0 : bytes / times.length / 1e6;
  const count = `${times.length} responses of ${size.toFixed(1)} MB in ${seconds.toFixed(0)} s`;
  process.send?.(`${count}, ${formatLatencies(times)}`, () => process.exit());
});
const all = Array.from({ length: readers }, (_, reader) => reader);
await Promise.all(all.map((reader) => readOne(apis[reader % apis.length] ?? "")));
times = [];
bytes = 0;
startedAt = performance.now();
process.send?.("started");
await Promise.all(all.map(readForever));
