// Emulates the writes of kubelets: each renews its lease, and reports a pod as running and then as ready.
import { setTimeout as sleep } from "node:timers/promises";
import type { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import { Informer } from "../../../src/frameworks/kubernetes/client/informer.ts";
import { AGENT_RESOURCES, ZONES } from "../workload.ts";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
const BOUND_PODS = "/api/v1/pods?fieldSelector=spec.nodeName%21%3D";
const CAPACITY = { cpu: `${AGENT_RESOURCES.cpus}`, memory: `${AGENT_RESOURCES.mem}Mi`, pods: "110" };
/** The kubelet's default. */
const LEASE_RENEWAL_MS = 10_000;
const READY_AFTER_MS = 1_000;
/** More reports would delay the renewals, which share their connections. */
const REPORTS_AT_ONCE = 32;

export async function startNode(client: KubernetesClient, number: number): Promise<void> {
  const name = `node-${number}`;
  const labels = { "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": `zone-${number % ZONES}` };
  const status = {
    capacity: CAPACITY,
    allocatable: CAPACITY,
    conditions: [{ type: "Ready", status: "True" }],
  };
  await client.create("/api/v1/nodes", { metadata: { name, labels }, status });
  const spec = () => ({ holderIdentity: name, renewTime: new Date().toISOString().replace("Z", "000Z") });
  await client.create(LEASES, { metadata: { name }, spec: spec() });
  // A saturated API server may time out. A kubelet then tries again.
  const renew = () => client.patch(`${LEASES}/${name}`, { spec: spec() }).catch(console.error);
  setInterval(renew, LEASE_RENEWAL_MS);
}

/** One watch serves all nodes. */
export function runPods(client: KubernetesClient): void {
  const started = new Set<string>();
  const lanes: Promise<unknown>[] = [];
  const report = (path: string, number: number, isReady: boolean) => {
    const patch = () => client.patch(path, { status: statusOf(number, isReady) });
    const send = () => patch().catch(patch).catch(patch);
    const lane = number % REPORTS_AT_ONCE;
    lanes[lane] = lanes[lane]?.then(send) ?? send();
    return lanes[lane];
  };
  const run = async (path: string) => {
    const number = started.add(path).size;
    await report(path, number, false);
    await sleep(READY_AFTER_MS);
    await report(path, number, true);
  };
  new Informer(client, BOUND_PODS, {
    changed({ metadata: { namespace, name } }) {
      const path = `/api/v1/namespaces/${namespace}/pods/${name}/status`;
      if (!started.has(path)) void run(path);
    },
    deleted: () => undefined,
  });
}

function statusOf(number: number, isReady: boolean): object {
  const ip = `10.${128 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`;
  const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
  return { phase: "Running", podIP: ip, podIPs: [{ ip }], conditions };
}
