// Static addresses, 127.0.0.11 and the default sysctls across namespaces, frameworks and agent restarts.
// Guards: access.

import { beforeAll, expect, test } from "vitest";
import { workDirectory } from "../machines/setup-cluster.ts";
import { shareCluster } from "../shared/cluster.ts";
import type { DockerClient } from "./client.ts";
import { type DockerCluster, withDeveloper } from "./cluster.ts";

const POLL = { timeout: 40_000, interval: 500 };
const sharedCluster = shareCluster();
let cluster: DockerCluster;
let east: DockerClient;
let west: DockerClient;

beforeAll(async () => {
  cluster = await withDeveloper(await sharedCluster(), "east");
  await cluster.workstation.run("tepui namespace create west", { env: cluster.admin });
  east = cluster.client;
  west = await cluster.connect("lee", await cluster.member("lee", "west", "developer"));
  for (const client of [east, west]) await client.run("docker pull busybox");
});

const output = async (client: DockerClient, script: string) => (await client.shell(script)).stdout.trim();
const serve = (text: string) => `busybox sh -c 'echo ${text} > /tmp/index.html; exec httpd -f -h /tmp'`;
const lookUp = (name: string) => `nslookup -type=a ${name}. 127.0.0.11 | sed -n 's/^Address: //p'`;
const PROBE = `docker exec probe sh -c "timeout 5 wget -qO- 172.30.0.10; ${lookUp("web")}; ${lookUp("only-west")}"`;

test("two namespaces use the same subnet, also after the agents restart", async () => {
  for (const [name, client] of Object.entries({ east, west }))
    await client.run(`docker network create --subnet 172.30.0.0/24 lan
      docker run -d --name web --network lan --ip 172.30.0.10 --network-alias only-${name} --user 1000 ${serve(name)}
      docker run -d --name probe --network lan busybox sleep 900`);
  const expectOwnServers = async () => {
    await expect.poll(() => output(east, PROBE), POLL).toBe("east\n172.30.0.10");
    await expect.poll(() => output(west, PROBE), POLL).toBe("west\n172.30.0.10\n172.30.0.10");
  };
  await expectOwnServers();
  for (const server of cluster.servers) await cluster.stop(server, "agent", "SIGKILL");
  for (const server of cluster.servers) await cluster.start(server, "agent");
  await expectOwnServers();
  // The restarted agents follow a server to its new address on the cluster network.
  await east.run("docker restart -t 0 web");
  await expectOwnServers();
  await east.run("docker rm -f web");
  await expect.poll(() => output(east, PROBE), POLL).toBe("");
  expect((await east.shell("docker run --rm --network container:web busybox true")).stderr).toContain(
    "No such container: web",
  );
}, 400_000);

test("a stack's task listens on port 80 without root, and finds a service through 127.0.0.11", async () => {
  const base = { image: "busybox", user: "1000", stop_grace_period: "0s" };
  const find = `until a=$$(${lookUp("web")}); [ -n "$$a" ] && wget -qO- $$a; do sleep 0.3; done; exec sleep 900`;
  const services = {
    web: { ...base, command: ["sh", "-c", "echo served > /tmp/index.html; exec httpd -f -h /tmp"] },
    proxy: { ...base, command: ["sh", "-c", find] },
  };
  await east.run(
    `cat > stack.yaml <<'END'\n${JSON.stringify({ services })}\nEND\ndocker stack deploy -c stack.yaml site`,
  );
  await expect.poll(() => output(east, "docker service logs site_proxy"), POLL).toContain("| served");
});

test("a job listens on port 80 without root", async () => {
  await east.run("tepui job run --name low --image busybox --network cluster --user 1000 -- httpd -p 80");
});

test("no agent retains the output of a container with the log driver none", async () => {
  const filesWith = async (word: string) => {
    const search = (server: DockerCluster["servers"][number]) =>
      server.shell(`grep -rlF --include stdout ${word} ${workDirectory(cluster, server)}/slaves`);
    return (await Promise.all(cluster.servers.map(search))).filter(({ stdout }) => stdout !== "").length;
  };
  await east.run("docker run busybox echo retained");
  expect(await east.run("docker run --log-driver none busybox echo discarded")).toBe("discarded\n");
  await expect.poll(() => filesWith("discarded"), POLL).toBe(0);
  expect(await filesWith("retained")).toBe(1);
});
