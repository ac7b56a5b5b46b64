// Runs common workloads on one Kubernetes cluster, from `tepui kubernetes create` to `delete`, as a developer of a namespace.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Machine } from "../machines/machine.ts";
import { eventually } from "../support/cluster.ts";
import { testAdmission } from "./admission-cases.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { testNetworkAndVolumes } from "./network-cases.ts";

const TIMEOUT_MS = 120_000;
const WAIT = "--timeout=120s";
/** Each agent has 4 CPUs. */
const FILL_AGENTS = "tepui service run hog --image nginx --instances 3 --cpus 2.6 --mem 32";
const SYSCTLS = [
  "vm/overcommit_memory",
  "vm/panic_on_oom",
  "kernel/panic",
  "kernel/panic_on_oops",
  "kernel/keys/root_maxkeys",
  "net/netfilter/nf_conntrack_max",
  "net/ipv4/conf/all/route_localnet",
];
/** What a node could leave behind. */
const HOST_STATE = `
cut -d ' ' -f 5 /proc/self/mountinfo | sort
ip route; ip rule; ip -brief link | cut -d ' ' -f 1
nft list tables | sort
ps -e -o args= | grep -E '[k]ube|[c]oredns|[c]ontainerd-shim' || true
cd /proc/sys; grep . ${SYSCTLS.join(" ")}`;

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly phase: string };
}

let site: KubernetesSite;
let before: readonly string[];

const run = (script: string) => site.run(script);
const hostStates = () => Promise.all(site.servers.map((server) => server.run(HOST_STATE)));
const until = <Value>(description: string, probe: () => Promise<Value | false>) =>
  eventually(description, probe, TIMEOUT_MS);

async function pods(selector = ""): Promise<readonly Pod[]> {
  return JSON.parse(await run(`kubectl get pods --selector '${selector}' -o json`)).items;
}

async function nodesOf(app: string): Promise<readonly Machine[]> {
  const names = (await pods(`app=${app}`)).map(({ spec }) => spec.nodeName);
  return site.servers.filter(({ hostname }) => names.includes(hostname));
}

async function podTasks(): Promise<readonly string[]> {
  const tasks: readonly { readonly name: string }[] = JSON.parse(await run("tepui ps --json"));
  return tasks.flatMap(({ name }) => (name.startsWith("default/") ? name : [])).sort();
}

beforeAll(async () => {
  site = await startKubernetesSite();
  // An agent sets up the cluster network for its first container, and keeps it.
  await run(`${FILL_AGENTS}; tepui service rm hog`);
  await until("the service to stop", async () => !(await hostStates()).join().includes("containerd-shim"));
  before = await hostStates();
});

afterAll(() => site?.destroy());

test("create writes a working kubeconfig, and starts no node", async () => {
  expect(await run(`${CREATE} --node-idle-timeout 5`)).toContain("current context is now tepui-dev");
  expect(await run("stat -c %a ~/.kube/config; kubectl get nodes -o name")).toBe("600\n");
  expect(await run("tepui kubernetes ls")).toMatch(/^dev +platform +v1\.34\.\d+ +1\/1 +0 +0 +ready$/m);
});

testAdmission(() => site);
testNetworkAndVolumes(() => site);

test("every services process is a gateway", async () => {
  for (const { address } of site.servers) {
    await run(`tepui kubernetes kubeconfig dev --server ${address}:8080 > other.yaml`);
    expect(await run("kubectl --kubeconfig other.yaml get --raw /readyz")).toBe("ok");
  }
});

test("helm installs and tests a chart with a Deployment and a Service", async () => {
  await run(`kubectl apply -f ${join(import.meta.dirname, "workloads.yaml")}`);
  await run(`helm install site ${join(import.meta.dirname, "chart")} --set greeting=Welcome --wait ${WAIT}`);
  expect(await run(`helm test site ${WAIT}`)).toMatch(/Phase: +Succeeded/);
  expect(await nodesOf("site")).toHaveLength(2);
}, 300_000);

test("a NodePort, logs, exec and port-forward work", async () => {
  for (const { address } of await nodesOf("site"))
    expect(await until("the NodePort", () => run(`curl -sS --max-time 3 ${address}:30080`))).toBe("Welcome");
  expect(await run("kubectl logs deployment/site")).toBe("listening\n");
  const addresses = await run("kubectl get pods -l app=site -o jsonpath='{.items[*].status.podIP}'");
  expect(await run(`kubectl exec deployment/site -- wget -qO- ${addresses}`)).toBe("WelcomeWelcome");
  const forwarded = await run(`
    kubectl port-forward service/site 8000:80 > /dev/null & trap "kill $!" EXIT
    curl -sS --retry 30 --retry-connrefused --retry-delay 1 127.0.0.1:8000`);
  expect(forwarded).toBe("Welcome");
});

test("a Job runs with an init container, a Secret and a service account", async () => {
  await run(`kubectl wait --for=condition=complete job/report ${WAIT}`);
  expect(await run("kubectl logs job/report -c report")).toBe("prepared sesame default\n");
});

test("a StatefulSet keeps its volume", async () => {
  await run(`kubectl rollout status statefulset/db ${WAIT}; kubectl delete pod db-0`);
  await until(
    "the second start",
    async () => (await run("kubectl exec db-0 -- cat /data/starts")) === "start\nstart\n",
  );
});

test("each running pod has a task of its name, also in a DaemonSet or with nodeName", async () => {
  const { hostname } = assertDefined((await nodesOf("site"))[0], "a node");
  await run(`kubectl run pinned --image pause --overrides '{"spec":{"nodeName":"${hostname}"}}'`);
  await run(
    `kubectl wait --for=condition=Ready pod/pinned ${WAIT}; kubectl rollout status daemonset/collector ${WAIT}`,
  );
  expect((await nodesOf("collector")).length).toBeGreaterThanOrEqual(2);
  const running = (await pods()).filter(({ status }) => status.phase === "Running");
  expect(running.find(({ metadata }) => metadata.name === "pinned")?.spec.nodeName).toBe(hostname);
  await expect
    .poll(podTasks, { timeout: TIMEOUT_MS })
    .toEqual(running.map(({ metadata }) => `default/${metadata.name}`).sort());
});

test("a pod that fits nowhere says why, and runs when there is room", async () => {
  await run(FILL_AGENTS);
  const containers = [{ name: "large", image: "pause", resources: { requests: { cpu: "1500m" } } }];
  await run(`kubectl run large --image pause --overrides '${JSON.stringify({ spec: { containers } })}'`);
  const events = "kubectl get events --field-selector involvedObject.name=large,reason=WaitingForResources";
  await until("the pod's event", async () => /in use by .*"marathon"/.test(await run(events)));
  expect(await run("tepui why default/large")).toContain("marathon");
  await run(`tepui service rm hog; kubectl wait --for=condition=Ready pod/large ${WAIT}`);
}, 300_000);

test("the namespace cannot be removed, and other namespaces do not see the cluster", async () => {
  const { workstation, admin } = site;
  await expect(workstation.run("tepui namespace rm platform", { env: admin })).rejects.toThrow(
    "the Kubernetes clusters dev",
  );
  await workstation.run("tepui namespace create shop", { env: admin });
  const env = await site.member("lee", "shop", "developer");
  const curl = "curl -sS --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
  const url = `https://${site.servers[0]?.address}:8080/v2/kubernetes`;
  expect(await workstation.run(`${curl} ${url}`, { env })).toBe('{"clusters":[]}');
  expect(await workstation.run(`${curl} -X POST ${url}/dev/kubeconfig`, { env })).toContain("does not exist");
  await expect(workstation.run("tepui kubernetes create mine", { env })).rejects.toThrow(
    "--allow privileged",
  );
});

test("delete leaves only the volumes", async () => {
  const uid = await run("kubectl get pod db-0 -o jsonpath={.metadata.uid}");
  const [server] = site.servers;
  const found = await server?.run(
    `find /sys/fs/cgroup -path '*/kubepods/*' -name pod${uid} 2> /dev/null || true`,
  );
  const cgroups = (found ?? "")
    .split("\n")
    .flatMap((path) => (path === "" ? [] : path.replace(/\/kubepods\/.*/, "")));
  expect(cgroups).not.toEqual([]);
  expect(await run("tepui kubernetes delete dev")).toContain("Removed the context tepui-dev");
  await expect.poll(hostStates, { timeout: TIMEOUT_MS }).toEqual(before);
  await until(
    "the cgroups to go",
    async () => (await server?.run(`ls -d ${cgroups.join(" ")} 2> /dev/null || true`)) === "",
  );
  expect(await run("tepui ps --json")).toBe("[]\n");
  const asAdmin = (script: string) => site.workstation.run(script, { env: site.admin });
  expect(await asAdmin("tepui store ls")).not.toContain("kubernetes-dev");
  expect(await asAdmin("tepui state")).toMatch(/kim.*deleted Kubernetes.*\/platform\/dev/);
  expect(JSON.parse(await run("tepui volume ls --json"))).toHaveLength(1);
}, 300_000);
