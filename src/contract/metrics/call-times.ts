// Measures the latency of each API call, from the start of its handler to the end of the response. Streaming calls are
// excluded, because they last until the client disconnects.
import { DurationHistogram } from "../../kernel/histogram.ts";
import { histogram, type MetricFamily } from "./metric.ts";

export class CallTimes {
  /** By API, then by call. A joined key would be built and hashed for each call. */
  readonly #histograms = new Map<string, Map<string, DurationHistogram>>();
  #inFlight = 0;

  /** Requests in flight, excluding streams. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** @param name a name from the API tables, which bounds the label's cardinality */
  watch(api: string, name: string, response: { on(event: "close", listener: () => void): unknown }): void {
    if (name === "SUBSCRIBE") return;
    const durations = this.#histogramFor(api, name);
    const startMs = performance.now();
    this.#inFlight += 1;
    response.on("close", () => {
      this.#inFlight -= 1;
      durations.add(performance.now() - startMs);
    });
  }

  /** The number of completed calls. */
  count(api: string, name: string): number {
    const { buckets = [] } = this.#histograms.get(api)?.get(name)?.snapshot() ?? {};
    return buckets.reduce((sum, count) => sum + count, 0);
  }

  metric(): MetricFamily {
    const timed = [...this.#histograms].flatMap(([api, byCall]) =>
      [...byCall].map(([call, durations]) => [{ api, call }, durations.snapshot()] as const),
    );
    const help = "Time from the arrival of a call to the end of its response, excluding streams.";
    return histogram("tepui_call_duration_seconds", help, timed);
  }

  #histogramFor(api: string, name: string): DurationHistogram {
    const byCall = this.#histograms.getOrInsertComputed(api, () => new Map());
    return byCall.getOrInsertComputed(name, () => new DurationHistogram());
  }
}
