// Creates pods, and records when a watch first shows each one bound and running.
import { randomUUID } from "node:crypto";
import type { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import { Informer } from "../../../src/frameworks/kubernetes/client/informer.ts";
import type { Pod } from "../../../src/frameworks/kubernetes/client/types.ts";
import { type Deferred, deferred } from "../../../src/kernel/deferred.ts";

const PODS = "/api/v1/namespaces/default/pods";
const CONTAINER = {
  name: "pause",
  image: "pause",
  imagePullPolicy: "IfNotPresent",
  resources: { requests: { cpu: "10m", memory: "16Mi" } },
};

/** Times of `performance.now()`. */
export interface PodTimes {
  readonly bound: Promise<number>;
  readonly running: Promise<number>;
}

export class Pods {
  readonly #client: KubernetesClient;
  readonly #run = randomUUID();
  readonly #collection = `${PODS}?labelSelector=run%3D${this.#run}`;
  readonly #times = new Map<string, Record<keyof PodTimes, Deferred<number>>>();

  private constructor(client: KubernetesClient) {
    this.#client = client;
  }

  static async watch(client: KubernetesClient): Promise<Pods> {
    const pods = new Pods(client);
    await new Promise<void>((synced) => {
      const changed = (pod: Pod) => pods.#changed(pod);
      new Informer<Pod>(client, pods.#collection, { changed, deleted: () => undefined, synced });
    });
    return pods;
  }

  /** Resolves when the API server has responded. */
  async create(spec: object = {}, labels: object = {}): Promise<PodTimes> {
    const name = `${this.#run}-${this.#times.size}`;
    const times = { bound: deferred<number>(), running: deferred<number>() };
    this.#times.set(name, times);
    await this.#client.create(PODS, {
      metadata: { name, labels: { run: this.#run, ...labels } },
      spec: { containers: [CONTAINER], ...spec },
    });
    return { bound: times.bound.promise, running: times.running.promise };
  }

  deleteAll(): Promise<void> {
    return this.#client.delete(this.#collection, { gracePeriodSeconds: 1 });
  }

  async count(): Promise<number> {
    return (await this.#client.list(this.#collection)).items.length;
  }

  #changed({ metadata, spec, status }: Pod): void {
    const times = this.#times.get(metadata.name);
    if (spec.nodeName !== undefined) times?.bound.resolve(performance.now());
    if (status?.phase === "Running") times?.running.resolve(performance.now());
  }
}
