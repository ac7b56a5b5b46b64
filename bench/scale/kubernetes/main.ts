// Deploys the services, and prints the control plane's costs as JSON. Only ../main.ts runs this file, inside namespaces.
import { setTimeout as sleep } from "node:timers/promises";
import { Informer } from "../../../src/frameworks/kubernetes/client/informer.ts";
import type { KubernetesObject } from "../../../src/frameworks/kubernetes/client/types.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { cpuMicros, megabytesOf } from "../../pipeline/cluster.ts";
import { startControlPlane } from "../../services/kubernetes/control-plane.ts";
import { secondsOf, until } from "../../services/workload.ts";
import type { Totals, Usage } from "../totals.ts";
import { instancesOf, NAMESPACES, type Service, servicesOf } from "../workload.ts";
import { runPods, startNode } from "./kubelets.ts";

const SETTLE_MS = 5_000;
/** Two renewals of every lease. */
const IDLE_MS = 20_000;
const POLL_MS = 250;
/** More would delay the renewals of the leases, which share their connections. */
const CREATES_AT_ONCE = 8;
/** The pods of the first services saturate the API server. */
const CREATE_TIMEOUT_MS = 300_000;

type Deployment = KubernetesObject & { readonly status?: { readonly readyReplicas?: number } };

assert(process.pid === 1, "this program needs its own PID namespace; use npm run bench -- scale");
const { client, pids } = await startControlPlane(["node-lifecycle-controller", "endpointslice-controller"]);
const deployments = new Informer<Deployment>(client, "/apis/apps/v1/deployments", {
  changed: () => undefined,
  deleted: () => undefined,
});

async function create({ id, instances }: Service): Promise<void> {
  const [, namespace, name] = id.split("/");
  const labels = { app: name };
  const container = {
    name: "nginx",
    image: "nginx",
    resources: { requests: { cpu: "250m", memory: "256Mi" } },
    readinessProbe: { httpGet: { port: 80 } },
  };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  const post = (path: string, body: object) =>
    client.request("POST", path, { body, timeoutMs: CREATE_TIMEOUT_MS });
  await post(`/api/v1/namespaces/${namespace}/services`, {
    metadata: { name },
    spec: { selector: labels, ports: [{ port: 80 }] },
  });
  await post(`/apis/apps/v1/namespaces/${namespace}/deployments`, {
    metadata: { name },
    spec: { replicas: instances, selector: { matchLabels: labels }, template },
  });
}

function readyPods(): number {
  return [...deployments.items.values()].reduce((sum, { status }) => sum + (status?.readyReplicas ?? 0), 0);
}

async function deploy(services: readonly Service[]): Promise<void> {
  const total = readyPods() + instancesOf(services);
  const queue = services.values();
  const createNext = async () => {
    for (const service of queue) await create(service);
  };
  await Promise.all(Array.from({ length: CREATES_AT_ONCE }, createNext));
  // The timeout applies to each step, because a large deployment takes longer.
  for (let ready = readyPods(); ready < total; ready = readyPods())
    await until(`more than ${ready} ready pods`, () => readyPods() > ready, POLL_MS);
}

async function sumOf(measure: typeof cpuMicros): Promise<number> {
  return (await Promise.all(pids.map((pid) => measure({ pid: () => pid })))).reduce((a, b) => a + b);
}

async function usageOf(work: () => Promise<unknown>): Promise<Usage> {
  const before = await sumOf(cpuMicros);
  const seconds = await secondsOf(work);
  return { seconds, cpuSeconds: ((await sumOf(cpuMicros)) - before) / 1e6 };
}

async function measure(nodes: number): Promise<Totals> {
  for (const name of NAMESPACES) await client.create("/api/v1/namespaces", { metadata: { name } });
  for (let number = 0; number < nodes; number++) await startNode(client, number);
  runPods(client);
  // Excludes the first lists of the scheduler and the controllers.
  await deploy([{ id: "/default/warm-up", instances: 1 }]);
  await sleep(SETTLE_MS);
  const emptyMb = await sumOf(megabytesOf);
  const services = servicesOf(nodes);
  const deployment = await usageOf(() => deploy(services));
  await sleep(SETTLE_MS);
  const idle = await usageOf(() => sleep(IDLE_MS));
  const name = `Kubernetes, ${nodes.toLocaleString("en")} nodes`;
  const deployedMb = await sumOf(megabytesOf);
  return { name, instances: instancesOf(services), deployment, idle, emptyMb, deployedMb };
}

process.stdout.write(JSON.stringify(await measure(Number(process.argv[2]))), () => process.exit(0));
