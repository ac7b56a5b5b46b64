// The guide's differences from other clusters, and what a pod learns of its removal. The tests run in order, on one cluster
// whose only node is on the agent without the control plane.
// Guards: nothing beyond test/kubernetes/network-policy.test.ts.
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { Pod } from "../../src/frameworks/kubernetes/client/types.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Machine } from "../machines/machine.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 1_000 };
const AGENT_MB = 2048;
const DONGLE = { "example.com/dongle": "1" };
const DIAGNOSE =
  "tepui kubernetes show dev; kubectl get nodes,pods,jobs,services -o wide; kubectl get events | tail -30";

let site: KubernetesSite;
let host: Machine;

const run = (script: string) => site.run(script);
const attempt = (script: string) => run(`${script} 2>&1 || true`);
const asAdmin = (script: string) => site.workstation.run(script, { env: site.admin });
const field = (object: string, path: string) => run(`kubectl get ${object} -o jsonpath='{${path}}'`);
const create = (...items: readonly object[]) =>
  run(`echo '${JSON.stringify({ apiVersion: "v1", kind: "List", items })}' | kubectl create -f -`);

/** A finalizer keeps the pod after its deletion. */
function template(app: string, spec: object = {}, resources: object = {}) {
  return {
    metadata: { labels: { app }, finalizers: ["example.com/keep"] },
    spec: {
      containers: [{ name: app, image: "busybox", command: ["sleep", "1d"], resources }],
      nodeSelector: { "kubernetes.io/hostname": host.hostname },
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      ...spec,
    },
  };
}

function pod(name: string, fields?: object, resources?: object): object {
  const { metadata, spec } = template(name, fields, resources);
  return { apiVersion: "v1", kind: "Pod", metadata: { name, ...metadata }, spec };
}

async function conditionOf(name: string, type: string) {
  const { status }: Pod = JSON.parse(await run(`kubectl get pod ${name} -o json`));
  return status?.conditions?.find((condition) => condition.type === type);
}

beforeAll(async () => {
  const offered = { resources: `cpus:4;mem:${AGENT_MB}`, ports: "[8082-8082,31000-32000]" };
  site = await startKubernetesSite({ masters: 1, agents: 2, ...offered });
  await run(CREATE);
  const apiServer = await field("endpointslices", ".items[0].endpoints[0].addresses[0]");
  host = assertDefined(
    site.servers.find(({ address }) => address !== apiServer),
    "the other agent",
  );
  await create(pod("plain"));
  await run(`kubectl wait --for=condition=Ready pod/plain ${WAIT}`);
});

beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => void process.stderr.write(await attempt(`(${DIAGNOSE})`))),
);

afterAll(() => site?.destroy());

test("kube-dns has no pods, Endpoints or ConfigMap, and the API server has a slice of its own", async () => {
  await expect
    .poll(() => attempt("kubectl get -n kube-system service -o name"), POLL)
    .toBe("service/kube-dns\n");
  expect(await run("kubectl get -n kube-system pods,endpoints,configmaps -o name")).not.toMatch(/^pod|dns/m);
  const slices = "endpointslices -l kubernetes.io/service-name=kubernetes";
  const port = await field(slices, ".items[*].ports[*].port");
  expect(await field(slices, ".items[*].metadata.name")).toMatch(new RegExp(`^kubernetes-[\\d-]+-${port}$`));
});

test("the running kubelet has no threshold for evictions", async () => {
  const { kubeletconfig } = JSON.parse(
    await run(`kubectl get --raw /api/v1/nodes/${host.hostname}/proxy/configz`),
  );
  expect(new Set(Object.values({ ...kubeletconfig.evictionSoft, ...kubeletconfig.evictionHard }))).toEqual(
    new Set(["0%"]),
  );
});

test("a pod without resources is Burstable, and a quota charges its default limit", async () => {
  expect(await field("pod plain", ".status.qosClass")).toBe("Burstable");
  await run("kubectl create namespace small; kubectl create quota small -n small --hard limits.memory=256Mi");
  await expect
    .poll(() => attempt("kubectl run dry -n small --image pause --dry-run=server"), POLL)
    .toContain("exceeded quota: small, requested: limits.memory=512Mi");
});

test("kube-scheduler preempts for an extended resource, but not for capacity that no offer has", async () => {
  const status = JSON.stringify({ status: { capacity: DONGLE, allocatable: DONGLE } });
  await run(`kubectl patch node ${host.hostname} --subresource status -p '${status}'
    kubectl create priorityclass high --value 100`);
  await create(pod("low", {}, { limits: DONGLE }));
  await run(`kubectl wait --for=condition=Ready pod/low ${WAIT}`);
  const high = { priorityClassName: "high" };

  const capacityKb = Number.parseInt(await field(`node ${host.hostname}`, ".status.allocatable.memory"), 10);
  expect(capacityKb / 1024).toBeGreaterThan(AGENT_MB + 1);
  await create(pod("large", high, { requests: { memory: `${AGENT_MB + 1}Mi` } }));
  await expect
    .poll(async () => (await conditionOf("large", "PodScheduled"))?.message, POLL)
    .toContain("Preemption is not helpful");
  expect(await field("pods", ".items[*].metadata.deletionTimestamp")).toBe("");
  await run("kubectl delete pod large --wait=false");

  await create(pod("urgent", high, { limits: DONGLE }));
  await run(`kubectl wait --for=condition=Ready pod/urgent ${WAIT}`);
  expect((await conditionOf("low", "DisruptionTarget"))?.reason).toBe("PreemptionByScheduler");
});

test("a load balancer that gains another namespace's port has its addresses until Tepui has seen the change", async () => {
  await asAdmin("tepui namespace create bank");
  const bank = { env: await site.member("max", "bank", "developer") };
  await site.workstation.run("timeout 90 tepui service run --name /bank/web --image nginx -p 8082:80", bank);
  await run("kubectl create service loadbalancer web --tcp 8081:80");
  const addresses = ".status.loadBalancer.ingress[*].ip";
  await expect.poll(() => field("service web", addresses), POLL).toContain(host.address);
  const patch = JSON.stringify({ spec: { ports: [{ name: "new", port: 8082 }] } });
  expect(await run(`kubectl patch service web -p '${patch}' -o jsonpath='{${addresses}}'`)).toContain(
    host.address,
  );
  await expect.poll(() => field("service web", addresses), POLL).toBe("");
  expect(await field("service web", ".status.conditions[*].message")).toContain(
    "port 8082 is already in use",
  );
  await site.workstation.run("tepui service rm /bank/web", bank);
});

test("while a node's rules are missing, a pod escapes its egress policy only to that node", async () => {
  const apiServer = await field(
    "endpointslices -l kubernetes.io/service-name=kubernetes",
    ".items[0].endpoints[0].addresses[0]}:{.items[0].ports[0].port",
  );
  const reaches = async (target: string) =>
    (await attempt(`kubectl exec plain -- sh -c 'timeout 2 wget -qO- ${target}'`)).includes("400 Bad");
  const reached = () => Promise.all([`${host.address}:10250`, apiServer].map(reaches));
  await expect.poll(reached, POLL).toEqual([true, true]);
  const spec = { podSelector: {}, policyTypes: ["Egress"] };
  await create({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "none" },
    spec,
  });
  await expect.poll(reached, POLL).toEqual([false, false]);
  const pid = (await host.run("pgrep -f 'kubernetes-executor [n]ode$'")).trim();
  await host.run(`kill -STOP ${pid}; nft delete table ip tepui-kubernetes-policy`);
  try {
    await expect.poll(reached, POLL).toEqual([true, false]);
  } finally {
    await host.run(`kill -CONT ${pid}`);
  }
  await expect.poll(reached, POLL).toEqual([false, false]);
});

test("a user's Node is denied, also in a cluster that lacked the policy before the services restarted", async () => {
  const node = JSON.stringify({ apiVersion: "v1", kind: "Node", metadata: { name: "mine" } });
  const createNode = () => attempt(`echo '${node}' | kubectl create --dry-run=server -f -`);
  expect(await createNode()).toContain("only Tepui creates Nodes");
  await run("kubectl delete validatingadmissionpolicy,validatingadmissionpolicybinding tepui-nodes");
  await expect.poll(createNode, POLL).toContain("node/mine created");
  for (const server of site.masters) {
    await site.stop(server, "services");
    await site.start(server, "services");
  }
  await expect.poll(createNode, POLL).toContain("only Tepui creates Nodes");
});

test("a Job that ignores disruptions survives a drain that overrides its budget", async () => {
  const onPodConditions = [{ type: "DisruptionTarget", status: "True" }];
  const podFailurePolicy = { rules: [{ action: "Ignore", onPodConditions }] };
  const spec = { backoffLimit: 0, podFailurePolicy, template: template("train") };
  await create({ apiVersion: "batch/v1", kind: "Job", metadata: { name: "train" }, spec });
  await run(`kubectl create poddisruptionbudget train --selector app=train --min-available 1
    kubectl wait --for=jsonpath={.status.currentHealthy}=1 poddisruptionbudget/train ${WAIT}`);
  const first = await field("pods -l app=train", ".items[*].metadata.name");
  await asAdmin(`tepui agents drain ${host.hostname} --max-grace 10 --wait 120`);
  await expect
    .poll(() => field("pods -l app=train --field-selector status.phase=Pending", ".items[*].kind"), POLL)
    .toBe("Pod");
  expect(await field("job train", ".status.failed}{.status.conditions")).toBe("");
  for (const [name, reason] of [
    [first, "NodeStopped"],
    ["plain", "EvictionByEvictionAPI"],
  ] as const) {
    expect(await conditionOf(name, "DisruptionTarget")).toMatchObject({ status: "True", reason });
    const events = await run(`kubectl events --for pod/${name}`);
    const [, why = "false"] = /Tepui is stopping the pod's node; see (tepui why \S+)/.exec(events) ?? [];
    expect(await run(why)).toContain("its agent was drained");
  }
  await expect.poll(() => attempt("kubectl get nodes -o name"), POLL).not.toContain(host.hostname);
});
