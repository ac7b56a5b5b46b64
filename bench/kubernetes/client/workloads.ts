// The requests that the benchmark times.
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import type { Node } from "../../../src/frameworks/kubernetes/client/types.ts";
import { Pods, type PodTimes } from "./pods.ts";

const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const POLL_MS = 100;
/** The kubelet looks for started containers once in this period. */
const KUBELET_RELIST_MS = 1_000;
const WARM_UP_MS = 500;
const SETTLE_MS = 1_000;
const BURST_CREATORS = 16;

export type Workload =
  /** Runs a pod on a node that has no such pod yet. The pod keeps the node from being removed. */
  | { readonly kind: "occupy-node" }
  | { readonly kind: "start"; readonly pods: number }
  | { readonly kind: "writes"; readonly writers: number; readonly seconds: number }
  | { readonly kind: "burst"; readonly pods: number }
  | { readonly kind: "end-burst" };

/** Milliseconds from the start of the request that creates a pod. */
export type PodStart = Readonly<Record<keyof PodTimes, number>>;

export interface Rate {
  readonly perSecond: number;
  /** Includes the operations that were not timed. */
  readonly operations: number;
}

export function runWorkload(client: KubernetesClient, workload: Workload): Promise<unknown> {
  switch (workload.kind) {
    case "occupy-node":
      return occupyNode(client);
    case "start":
      return startPods(client, workload.pods);
    case "writes":
      return write(client, workload.writers, workload.seconds);
    case "burst":
      return burst(client, workload.pods);
    case "end-burst":
      return endBurst(client);
  }
}

async function occupyNode(client: KubernetesClient): Promise<number> {
  while ((await client.get("/api/v1/namespaces/default/serviceaccounts/default")) === undefined)
    await sleep(POLL_MS);
  const labels = { app: "occupant" };
  const term = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: labels } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  const pods = await Pods.watch(client);
  return await (await pods.create({ affinity }, labels)).running;
}

/** One pod at a time. The pauses cover the kubelet's period evenly, which would otherwise hide a small delay. */
async function startPods(client: KubernetesClient, count: number): Promise<readonly PodStart[]> {
  const pods = await Pods.watch(client);
  const starts: PodStart[] = [];
  for (let i = 0; i < count; i++) {
    await sleep(WARM_UP_MS + (i / count) * KUBELET_RELIST_MS);
    const start = performance.now();
    const { bound, running } = await pods.create();
    starts.push({ bound: (await bound) - start, running: (await running) - start });
  }
  await pods.deleteAll();
  while ((await pods.count()) > 0) await sleep(POLL_MS);
  return starts;
}

/** Each writer replaces its own ConfigMap, with 1 KB of new, random text. */
async function write(client: KubernetesClient, writers: number, seconds: number): Promise<Rate> {
  const names = Array.from({ length: writers }, () => `writer-${randomBytes(8).toString("hex")}`);
  await Promise.all(names.map((name) => client.create(CONFIG_MAPS, { metadata: { name } })));
  const from = performance.now() + WARM_UP_MS;
  const until = from + seconds * 1_000;
  let [timed, operations] = [0, 0];
  await inParallel(writers, async (index) => {
    const name = names[index];
    while (performance.now() < until) {
      const body = { metadata: { name }, data: { text: randomBytes(768).toString("base64") } };
      await client.request("PUT", `${CONFIG_MAPS}/${name}`, { body });
      operations++;
      const now = performance.now();
      if (now >= from && now < until) timed++;
    }
  });
  return { perSecond: timed / seconds, operations };
}

/** From the first creation to the last binding. The kubelets are paused, so this renews their Leases. */
async function burst(client: KubernetesClient, count: number): Promise<Rate> {
  for (const { metadata } of (await client.list<Node>("/api/v1/nodes")).items)
    await client.patch(`/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${metadata.name}`, {
      spec: { renewTime: new Date().toISOString().replace("Z", "000Z") },
    });
  const pods = await Pods.watch(client);
  // Opens the connections.
  await inParallel(BURST_CREATORS, () => client.get("/version"));
  await sleep(WARM_UP_MS);
  const start = performance.now();
  const bindings: Promise<number>[] = [];
  let remaining = count;
  await inParallel(BURST_CREATORS, async () => {
    while (remaining-- > 0) bindings.push((await pods.create({}, { app: "burst" })).bound);
  });
  const end = (await Promise.all(bindings)).reduce((a, b) => Math.max(a, b));
  return { perSecond: count / ((end - start) / 1_000), operations: count };
}

/** The pause lets the controllers and Tepui's tasks catch up. */
async function endBurst(client: KubernetesClient): Promise<null> {
  await client.delete("/api/v1/namespaces/default/pods?labelSelector=app%3Dburst", { gracePeriodSeconds: 0 });
  return await sleep(SETTLE_MS, null);
}

async function inParallel(count: number, run: (index: number) => Promise<unknown>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => run(index)));
}
