// Measures how fast Kubernetes creates the pods of Deployments and binds them to Node objects without kubelets, and
// prints the result as JSON. Only peer.ts runs this file, inside namespaces.
import type { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import { Informer } from "../../../src/frameworks/kubernetes/client/informer.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { cpuMicros } from "../../pipeline/cluster.ts";
import {
  INSTANCE_CPUS,
  INSTANCE_MEMORY_MB,
  INSTANCES_PER_AGENT,
  INSTANCES_PER_SERVICE,
  namesOf,
  type Rollout,
  secondsOf,
  until,
} from "../workload.ts";
import { startControlPlane } from "./control-plane.ts";

const BOUND_PODS = "/api/v1/namespaces/default/pods?fieldSelector=spec.nodeName%21%3D";
const CAPACITY = { cpu: "12", memory: "16Gi", pods: "110" };
const CREATORS = 8;

async function createNode(client: KubernetesClient, name: string): Promise<void> {
  const status = {
    capacity: CAPACITY,
    allocatable: CAPACITY,
    conditions: [{ type: "Ready", status: "True" }],
  };
  await client.create("/api/v1/nodes", {
    metadata: { name, labels: { "kubernetes.io/hostname": name } },
    status,
  });
  // Admission taints a new Node as not ready, and the controller that removes the taint does not run.
  await client.patch(`/api/v1/nodes/${name}`, { spec: { taints: null } });
}

function createDeployment(client: KubernetesClient, name: string): Promise<unknown> {
  const labels = { app: name };
  const requests = { cpu: String(INSTANCE_CPUS), memory: `${INSTANCE_MEMORY_MB}Mi` };
  const containers = [{ name: "serve", image: "serve", resources: { requests } }];
  return client.create("/apis/apps/v1/namespaces/default/deployments", {
    metadata: { name },
    spec: {
      replicas: INSTANCES_PER_SERVICE,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  });
}

async function createAll(
  names: readonly string[],
  create: (name: string) => Promise<unknown>,
): Promise<void> {
  const remaining = names.values();
  const work = async (): Promise<void> => {
    for (const name of remaining) await create(name);
  };
  await Promise.all(Array.from({ length: CREATORS }, work));
}

async function measure(pods: number): Promise<Rollout> {
  const { client, pids } = await startControlPlane();
  const cpuSeconds = async (): Promise<number> => {
    const times = await Promise.all(pids.map((pid) => cpuMicros({ pid: () => pid })));
    return times.reduce((sum, each) => sum + each, 0) / 1e6;
  };
  await createAll(namesOf("node", pods / INSTANCES_PER_AGENT), (name) => createNode(client, name));
  const bound = new Informer(client, BOUND_PODS, { changed: () => undefined, deleted: () => undefined });
  const deploy = async (names: readonly string[]): Promise<void> => {
    const total = bound.items.size + names.length * INSTANCES_PER_SERVICE;
    await createAll(names, (name) => createDeployment(client, name));
    await until("all pods to be bound", () => bound.items.size >= total);
  };
  // Excludes the first lists of the scheduler and the controllers.
  await deploy(["warm-up"]);
  const before = await cpuSeconds();
  const seconds = await secondsOf(() => deploy(namesOf("app", pods / INSTANCES_PER_SERVICE)));
  return { seconds, cpuSeconds: (await cpuSeconds()) - before };
}

assert(process.pid === 1, "this program needs its own PID namespace; use npm run bench -- services");
process.stdout.write(JSON.stringify(await measure(Number(process.argv[2]))), () => process.exit(0));
