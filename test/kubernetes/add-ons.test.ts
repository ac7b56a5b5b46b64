// Services of the type LoadBalancer, and the add-ons with their real programs. The tests run in order, on one cluster.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { Environment } from "../machines/machine.ts";
import { ADD_ON_FLAGS, storeAddOnImages } from "./add-on-images.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 1_000 };
const APPLY = `kubectl apply -f ${join(import.meta.dirname, "add-ons.yaml")} 2>&1`;
const NGINX = "Welcome to nginx\n";
const DIAGNOSE = `tepui kubernetes show dev; kubectl get nodes,pods,services,ingresses,hpa -A -o wide
  kubectl get events -A | tail -40; for name in traefik metrics-server; do kubectl -n kube-system logs deploy/$name --tail 20; done`;

let site: KubernetesSite;
let bank: Environment;

const run = (script: string) => site.run(script);
const asBank = (script: string) => site.workstation.run(script, { env: bank });
const curl = (args: string) => run(`curl -sS -m 3 ${args} 2>&1 || true`);
const addressOf = (object: string) =>
  run(`kubectl get ${object} -o jsonpath='{.status.loadBalancer.ingress[0].ip}'`);
const eventsOf = (name: string) => run(`kubectl events --for service/${name}`);
const expose = (name: string, port: number) =>
  run(`kubectl expose deployment web --name ${name} --type LoadBalancer --port ${port} --target-port 80`);

/** Whether the masters would give the port to another namespace. */
async function isFree(port: number): Promise<boolean> {
  const output = await asBank(
    `tepui service run --name /bank/probe --image nginx -p ${port}:80 --dry-run 2>&1 || true`,
  );
  return !output.includes(`port ${port} is already in use`);
}

beforeAll(async () => {
  // The control plane leaves no room for a node on its agent.
  site = await startKubernetesSite({ resources: "cpus:4;mem:1500", ports: "[80-80,443-443,31000-32000]" });
  await storeAddOnImages(site);
  await site.workstation.run("tepui namespace create bank", { env: site.admin });
  bank = await site.member("max", "bank", "developer");
  await run(`${CREATE}; kubectl create deployment web --image nginx`);
}, 1_200_000);

beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => void process.stderr.write(await run(`set +e; (${DIAGNOSE}) 2>&1; true`))),
);

afterAll(() => site?.destroy());

test("a load balancer and another namespace's service are reachable from outside at once", async () => {
  await expose("web", 8081);
  await asBank("tepui service run --name /bank/web --image nginx:alpine -p 443:80");
  await expect.poll(async () => curl(`${await addressOf("service/web")}:8081`), POLL).toBe(NGINX);
  const everywhere = site.servers.map(({ address }) => `${address}:443`).join(" ");
  await expect.poll(() => curl(everywhere), POLL).toContain("nginx on Alpine");
  expect(await isFree(8081)).toBe(false);
});

test("a Service that cannot have its port gets an event, and no address", async () => {
  const refusals = [
    ["foreign", 443, "port 443 is already in use outside namespace 'platform'"],
    ["second", 8081, "already in use by the Service default/web"],
    ["gateway", 5059, "Tepui itself uses this port"],
  ] as const;
  for (const [name, port, message] of refusals) {
    await expose(name, port);
    await expect.poll(() => eventsOf(name), POLL).toContain(message);
    expect(await addressOf(`service/${name}`)).toBe("");
  }
  const patch = (port: number) =>
    run(
      `kubectl patch service web --dry-run=server -p '{"spec": {"ports": [{"name": "new", "port": ${port}}, {"name": "old", "port": 8081}]}}'`,
    );
  await expect(patch(5050)).rejects.toThrow("it may use only these: 80,443,1024-");
  await patch(8082);
  await run(`kubectl delete service ${refusals.map(([name]) => name).join(" ")}`);
});

test("a load balancer respects the namespace's limit, a pod's host port, its source ranges and a change of its type", async () => {
  const limit = (count: number) =>
    site.workstation.run(`tepui namespace update platform --max published-ports=${count}`, {
      env: site.admin,
    });
  const patch = (spec: object) => run(`kubectl patch service extra -p '${JSON.stringify({ spec })}'`);
  // A load balancer has the address of every node, and a host port only that of its own.
  const address = await run("kubectl get pods -l app=web -o jsonpath={.items[0].status.hostIP}");
  await limit(2);
  await expose("extra", 80);
  await expect.poll(() => eventsOf("extra"), POLL).toContain("limit published-ports (2)");
  await run("kubectl delete service extra");
  await limit(10);
  const container = { name: "direct", image: "nginx:alpine", ports: [{ containerPort: 80, hostPort: 80 }] };
  const nodeName = await run("kubectl get pods -l app=web -o jsonpath={.items[0].spec.nodeName}");
  await run(
    `kubectl run direct --image nginx --overrides '${JSON.stringify({ spec: { nodeName, containers: [container] } })}'`,
  );
  await expect.poll(() => curl(address), POLL).toContain("nginx on Alpine");
  await expose("extra", 80);
  await expect.poll(() => eventsOf("extra"), POLL).toContain(`host port 80 on ${nodeName}`);
  expect(await curl(address)).toContain("nginx on Alpine");

  await patch({ externalTrafficPolicy: "Local" });
  await run("kubectl delete pod direct");
  await expect.poll(() => curl(address), POLL).toBe(NGINX);
  await patch({ loadBalancerSourceRanges: ["192.0.2.0/24"] });
  await expect.poll(() => curl(address), POLL).toContain("curl: (28)");
  await patch({ type: "ClusterIP", loadBalancerSourceRanges: null });
  await expect.poll(() => isFree(80), POLL).toBe(true);
  expect(await run("kubectl get service extra -o jsonpath={.status.conditions}")).toBe("");
});

test("an Ingress and an autoscaler that nothing serves get warnings with the flag", async () => {
  const output = await run(APPLY);
  expect(output).toContain("tepui kubernetes upgrade dev --add-on traefik");
  expect(output).toContain("tepui kubernetes upgrade dev --add-on metrics-server");
});

test("Traefik gets its ports once they are free, and routes to a Service and to a Tepui service", async () => {
  await run(
    `kubectl -n kube-system create serviceaccount traefik; tepui kubernetes upgrade dev ${ADD_ON_FLAGS}`,
  );
  await expect
    .poll(() => run("tepui kubernetes show dev"), POLL)
    .toContain("ServiceAccount traefik belongs to another installation");
  await run("kubectl -n kube-system delete serviceaccount traefik");
  await expect
    .poll(() => run("tepui kubernetes show dev"), POLL)
    .toContain("kube-system/traefik: port 443 is already in use");
  await asBank("tepui service rm /bank/web");
  await run("tepui service run --name /platform/shop --image nginx:alpine --network cluster");
  const request = async (scheme: string, host: string) =>
    curl(`--insecure -H 'Host: ${host}' ${scheme}://${await addressOf("ingress/site")}`);
  await expect.poll(() => request("http", "web.example.com"), POLL).toBe(NGINX);
  expect(await request("https", "web.example.com")).toBe(NGINX);
  await expect.poll(() => request("http", "shop.example.com"), POLL).toContain("nginx on Alpine");
  expect(await run(`kubectl delete ingress site; ${APPLY}`)).not.toContain("Warning");
  expect(await run("kubectl get ingress site -o jsonpath={.spec.ingressClassName}")).toBe("traefik");
  expect(
    await run("kubectl create ingress other --class nginx --rule /=web:8081 --dry-run=server 2>&1"),
  ).toContain("use one of: traefik");
});

test("kubectl top and the autoscaler work while the API server's agent is no node", async () => {
  await expect.poll(() => run("kubectl top pods -l app=busy"), POLL).toMatch(/busy-\S+ +[1-9]\d*m/);
  await expect
    .poll(() => run("kubectl get deployment busy -o jsonpath={.status.readyReplicas}"), POLL)
    .toBe("2");
  const { status } = JSON.parse(await run("tepui kubernetes show dev --json"));
  expect(await run("kubectl top nodes")).toMatch(new RegExp(`${status.nodes[0].hostname} +\\d+m`));
  expect(status.nodes).not.toContainEqual(
    expect.objectContaining({ hostname: status.controlPlane[0].hostname }),
  );
});

test("traffic and claims outlast the services processes, and a new leader releases a deleted Service's port", async () => {
  const address = await addressOf("service/web");
  await Promise.all(site.servers.map((server) => site.stop(server, "services", "SIGKILL")));
  expect(await curl(`${address}:8081`)).toBe(NGINX);
  for (const server of site.servers) await site.start(server, "services");
  await expect.poll(() => expose("later", 8083), POLL).toContain("exposed");
  await expect.poll(() => curl(`${address}:8083`), POLL).toBe(NGINX);
  expect(await curl(`${address}:8081`)).toBe(NGINX);
  expect(await isFree(8081)).toBe(false);
  await run("kubectl delete service web");
  await expect.poll(() => isFree(8081), POLL).toBe(true);
  await expect.poll(() => curl(`${address}:8081`), POLL).toContain("Failed to connect");
  await expect.poll(() => run("kubectl top pods -l app=busy"), POLL).toContain("busy-");
});

test("removing the add-ons removes their objects, and deleting the cluster releases its ports", async () => {
  expect(await isFree(80)).toBe(false);
  await run("tepui kubernetes upgrade dev --remove-add-on traefik --remove-add-on metrics-server");
  const kinds =
    "deployments,services,secrets,pdb,clusterroles,clusterrolebindings,ingressclasses,apiservices";
  await expect.poll(() => run(`kubectl get ${kinds} -A -l tepui.io/add-on -o name`), POLL).toBe("");
  await expect.poll(() => isFree(80), POLL).toBe(true);
  await expect
    .poll(() => run("kubectl create ingress other --rule /=later:8083 --dry-run=server 2>&1"), POLL)
    .toContain("--add-on traefik");
  expect(await isFree(8083)).toBe(false);
  await run("tepui kubernetes delete dev");
  await expect.poll(() => isFree(8083), POLL).toBe(true);
});
