// Measures the latency of each API call, from the start of its handler to the end of the response. Streaming calls are
// excluded, because they last until the client disconnects.
import type { ServerResponse } from "node:http";
import { Durations } from "../../kernel/durations.ts";
import { type Family, histogram } from "./families.ts";

interface Timed {
  /** The API that the call belongs to. */
  readonly api: string;
  readonly name: string;
  readonly durations: Durations;
}

export class CallTimes {
  readonly #timed = new Map<string, Timed>();
  #underWay = 0;

  /** Requests in flight, excluding streams. */
  get underWay(): number {
    return this.#underWay;
  }

  /** @param name a name from the API tables, which bounds the label's cardinality */
  watch(api: string, name: string, response: ServerResponse): void {
    if (name === "SUBSCRIBE") return;
    const { durations } = this.#of(api, name);
    const beganMs = performance.now();
    this.#underWay += 1;
    response.once("close", () => {
      this.#underWay -= 1;
      durations.add(performance.now() - beganMs);
    });
  }

  /** The number of completed calls. */
  count(api: string, name: string): number {
    const { buckets = [] } = this.#timed.get(`${api} ${name}`)?.durations.measured() ?? {};
    return buckets.reduce((sum, count) => sum + count, 0);
  }

  family(): Family {
    const timed = [...this.#timed.values()].map(
      ({ api, name, durations }) => [{ api, call: name }, durations.measured()] as const,
    );
    const help = "Time from the arrival of a call to the end of its response, excluding streams.";
    return histogram("tepui_call_duration_seconds", help, timed);
  }

  #of(api: string, name: string): Timed {
    const key = `${api} ${name}`;
    const known = this.#timed.get(key);
    if (known !== undefined) return known;
    const created = { api, name, durations: new Durations() };
    this.#timed.set(key, created);
    return created;
  }
}
