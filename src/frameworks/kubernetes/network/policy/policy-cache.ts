// A node's copy of the objects that NetworkPolicies refer to.
import type { KubernetesClient } from "../../client/client.ts";
import { Informer } from "../../client/informer.ts";
import { Reconciler } from "../../client/reconciler.ts";
import type { KubernetesObject } from "../../client/types.ts";
import type { NetworkedPod, NetworkPolicy } from "./objects.ts";

const API = "/apis/networking.k8s.io/v1";

export interface PolicyCacheOptions {
  readonly client: KubernetesClient;
  readonly nodeName: string;
  changed(): void;
  /** The cache retries by itself. */
  failed(error: unknown): void;
}

export class PolicyCache {
  readonly policies: Informer<NetworkPolicy>;
  readonly pods: Informer<NetworkedPod>;
  readonly namespaces: Informer<KubernetesObject>;
  /** The node's pods for which the cache has every policy that existed when they arrived, by UID. */
  readonly admitted = new Map<string, NetworkedPod>();
  /** Why a collection has not been listed yet. */
  readonly listErrors = new Map<string, unknown>();
  readonly #options: PolicyCacheOptions;
  /** By namespace. */
  readonly #admissions: Reconciler;

  constructor(options: PolicyCacheOptions) {
    this.#options = options;
    this.#admissions = new Reconciler(
      (namespace) => this.#admit(namespace),
      (_namespace, error) => options.failed(error),
    );
    this.policies = this.#follow(`${API}/networkpolicies`);
    this.namespaces = this.#follow("/api/v1/namespaces");
    this.pods = this.#follow("/api/v1/pods", (pod) => {
      if (this.admitted.has(pod.metadata.uid)) this.admitted.set(pod.metadata.uid, pod);
      else if (this.#isWaiting(pod)) this.#admissions.add(pod.metadata.namespace ?? "");
    });
  }

  /** A deleted pod keeps its network while its containers stop. @param running the UIDs of the pods that have a sandbox */
  forgetDeleted(running: ReadonlySet<string>): void {
    for (const uid of this.admitted.keys())
      if (!running.has(uid) && !this.pods.items.has(uid)) this.admitted.delete(uid);
  }

  stop(): void {
    for (const part of [this.policies, this.pods, this.namespaces, this.#admissions]) part.stop();
  }

  #follow<Item extends KubernetesObject>(collection: string, onItem?: (item: Item) => void): Informer<Item> {
    const { client, changed, failed } = this.#options;
    let isListed = false;
    return new Informer<Item>(client, collection, {
      changed(item) {
        onItem?.(item);
        changed();
      },
      deleted: changed,
      synced: () => {
        isListed = true;
        this.listErrors.delete(collection);
        changed();
      },
      failed: (error) => {
        if (!isListed) this.listErrors.set(collection, error);
        failed(error);
      },
    });
  }

  #isWaiting({ metadata, spec }: NetworkedPod): boolean {
    return spec.nodeName === this.#options.nodeName && !this.admitted.has(metadata.uid);
  }

  /** Watches are not ordered among each other, so a pod can arrive before a policy that is older than it. */
  async #admit(namespace: string): Promise<void> {
    const isInNamespace = ({ metadata }: KubernetesObject) => metadata.namespace === namespace;
    const waiting = [...this.pods.items.values()].filter((pod) => isInNamespace(pod) && this.#isWaiting(pod));
    if (waiting.length === 0) return;
    const { items } = await this.#options.client.list(`${API}/namespaces/${namespace}/networkpolicies`);
    if (versionsOf(items) !== versionsOf([...this.policies.items.values()].filter(isInNamespace)))
      throw new Error(`the watch of the NetworkPolicies in the namespace ${namespace} is behind`);
    for (const pod of waiting)
      this.admitted.set(pod.metadata.uid, this.pods.items.get(pod.metadata.uid) ?? pod);
    this.#options.changed();
  }
}

function versionsOf(objects: readonly KubernetesObject[]): string {
  return objects
    .map(({ metadata }) => `${metadata.uid}@${metadata.resourceVersion}`)
    .sort()
    .join();
}
