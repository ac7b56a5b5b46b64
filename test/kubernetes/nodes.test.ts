// Nodes exist only while they are needed. These tests check that users of kubectl are not misled by that.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 1_000 };
const HOSTNAME = "kubernetes.io/hostname";

let site: KubernetesSite;

const run = (script: string) => site.run(script);
const lines = async (script: string) => (await run(script)).split("\n").filter(Boolean).sort();
const apply = (manifest: object) => run(`echo '${JSON.stringify(manifest)}' | kubectl apply -f -`);
const nodesOf = (app: string) =>
  lines(`kubectl get pods -l app=${app} --no-headers -o custom-columns=:.spec.nodeName`);
const readyNodes = () => lines(`kubectl get nodes --no-headers | awk '$2 ~ /^Ready/ { print $1 }'`);

function workload(kind: string, app: string, pod: object = {}, container: object = {}, extra: object = {}) {
  const command = ["sh", "-c", "hostname > index.html; trap exit TERM; httpd -f -p 9100 & wait"];
  const spec = {
    containers: [{ name: app, image: "busybox", workingDir: "/tmp", command, ...container }],
    ...pod,
  };
  const template = { metadata: { labels: { app } }, spec };
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name: app },
    spec: { selector: { matchLabels: { app } }, template, ...extra },
  };
}

async function removeAll(): Promise<void> {
  await run("kubectl delete deployments,statefulsets,daemonsets,pvc --all --cascade=foreground");
  await expect.poll(readyNodes, POLL).toEqual([]);
}

async function restartServices(): Promise<void> {
  for (const server of site.masters) {
    await site.stop(server, "services");
    await site.start(server, "services");
  }
  await expect.poll(() => run("kubectl get --raw /readyz"), POLL).toBe("ok");
}

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
  await run(`${CREATE} --node-idle-timeout 10`);
});

afterAll(() => site?.destroy());

test("a drain starts another node, and a cordon, a label and a taint outlast their node", async () => {
  await apply(workload("Deployment", "web"));
  await apply(workload("DaemonSet", "agent"));
  await run(`kubectl rollout status deployment/web ${WAIT}`);
  const [first = ""] = await nodesOf("web");
  await run(`kubectl label node ${first} disk=ssd; kubectl taint node ${first} team=db:NoSchedule
    kubectl drain ${first} --ignore-daemonsets; kubectl wait --for=condition=Ready pod -l app=web ${WAIT}`);
  const second = await nodesOf("web");
  expect(second).not.toContain(first);
  await expect.poll(readyNodes, POLL).toEqual(second);
  await expect.poll(() => nodesOf("agent"), POLL).toEqual(second);

  await restartServices();
  const tolerations = [{ key: "team", value: "db" }];
  await apply(workload("Deployment", "db", { nodeSelector: { disk: "ssd" }, tolerations }));
  const why =
    "tepui why default/$(kubectl get pods -l app=db -o jsonpath='{.items[0].metadata.name}') || true";
  await expect.poll(() => run(why), POLL).toContain(`${first}, which is cordoned`);
  expect(await readyNodes()).toEqual(second);
  await run(`kubectl uncordon ${first}; kubectl rollout status deployment/db ${WAIT}`);
  expect(await nodesOf("db")).toEqual([first]);
  // Pods tolerate the NoExecute taint of a node that was not ready, so they may start before it is removed.
  await expect
    .poll(() => run(`kubectl get node ${first} -o jsonpath='{.spec.taints[*].key}'`), POLL)
    .toBe("team");

  await run(`kubectl label node ${first} disk-; kubectl taint node ${first} team-`);
  await removeAll();
  await expect.poll(() => run("kubectl get nodes -o name"), POLL).toBe("");
});

test("a required spread gives each replica and its volume an agent", async () => {
  const term = { topologyKey: HOSTNAME, labelSelector: { matchLabels: { app: "db" } } };
  const topologySpreadConstraints = [{ ...term, maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" }];
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } };
  const extra = { replicas: 3, volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }] };
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  await apply(workload("StatefulSet", "db", { topologySpreadConstraints }, { volumeMounts }, extra));
  await run(`kubectl rollout status statefulset/db ${WAIT}`);
  expect(new Set(await nodesOf("db")).size).toBe(3);
  await removeAll();
});

test("so does a preferred anti-affinity", async () => {
  const podAffinityTerm = { topologyKey: HOSTNAME, labelSelector: { matchLabels: { app: "web" } } };
  const podAntiAffinity = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }],
  };
  await apply(workload("Deployment", "web", { affinity: { podAntiAffinity } }, {}, { replicas: 3 }));
  await run(`kubectl rollout status deployment/web ${WAIT}`);
  expect(new Set(await nodesOf("web")).size).toBe(3);
  await removeAll();
});

test("--min-nodes runs a DaemonSet, on a host port that no agent offers and that the cluster then owns", async () => {
  await run("tepui kubernetes upgrade dev --min-nodes 2");
  await apply(workload("DaemonSet", "exporter", { hostNetwork: true }, { ports: [{ containerPort: 9100 }] }));
  await expect.poll(() => run("kubectl get ds exporter -o jsonpath={.status.numberReady}"), POLL).toBe("2");
  for (const node of await nodesOf("exporter")) {
    const { address } = site.servers.find(({ hostname }) => hostname === node) ?? {};
    await expect.poll(() => run(`curl -sS ${address}:9100`), POLL).toBe(`${node}\n`);
  }
  await restartServices();
  const rival = () =>
    site.workstation.shell("tepui service run rival --image nginx -p 9100:80 --dry-run", { env: site.admin });
  expect((await rival()).stderr).toContain("port 9100 is already in use");
  await run("kubectl delete daemonset exporter --cascade=foreground");
  await expect.poll(async () => (await rival()).stderr, POLL).not.toContain("already in use");
});

test("TCP and UDP share a host port, and Tepui's own ports are refused with an event", async () => {
  const [node = ""] = await readyNodes();
  const onPort = (app: string, hostPort: number, protocol: string) =>
    apply(
      workload(
        "Deployment",
        app,
        { nodeName: node },
        { ports: [{ containerPort: 9100, hostPort, protocol }] },
      ),
    );
  for (const port of [5353, 31_053]) {
    await onPort(`udp${port}`, port, "UDP");
    await onPort(`tcp${port}`, port, "TCP");
  }
  await run(`kubectl wait --for=condition=Available deployments --all ${WAIT}`);
  const { address } = site.servers.find(({ hostname }) => hostname === node) ?? {};
  await expect
    .poll(() => run(`curl -sS ${address}:5353 ${address}:31053`), POLL)
    .toMatch(/^tcp5353-.*\ntcp31053-/);
  await onPort("thief", 5051, "TCP");
  await expect
    .poll(() => run("kubectl get events --field-selector reason=HostPortRefused"), POLL)
    .toContain("5051: Tepui itself uses this port");
  expect(await nodesOf("thief")).toEqual(["<none>"]);
});
