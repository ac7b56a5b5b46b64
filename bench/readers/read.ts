// Reads the whole cluster state and discards the response.
import { Agent, type IncomingMessage, request } from "node:http";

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

const agent = new Agent({ keepAlive: true });

function sendRequest({ read, query, gzip }: ReaderOptions, api: string): Promise<IncomingMessage> {
  const [call = "", format = ""] = read.split(" ");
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

export async function readOnce(
  options: ReaderOptions,
  reader = 0,
): Promise<{ readonly bytes: number; readonly ms: number }> {
  const sentAt = performance.now();
  const response = await sendRequest(options, options.apis[reader % options.apis.length] ?? "");
  if (response.statusCode !== 200) throw new Error(`${options.read}: ${response.statusCode}`);
  let bytes = 0;
  for await (const piece of response) bytes += (piece as Buffer).length;
  return { bytes, ms: performance.now() - sentAt };
}
