// Client operations over HTTP, each on its own connection. An operation succeeds, definitely fails, or has an unknown
// outcome.
import { type ClientRequest, type IncomingMessage, request } from "node:http";

const CALL_TIMEOUT_MS = 1_000;
/** Matches the master's message for an indeterminate outcome. */
const INDETERMINATE = /may or may not take effect/;

export type CallResult =
  | { readonly kind: "answered"; readonly body: unknown }
  /** The leader rejected the call with 400. */
  | { readonly kind: "wrong"; readonly text: string }
  /** The call had no effect and never will. Another master may accept it. */
  | { readonly kind: "refused"; readonly redirect: string | null }
  | { readonly kind: "unknown" };

/**
 * Sends a call and reads the whole response.
 * @param master `host:port`
 */
export function callOnce(master: string, path: string, call: object): Promise<CallResult> {
  return exchange(master, path, call, (response, settle) => {
    void bodyOf(response).then(
      (text) => settle(resultOfResponse(response, text)),
      () => settle({ kind: "unknown" }),
    );
  });
}

/** Subscribes, waits for SUBSCRIBED and disconnects. */
export function subscribeOnce(master: string, call: object): Promise<CallResult> {
  return exchange(master, "/api/v1/scheduler", call, (response, settle, outgoing) => {
    if (response.statusCode !== 200) {
      void bodyOf(response).then(
        (text) => settle(resultOfResponse(response, text)),
        () => settle({ kind: "unknown" }),
      );
      return;
    }
    let text = "";
    response.setEncoding("utf8");
    response.on("data", (part: string) => {
      text += part;
      const event = firstRecord(text);
      if (event === undefined) return;
      outgoing.destroy();
      settle(resultOfEvent(event));
    });
    response.on("close", () => settle({ kind: "unknown" }));
    response.on("error", () => settle({ kind: "unknown" }));
  });
}

type OnResponse = (
  response: IncomingMessage,
  settle: (result: CallResult) => void,
  outgoing: ClientRequest,
) => void;

/** An error before the connection is established means that the call had no effect. */
function exchange(master: string, path: string, call: object, onResponse: OnResponse): Promise<CallResult> {
  return new Promise((resolve) => {
    const [host, port] = master.split(":");
    const headers = { "Content-Type": "application/json", Accept: "application/json", Connection: "close" };
    const outgoing = request({ host, port, path, method: "POST", headers, agent: false });
    let connected = false;
    const timer = setTimeout(() => outgoing.destroy(new Error("request timed out")), CALL_TIMEOUT_MS);
    const settle = (result: CallResult) => {
      clearTimeout(timer);
      resolve(result);
    };
    outgoing.on("socket", (socket) => socket.once("connect", () => (connected = true)));
    outgoing.on("error", () => settle(connected ? { kind: "unknown" } : { kind: "refused", redirect: null }));
    outgoing.on("close", () => settle(connected ? { kind: "unknown" } : { kind: "refused", redirect: null }));
    outgoing.on("response", (response) => onResponse(response, settle, outgoing));
    outgoing.end(JSON.stringify(call));
  });
}

function resultOfResponse({ statusCode = 0, headers }: IncomingMessage, text: string): CallResult {
  if (statusCode >= 200 && statusCode < 300) {
    return { kind: "answered", body: text === "" ? null : JSON.parse(text) };
  }
  if (statusCode === 400) return { kind: "wrong", text };
  const location = headers.location?.match(/^\/\/([^/]+)/)?.[1] ?? null;
  if (statusCode === 307) return { kind: "refused", redirect: location };
  return statusCode === 503 && !INDETERMINATE.test(text)
    ? { kind: "refused", redirect: null }
    : { kind: "unknown" };
}

function resultOfEvent(event: {
  readonly type?: string;
  readonly error?: { readonly message?: string };
}): CallResult {
  if (event.type === "SUBSCRIBED") return { kind: "answered", body: event };
  return { kind: "wrong", text: event.error?.message ?? String(event.type) };
}

/** Parses the first RecordIO record: a decimal length, a line feed and the data. */
function firstRecord(text: string): object | undefined {
  const end = text.indexOf("\n");
  const length = Number(text.slice(0, end));
  if (end < 0 || Buffer.byteLength(text) < end + 1 + length) return undefined;
  return JSON.parse(
    Buffer.from(text)
      .subarray(end + 1, end + 1 + length)
      .toString(),
  ) as object;
}

async function bodyOf(response: IncomingMessage): Promise<string> {
  response.setEncoding("utf8");
  let text = "";
  for await (const part of response) text += String(part);
  return text;
}
