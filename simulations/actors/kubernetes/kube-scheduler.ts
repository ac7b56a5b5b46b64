// A model of kube-scheduler. It filters one pod at a time and binds concurrently. It tries an unschedulable pod again only
// if the pod changes or a Node appears, so that a missing retry of the framework's shows.
import type { Pod } from "../../../src/frameworks/kubernetes/client/types.ts";
import { allowsNode } from "../../../src/frameworks/kubernetes/core/selectors.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { pick } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { type ApiServer, isWanted, type WatchEvent } from "./api-server.ts";

/** The methods reject if the request fails or times out. */
export interface Extender {
  filter(pod: Pod, nodeNames: readonly string[]): Promise<readonly string[]>;
  bind(pod: Pod, nodeName: string): Promise<unknown>;
}

export interface KubeSchedulerOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly api: ApiServer;
  readonly extender: Extender;
}

interface QueuedPod {
  pod: Pod;
  isInFlight: boolean;
  /** False while the pod waits for a change. */
  isDue: boolean;
  attempts: number;
  backoffUntil: number;
}

const BACKOFF_US_MIN = 1_000_000;
const BACKOFF_US_MAX = 10_000_000;

export class KubeScheduler {
  readonly #options: KubeSchedulerOptions;
  readonly #life: Incarnation = { name: "kube-scheduler", alive: true };
  readonly #queue = new Map<string, QueuedPod>();
  readonly #nodes = new Set<string>();
  #isFiltering = false;

  constructor(options: KubeSchedulerOptions) {
    this.#options = options;
    options.api.watch(this.#life, (event) => {
      this.#onEvent(event);
      this.#scheduleNext();
    });
  }

  #onEvent(event: WatchEvent): void {
    if (event.kind === "pod") this.#onPod(event.pod);
    else if (event.kind === "pod-deleted") this.#queue.delete(event.pod.metadata.uid);
    else if (event.kind === "node-deleted") this.#nodes.delete(event.node.metadata.name);
    else if (event.kind === "node") {
      this.#nodes.add(event.node.metadata.name);
      for (const queued of this.#queue.values()) queued.isDue = true;
    }
  }

  #onPod(pod: Pod): void {
    const { uid, annotations } = pod.metadata;
    const queued = this.#queue.get(uid);
    if (pod.spec.nodeName !== undefined || !isWanted(pod)) this.#queue.delete(uid);
    else if (queued === undefined)
      this.#queue.set(uid, { pod, isInFlight: false, isDue: true, attempts: 0, backoffUntil: 0 });
    else {
      queued.isDue ||= annotations !== queued.pod.metadata.annotations;
      queued.pod = pod;
    }
  }

  #scheduleNext(): void {
    if (this.#isFiltering) return;
    const [next] = [...this.#queue.values()]
      .filter(
        ({ isDue, isInFlight, backoffUntil }) =>
          isDue && !isInFlight && backoffUntil <= this.#options.loop.now,
      )
      .sort(
        (a, b) => (b.pod.spec.priority ?? 0) - (a.pod.spec.priority ?? 0) || a.backoffUntil - b.backoffUntil,
      );
    if (next === undefined) return;
    Object.assign(next, { isInFlight: true, isDue: false });
    this.#schedule(next.pod).then(
      (isBound) => (isBound ? undefined : this.#requeue(next, "Unschedulable")),
      () => this.#requeue(next, "SchedulerError"),
    );
  }

  /** @returns false if no node fits */
  async #schedule(pod: Pod): Promise<boolean> {
    const { extender, random } = this.#options;
    const suitable = [...this.#nodes].filter((name) => allowsNode(pod, name, {}));
    this.#isFiltering = true;
    const filtered = suitable.length === 0 ? Promise.resolve([]) : extender.filter(pod, suitable);
    const fitting = await filtered.finally(() => {
      this.#isFiltering = false;
      this.#scheduleNext();
    });
    if (fitting.length > 0) await extender.bind(pod, pick(random, fitting));
    return fitting.length > 0;
  }

  #requeue(queued: QueuedPod, reason: "Unschedulable" | "SchedulerError"): void {
    const { api, loop } = this.#options;
    const backoff = Math.min(BACKOFF_US_MIN * 2 ** queued.attempts++, BACKOFF_US_MAX);
    queued.isInFlight = false;
    queued.isDue ||= reason === "SchedulerError";
    queued.backoffUntil = loop.now + backoff;
    loop.schedule(backoff, this.#life, () => this.#scheduleNext());
    // The real scheduler repeats a failed update only when it flushes its queue, after five minutes.
    api
      .request(this.#life, () => api.setNotScheduled(queued.pod.metadata.uid, reason))
      .catch(() => {
        queued.isDue = true;
      });
  }
}
