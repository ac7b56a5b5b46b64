// Replays the recorded requests of an area in order and reports the differences.
import { request } from "node:http";
import { sendRequest } from "../../unit/api/support/client.ts";
import { Comparison, eventShapes } from "./compare.ts";
import { type Exchange, exchangesOf, isEventStream, type RecordedResponse } from "./recordings.ts";

/**
 * A read is retried until it matches or has not changed for this long. A read that waits for a deployment gets the full
 * timeout.
 */
const SETTLE_MS = 8_000;
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 100;

export interface Difference {
  readonly exchange: string;
  readonly what: string;
}

/** @param isExpected expected differences are not reported and cause no retry */
export async function replayArea(
  port: number,
  area: string,
  isExpected: (difference: Difference) => boolean,
): Promise<readonly Difference[]> {
  const comparison = new Comparison();
  const found: Difference[] = [];
  const streams: EventReader[] = [];
  for (const exchange of exchangesOf(area)) {
    if (isEventStream(exchange)) streams.push(await EventReader.open(port, exchange));
    else {
      found.push(...(await differencesOf(port, exchange, comparison, isExpected)));
    }
  }
  for (const stream of streams) found.push(...(await stream.differences()));
  return found;
}

async function differencesOf(
  port: number,
  exchange: Exchange,
  comparison: Comparison,
  isExpected: (difference: Difference) => boolean,
): Promise<readonly Difference[]> {
  const { method, path } = exchange.request;
  const isRead = method === "GET" || method === "HEAD";
  const isWaiting = path.startsWith("/v2/deployments") || exchange.name.startsWith("wait");
  const startedAt = performance.now();
  let changed = startedAt;
  let last = "";
  for (;;) {
    const response = await replayRequest(port, exchange, comparison);
    const differences = comparison
      .differences(exchange, response)
      .map((what) => ({ exchange: exchange.name, what }))
      .filter((difference) => !isExpected(difference));
    if (differences.length === 0 || !isRead) return differences;
    const seen = JSON.stringify(differences);
    if (seen !== last) changed = performance.now();
    last = seen;
    const hasTimedOut = isWaiting
      ? performance.now() - startedAt > TIMEOUT_MS
      : performance.now() - changed > SETTLE_MS;
    if (hasTimedOut) return differences;
    await pause();
  }
}

async function replayRequest(
  port: number,
  { request: { method, path, headers, body }, response }: Exchange,
  comparison: Comparison,
): Promise<RecordedResponse> {
  const text =
    typeof body === "string" ? body : JSON.stringify(response.status < 400 ? withoutDelays(body) : body);
  const actual = await sendRequest(port, {
    method,
    path: comparison.withCurrentIds(path),
    headers,
    ...(body === null ? {} : { body: comparison.withCurrentIds(text) }),
  });
  const type = actual.headers["content-type"] ?? "";
  const isJson = type.includes("json") && actual.text !== "";
  const responseHeaders = Object.entries(actual.headers).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  return {
    status: actual.status,
    headers: Object.fromEntries(responseHeaders),
    body: isJson ? JSON.parse(actual.text) : actual.text,
  };
}

/**
 * The recorded agent started health checks immediately. Tepui's default delay of 15 seconds would dominate the test.
 */
function withoutDelays(body: unknown): unknown {
  const { healthChecks } = Object(body) as { readonly healthChecks?: unknown };
  if (!Array.isArray(healthChecks)) return body;
  return { ...Object(body), healthChecks: healthChecks.map((check) => ({ delaySeconds: 0, ...check })) };
}

/** Reads the event stream while the area's other requests are sent. */
class EventReader {
  readonly #expected: ReadonlyMap<string, readonly string[]>;
  readonly #close: () => void;
  #text = "";

  private constructor({ response }: Exchange, close: () => void) {
    this.#expected = eventShapes(String(response.body));
    this.#close = close;
  }

  static open(port: number, exchange: Exchange): Promise<EventReader> {
    const { path, headers } = exchange.request;
    return new Promise((resolve, reject) => {
      const sent = request({ host: "127.0.0.1", port, path, headers, agent: false });
      const reader = new EventReader(exchange, () => void sent.destroy());
      sent.on("error", reject);
      sent.once("response", (response) => {
        response.on("error", () => undefined);
        response.on("data", (part: Buffer) => {
          reader.#text += part.toString("utf8");
        });
        resolve(reader);
      });
      sent.end();
    });
  }

  async differences(): Promise<readonly Difference[]> {
    const until = performance.now() + SETTLE_MS;
    let found = this.#differencesNow();
    while (found.length > 0 && performance.now() < until) {
      await pause();
      found = this.#differencesNow();
    }
    this.#close();
    return found;
  }

  #differencesNow(): readonly Difference[] {
    const seen = eventShapes(this.#text);
    const types = [...new Set([...this.#expected.keys(), ...seen.keys()])];
    return types.flatMap((type) => {
      const [recorded, actual] = [this.#expected, seen].map((shapes) =>
        (shapes.get(type) ?? ["no such event"]).join(", "),
      );
      return recorded === actual ? [] : [{ exchange: type, what: `${recorded} expected, ${actual} seen` }];
    });
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
}
