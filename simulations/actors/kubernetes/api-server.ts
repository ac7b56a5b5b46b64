// A model of the Kubernetes API: pods and Nodes, requests that can be lost, and watches that can lag.

import type { Condition, DaemonSet, Node, Pod } from "../../../src/frameworks/kubernetes/client/types.ts";
import { hasEnded } from "../../../src/frameworks/kubernetes/core/lookups.ts";
import type { KubernetesInput } from "../../../src/frameworks/kubernetes/core/model.ts";
import { AGENT_LABELS_ANNOTATION } from "../../../src/frameworks/kubernetes/core/node-objects.ts";
import type { Labels } from "../../../src/frameworks/kubernetes/core/selectors.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";

export type WatchEvent = Extract<KubernetesInput, { kind: `pod${string}` | `node${string}` | "listed" }>;

export interface ApiServerOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  isAvailable(): boolean;
  /** Called when Tepui, rather than a user or a controller, deletes a pod that has not ended. */
  onDisrupted(pod: Pod, cause: string): void;
}

interface Watch {
  readonly life: Incarnation;
  readonly collection: "pods" | "nodes";
  readonly handle: (event: WatchEvent) => void;
  /** The delivery time of the latest event. */
  at: number;
}

const LATENCY_US_MAX = 20_000;
const STALL_US_MAX = 3_000_000;
const WATCH_RETRY_US = 500_000;

export class ApiServer {
  /** By UID. */
  readonly pods = new Map<string, Pod>();
  /** By name. */
  readonly nodes = new Map<string, Node>();
  /** They exist from the start, and never change. */
  readonly daemonSets: DaemonSet[] = [];
  /** The probability that a request is lost, that a response is lost, and that a watch stalls. */
  faultProbability = 0;
  readonly #options: ApiServerOptions;
  readonly #watches = new Set<Watch>();
  #uids = 0;

  constructor(options: ApiServerOptions) {
    this.#options = options;
  }

  get isAvailable(): boolean {
    return this.#options.isAvailable();
  }

  /** Runs `operation` on the server, also if the client exits meanwhile. */
  request<Result>(life: Incarnation, operation: () => Result): Promise<Result> {
    const { loop, random } = this.#options;
    const latency = (): number => between(random, 1_000, LATENCY_US_MAX);
    return new Promise((resolve, reject) => {
      if (!life.alive) return;
      loop.schedule(latency(), { name: "api", alive: true }, () => {
        const response = this.isAvailable && !this.isFaulty() ? { result: operation() } : undefined;
        loop.schedule(latency(), life, () => {
          if (response === undefined || this.isFaulty()) reject(new Error("no response"));
          else resolve(response.result);
        });
      });
    });
  }

  /** For a client that repeats the request while it is needed. */
  send(life: Incarnation, operation: () => void): void {
    this.request(life, operation).catch(() => undefined);
  }

  isFaulty(): boolean {
    return chance(this.#options.random, this.faultProbability);
  }

  /** Lists and watches both collections. There is no order between their events. */
  watch(life: Incarnation, handle: Watch["handle"]): void {
    if (!this.isAvailable) {
      this.#options.loop.schedule(WATCH_RETRY_US, life, () => this.watch(life, handle));
      return;
    }
    const pods: Watch = { life, handle, collection: "pods", at: 0 };
    const nodes: Watch = { ...pods, collection: "nodes" };
    for (const pod of this.pods.values()) this.#deliver(pods, { kind: "pod", pod });
    for (const node of this.nodes.values()) this.#deliver(nodes, { kind: "node", node });
    for (const watch of [pods, nodes]) {
      this.#deliver(watch, { kind: "listed", collection: watch.collection });
      this.#watches.add(watch);
    }
  }

  createPod(owner: { readonly kind: string; readonly name: string }, spec: Pod["spec"]): void {
    const uid = `u${++this.#uids}`;
    const metadata = { uid, name: `${owner.name}-${uid}`, namespace: "default", resourceVersion: "" };
    this.#put({ metadata: { ...metadata, ownerReferences: [owner] }, spec, status: { phase: "Pending" } });
  }

  /** @returns false after a conflict */
  bind(uid: string, nodeName: string): boolean {
    const pod = this.pods.get(uid);
    if (pod === undefined || pod.spec.nodeName !== undefined) return false;
    this.#put({ ...pod, spec: { ...pod.spec, nodeName }, status: { phase: "Pending" } });
    return true;
  }

  annotate(uid: string, annotations: Readonly<Record<string, string>>): void {
    const pod = this.pods.get(uid);
    if (pod !== undefined) this.#put({ ...pod, metadata: { ...pod.metadata, annotations } });
  }

  setNotScheduled(uid: string, reason: string): void {
    const pod = this.pods.get(uid);
    if (pod === undefined || pod.spec.nodeName !== undefined) return;
    const conditions: Condition[] = [{ type: "PodScheduled", status: "False", reason }];
    if (pod.status?.conditions?.[0]?.reason !== reason)
      this.#put({ ...pod, status: { phase: "Pending", conditions } });
  }

  setPhase(uid: string, phase: "Running" | "Succeeded"): void {
    const pod = this.pods.get(uid);
    const conditions = [{ type: "Ready", status: phase === "Running" ? "True" : "False" }];
    if (pod !== undefined && !hasEnded(pod)) this.#put({ ...pod, status: { phase, conditions } });
  }

  /** With a grace period, the kubelet completes the deletion of a bound pod. */
  deletePod(uid: string, graceSeconds: number): void {
    const pod = this.pods.get(uid);
    if (pod === undefined) return;
    if (graceSeconds > 0 && pod.spec.nodeName !== undefined && !hasEnded(pod)) {
      const deletion = { deletionTimestamp: "now", deletionGracePeriodSeconds: graceSeconds };
      if (pod.metadata.deletionTimestamp === undefined)
        this.#put({ ...pod, metadata: { ...pod.metadata, ...deletion } });
      return;
    }
    this.pods.delete(uid);
    this.#publish("pods", { kind: "pod-deleted", pod }, uid);
  }

  /** A deletion by Tepui. */
  disrupt(uid: string, graceSeconds: number, cause: string): void {
    const pod = this.pods.get(uid);
    if (pod !== undefined && isWanted(pod)) this.#options.onDisrupted(pod, cause);
    this.deletePod(uid, graceSeconds);
  }

  registerNode(name: string, labels: Labels): void {
    const annotations = { [AGENT_LABELS_ANNOTATION]: JSON.stringify(labels) };
    const metadata = { name, labels, annotations, uid: `n${++this.#uids}`, resourceVersion: "" };
    const node = { metadata, status: { conditions: [{ type: "Ready", status: "True" }] } };
    this.nodes.set(name, node);
    this.#publish("nodes", { kind: "node", node }, name);
  }

  /** @param uid a precondition */
  deleteNode(name: string, uid?: string): void {
    const node = this.nodes.get(name);
    if (node === undefined || (uid ?? node.metadata.uid) !== node.metadata.uid) return;
    this.nodes.delete(name);
    this.#publish("nodes", { kind: "node-deleted", node }, name);
  }

  #put(pod: Pod): void {
    const { metadata, spec, status } = pod;
    this.pods.set(metadata.uid, pod);
    const facts = [metadata.name, spec.nodeName, status?.conditions?.[0]?.reason ?? status?.phase];
    this.#publish(
      "pods",
      { kind: "pod", pod },
      [...facts, metadata.deletionTimestamp && "deleting"].join(" "),
    );
  }

  #publish(collection: Watch["collection"], event: WatchEvent, text: string): void {
    this.#options.trace.line("api", `${event.kind} ${text}`);
    for (const watch of this.#watches) {
      if (!watch.life.alive) this.#watches.delete(watch);
      else if (watch.collection === collection) this.#deliver(watch, event);
    }
  }

  #deliver(watch: Watch, event: WatchEvent): void {
    const { loop, random } = this.#options;
    const delay = between(random, 1_000, this.isFaulty() ? STALL_US_MAX : LATENCY_US_MAX);
    watch.at = Math.max(watch.at, loop.now + delay);
    loop.schedule(watch.at - loop.now, watch.life, () => watch.handle(event));
  }
}

/** Whether the pod has neither ended nor been deleted. */
export function isWanted(pod: Pod): boolean {
  return !hasEnded(pod) && pod.metadata.deletionTimestamp === undefined;
}
