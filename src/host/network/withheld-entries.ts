// Merges the batches that only make new containers reachable, because a batch can cost a write to every agent. Any other
// change may have to stop traffic, so it is sent at once, together with all earlier ones.
import type { Member } from "../../contract/cluster-network.ts";
import type { Entry } from "../../contract/network-table/frames.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";

/** The keys whose addition takes nothing away. See rows.ts. A new fence stops traffic, and a new peer may replace a route. */
const ADDABLE = /^(member|backend|vip) /;

export class WithheldEntries {
  readonly #entries = new Map<string, unknown>();
  #isUrgent = false;

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /**
   * @param published the table that the agents have
   * @returns whether the entry is a change
   */
  add([key, value]: Entry, published: ReadonlyMap<string, unknown>): boolean {
    const sent = published.get(key) ?? null;
    if (isDeepEqual(sent, value)) return this.#entries.delete(key);
    const isChange = !this.#entries.has(key) || !isDeepEqual(this.#entries.get(key), value);
    this.#entries.set(key, value);
    this.#isUrgent ||= sent === null ? !ADDABLE.test(key) : !becomesReady(key, sent, value);
    return isChange;
  }

  take(): Entry[] {
    const entries = [...this.#entries];
    this.#entries.clear();
    this.#isUrgent = false;
    return entries;
  }
}

function becomesReady(key: string, sent: unknown, value: unknown): boolean {
  return key.startsWith("member ") && isDeepEqual({ ...(sent as Member), isReady: true }, value);
}
