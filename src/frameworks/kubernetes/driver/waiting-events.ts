// Gives each waiting pod an event with the reason that `tepui why` reports for it.
import type { Clock } from "../../../kernel/ports.ts";
import type { KubernetesClient } from "../client/client.ts";
import type { Pod } from "../client/types.ts";
import { warnPod } from "./actions.ts";
import { EXPLAIN_AGAIN_MS, EXPLAINED_PER_INTERVAL_MAX } from "./limits.ts";

/** Resolves with undefined if the masters know no waiting task of that name. */
export type Explain = (demandName: string) => Promise<string | undefined>;

export class WaitingEvents {
  readonly #client: KubernetesClient;
  readonly #clock: Clock;
  readonly #explain: Explain;
  /** By the pod's UID. */
  #explained = new Map<string, { readonly at: number; readonly message: string | undefined }>();

  constructor(client: KubernetesClient, clock: Clock, explain: Explain) {
    this.#client = client;
    this.#clock = clock;
    this.#explain = explain;
  }

  /** Explains a few of the pods, starting with those that have gone longest without an explanation. */
  async update(waiting: readonly { readonly pod: Pod; readonly name: string }[]): Promise<void> {
    const uids = new Set(waiting.map(({ pod }) => pod.metadata.uid));
    this.#explained = new Map([...this.#explained].filter(([uid]) => uids.has(uid)));
    const now = this.#clock.monotonicMs();
    const explainedAt = (pod: Pod) => this.#explained.get(pod.metadata.uid)?.at ?? now - 2 * EXPLAIN_AGAIN_MS;
    const due = waiting
      .filter(({ pod }) => now >= explainedAt(pod) + EXPLAIN_AGAIN_MS)
      .sort((a, b) => explainedAt(a.pod) - explainedAt(b.pod));
    for (const { pod, name } of due.slice(0, EXPLAINED_PER_INTERVAL_MAX)) {
      const previous = this.#explained.get(pod.metadata.uid);
      const message = await this.#explain(name);
      if (message !== undefined && message !== previous?.message)
        await warnPod(this.#client, pod, { reason: "WaitingForResources", message }, this.#clock.wallMs());
      // The demand of a pod that has just been refused may not have reached the masters yet.
      const isTooEarly = message === undefined && previous === undefined;
      this.#explained.set(pod.metadata.uid, { at: isTooEarly ? now - EXPLAIN_AGAIN_MS : now, message });
    }
  }
}
