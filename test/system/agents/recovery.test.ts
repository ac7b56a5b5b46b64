// One agent of a secured cluster goes through a restart behind its master, a full disk and a wiped work directory.
// Guards: nothing beyond test/system/containers/named-volumes.test.ts.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Problem } from "../../../src/explain/problems/problem.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Machine } from "../../machines/machine.ts";
import { otherAddresses } from "../../machines/other-interfaces.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";

const POLL = { timeout: 60_000, interval: 500 };
const PLAIN_COMMAND = "sleep 86401";

let cluster: SetupCluster;
let host: Machine;
let workDir: string;

const run = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });
const request = (port: number, path = "") =>
  run(`curl -fsS -m 2 ${host.address}:${port}/${path}`).catch(() => "");

async function apply(service: object): Promise<void> {
  const file = join(cluster.workstation.home, "service.json");
  await cluster.workstation.write(file, JSON.stringify({ cpus: 0.1, mem: 32, ...service }));
  await run(`tepui service apply ${file}`);
}

/** A web server with a volume. Its path `cgi-bin/dns` resolves the service's own name. */
function server(name: string, hostPort: number, network: object): object {
  const script = `#!/bin/sh\\necho\\nnslookup -type=a ${name}.svc.mesos | grep -A 1 Name`;
  const files = `mkdir -p /www/cgi-bin; hostname >/www/index.html; printf '${script}' >/www/cgi-bin/dns; chmod +x /www/cgi-bin/dns`;
  return {
    id: `/${name}`,
    cmd: `${files}; trap exit TERM; httpd -f -p 80 -h /www & wait`,
    networks: [network],
    container: {
      docker: { image: "busybox" },
      portMappings: [{ containerPort: 80, hostPort }],
      volumes: [{ name, containerPath: "/data" }],
    },
  };
}

async function problems(): Promise<readonly string[]> {
  const curl = 'curl -fsSL --cacert "$TEPUI_CA" --cert "$TEPUI_CERT" --key "$TEPUI_KEY"';
  const body = await run(`${curl} https://10.0.0.2:5050/tepui/v1/history/problems`);
  return (JSON.parse(body) as { problems: readonly Problem[] }).problems.map(({ kind }) => kind);
}

beforeAll(async () => {
  cluster = await startSetupCluster({
    agents: 1,
    resources: "cpus:4;mem:4096;disk:1024",
    async prepare(site) {
      host = assertDefined(site.servers[0], "a server");
      workDir = workDirectory(site, host);
      await host.run(`mkdir -p ${workDir}; mount -t tmpfs -o size=192m tmpfs ${workDir}`);
    },
  });
  await apply(server("web", 31_080, { name: "cluster" }));
  await apply(server("bridged", 31_081, { mode: "container/bridge" }));
  await apply({ id: "/plain", cmd: PLAIN_COMMAND });
});

afterAll(() => cluster?.destroy());

test("a master that starts first leaves the containers' name server to the agent", async () => {
  const resolved = await eventually(
    "the name to resolve",
    async () => (await request(31_080, "cgi-bin/dns")) || undefined,
  );
  await Promise.all([cluster.stop(host, "agent"), cluster.stop(host, "master")]);
  // The agent's DNS relay exits too, as at a reboot.
  await host.run(`rm -r ${workDir}/dns-relay; while ss -lunH sport = 53 | grep -q .; do sleep 0.1; done`);
  await cluster.start(host, "master");
  const listeners = async () => (await host.run("ss -lunH sport = 53")).match(/[\d.]+(?=:53 )/g)?.sort();
  await expect.poll(listeners, POLL).toEqual([host.address, "127.0.0.1", ...otherAddresses(1)].sort());

  // Another program has the port for a while.
  const gateway = /inet ([\d.]+)/.exec(await host.run("ip -4 address show tepui-vxlan"))?.[1];
  const listen = `require("net").createServer().listen(53, "${gateway}", () => console.log("listening"))`;
  const other = host.start("other", [process.execPath, "-e", listen]);
  await eventually("the other program to listen", () => other.log().includes("listening"));
  await cluster.start(host, "agent");
  await expect.poll(problems, POLL).toContain("dns-blocked");
  await other.stop();
  await expect.poll(() => request(31_080, "cgi-bin/dns"), POLL).toBe(resolved);
});

test("the agent starts on a full disk, keeps its tasks and deletes a volume", async () => {
  const before = await request(31_080);
  await apply(server("large", 31_082, { name: "cluster" }));
  const volumes: { name: string; path: string }[] = JSON.parse(await run("tepui volume ls --json"));
  const { path } = assertDefined(
    volumes.find(({ name }) => name === "large"),
    "the volume",
  );
  await cluster.stop(host, "agent");
  await host.run(`cd '${workDir}/${path}' && ! cat /dev/zero >filler`);
  await cluster.start(host, "agent");
  await expect.poll(problems, POLL).toContain("disk-full");
  await run("tepui service rm /large");
  await eventually("the volume to be removed", () => run("tepui volume rm large; echo removed"));
  await expect.poll(() => host.run(`find ${workDir} -name filler`).catch(String), POLL).toBe("");
  await apply({ id: "/later", cmd: "sleep 600" });
  expect(await request(31_080)).toBe(before);
});

test("after a wipe, the agent removes what it has left behind, and its volumes are reported as lost", async () => {
  const count = async (script: string) => Number(await host.run(`${script} | wc -l`));
  const leftovers = async () => ({
    processes: await count(`{ pgrep -x -f '${PLAIN_COMMAND}'; pgrep -f '^httpd -f'; }`),
    containers: await count("ctr -n tepui containers ls -q"),
    rules: await count("iptables-save | grep -E 'dnat name|^-A CNI-FORWARD -[sd]'"),
    veths: await count("ip -o link | grep -E ' veth[0-9a-f]{8}'"),
    leases: await count("find /var/lib/cni -name '10.*'"),
  });
  expect(await leftovers()).toEqual({ processes: 3, containers: 2, rules: 2, veths: 2, leases: 1 });
  const [{ id }] = JSON.parse(await run("tepui agents list --json"));
  await cluster.stop(host, "agent", "SIGKILL");
  // The containers' network namespaces are mounted, so rm leaves them.
  await host.run(`rm -rf ${workDir}/* || true`);
  await cluster.start(host, "agent");
  await expect.poll(leftovers, POLL).toEqual({ processes: 0, containers: 0, rules: 0, veths: 0, leases: 0 });
  await expect.poll(problems, POLL).toContain("volume-lost");
  expect(await run("tepui volume ls --json")).toContain("has lost its work directory");

  await run(`tepui agents mark-gone ${id}`);
  await expect.poll(() => run("tepui why /web || true"), POLL).toContain("tepui volume rm web");
  await expect.poll(leftovers, POLL).toMatchObject({ processes: 1, containers: 0 });
  await run("tepui volume rm web");
  await expect.poll(() => request(31_080, "cgi-bin/dns"), POLL).toContain("web.svc.mesos");
});
