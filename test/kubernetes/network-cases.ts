// Pods on the cluster network, names in both directions, isolation and volumes. The cases need a Kubernetes `dev` without
// pods and with a short idle timeout for nodes, and they leave it so.
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Environment } from "../machines/machine.ts";
import type { KubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 500 };
const MANIFEST = join(import.meta.dirname, "network.yaml");
const ECHO = "echo.default.dev.platform.svc.mesos";
const ROLLOUT = `kubectl rollout status statefulset/echo ${WAIT}`;

/** A shell script that prints each URL's response, or `failed`, in order. */
function fetching(urls: readonly string[]): string {
  const requests = urls.map(
    (url, i) => `(timeout 3 wget -qO- ${url} || echo failed) > /tmp/${i} 2> /dev/null &`,
  );
  return `sh -c '${requests.join(" ")} wait; cat ${urls.map((_, i) => `/tmp/${i}`).join(" ")}'`;
}

export function testNetworkAndVolumes(getSite: () => KubernetesSite): void {
  const run = (script: string, env: Environment = getSite().developer) =>
    getSite().workstation.run(`set -e\n${script}`, { env });
  const lines = async (script: string, env?: Environment) => (await run(script, env)).trim().split(/\s+/);
  const pods = (field: string) => lines(`kubectl get pods -l app=echo -o jsonpath='{.items[*].${field}}'`);
  const volumes = async (): Promise<readonly { users: readonly object[] }[]> =>
    JSON.parse(await run("tepui volume ls --json"));

  /** Starts a Tepui service that responds with its id. */
  async function serve(id: string, hostname: string, env?: Environment): Promise<void> {
    const app = {
      id,
      cmd: `mkdir /www; echo ${id} > /www/index.html; trap exit TERM; httpd -f -p 8080 -h /www & wait`,
      cpus: 0.01,
      mem: 32,
      container: { docker: { image: "busybox" } },
      networks: [{ name: "cluster" }],
      constraints: [["hostname", "IS", hostname]],
    };
    await run(`echo '${JSON.stringify(app)}' > app.json; tepui service apply app.json`, env);
  }

  test("pods reach a Tepui service with their first packet, each other across nodes, and the API server", async () => {
    await serve("/platform/web", getSite().servers[0]?.hostname ?? "");
    await run(`kubectl apply -f ${MANIFEST}; ${ROLLOUT}`);
    const addresses = (await pods("status.podIP")).map((address) => `${address}:8080`);
    for (const pod of ["echo-0", "echo-1"]) {
      expect(await lines(`kubectl exec ${pod} -- cat /data/first`)).toEqual(["/platform/web"]);
      const urls = [...addresses, "web:8080"];
      expect(await lines(`kubectl exec ${pod} -- ${fetching(urls)}`)).toEqual([
        "echo-0",
        "echo-1",
        "/platform/web",
      ]);
      const viaService = `kubectl exec ${pod} -- ${fetching(Array(12).fill("echo"))} | sort -u`;
      await expect.poll(() => lines(viaService), POLL).toEqual(["echo-0", "echo-1"]);
      const api = `kubectl exec ${pod} -- sh -c 'wget -O- kubernetes.default:443 2>&1 || true'`;
      expect(await run(api)).toContain("400 Bad Request");
    }
  }, 300_000);

  test("a pod's host port is restored after its rules are flushed", async () => {
    const [node] = await pods("spec.nodeName");
    const host = getSite().servers.find(({ hostname }) => hostname === node) ?? expect.unreachable(node);
    const request = () => run(`curl -sS -m 2 ${host.address}:31990 || true`);
    expect(await request()).toBe("echo-0\n");
    await host.run("iptables -t nat -F");
    await expect.poll(request, POLL).toBe("echo-0\n");
  }, 300_000);

  test("a Tepui service on an agent without a node reaches a Service's ready pods by name", async () => {
    const nodes = await lines("kubectl get nodes -o jsonpath='{.items[*].metadata.name}'");
    const other = getSite().servers.find(({ hostname }) => !nodes.includes(hostname));
    await serve("/platform/client", other?.hostname ?? "");
    const responses = () =>
      lines(`tepui exec /platform/client -- ${fetching(Array(20).fill(ECHO))} | sort -u`);
    await expect.poll(responses, POLL).toEqual(["echo-0", "echo-1"]);
    await run("kubectl exec echo-0 -- rm /data/ready");
    await expect.poll(responses, POLL).toEqual(["echo-1"]);
    await run("kubectl exec echo-0 -- touch /data/ready");
  }, 300_000);

  test("another namespace reaches no pod, even from a node's agent, and pods do not resolve its names", async () => {
    const site = getSite();
    await run("tepui namespace create bank", site.admin);
    const env = await site.member("max", "bank", "developer");
    await serve("/bank/client", (await pods("spec.nodeName"))[0] ?? "", env);
    const known: readonly { dnsName: string; address: string }[] = JSON.parse(
      await run("tepui network addresses --json", site.admin),
    );
    const addressOf = (name: string) =>
      known.find(({ dnsName }) => dnsName === name)?.address ?? expect.unreachable(name);
    const urls = [
      ...(await pods("status.podIP")).map((address) => `${address}:8080`),
      await run("kubectl get service echo -o jsonpath={.spec.clusterIP}"),
      addressOf(ECHO),
    ];
    expect(await lines(`kubectl exec echo-0 -- ${fetching(urls)}`)).not.toContain("failed");
    expect(await lines(`tepui exec /bank/client -- ${fetching([...urls, "client:8080"])}`, env)).toEqual([
      ...urls.map(() => "failed"),
      "/bank/client",
    ]);
    expect(
      await lines(`kubectl exec echo-0 -- ${fetching([`${addressOf("client.bank.svc.mesos")}:8080`])}`),
    ).toEqual(["failed"]);
    expect(
      await run("kubectl exec echo-0 -- sh -c 'nslookup -type=a client.bank.svc.mesos. || true'"),
    ).toContain("NXDOMAIN");
    await run("tepui service rm /bank/client", env);
  }, 300_000);

  test("a StatefulSet's data outlives its nodes, and is deleted with its claims", async () => {
    expect((await volumes()).map(({ users }) => users.length)).toEqual([1, 1]);
    const nodes = await pods("spec.nodeName");
    await run("kubectl scale statefulset/echo --replicas 0");
    await expect.poll(() => run("kubectl get nodes -o name"), POLL).toBe("");
    await run(`kubectl scale statefulset/echo --replicas 2; ${ROLLOUT}`);
    expect(await pods("spec.nodeName")).toEqual(nodes);
    expect(await lines("kubectl exec echo-1 -- sh -c 'cat /data/starts; stat -c %g /data'")).toEqual([
      "start",
      "start",
      "2000",
    ]);
    await run(`kubectl delete -f ${MANIFEST}; kubectl delete pvc -l app=echo`);
    await expect.poll(volumes, POLL).toEqual([]);
    await expect.poll(() => run("tepui network addresses"), POLL).not.toContain(ECHO);
    await run("tepui service rm /platform/web; tepui service rm /platform/client");
  }, 300_000);
}
