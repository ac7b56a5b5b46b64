// Downloads over a link with an MTU of 1450, which drops larger packets without an ICMP error.
// Guards: nothing.
import { spawn } from "node:child_process";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Endpoint, type Host, NetworkLab, shell } from "../../netns/cluster-network.ts";
import { eventually } from "../../support/cluster.ts";

const BYTES = 200_000;

let lab: NetworkLab;
let host: Host;
let server: Host;
let stopServer: () => void;

async function download(from: Endpoint): Promise<number> {
  return Number(await shell(from, `timeout 10 busybox nc ${server.address} 81 | wc -c`));
}

beforeAll(async () => {
  lab = await NetworkLab.create(2);
  [host, server] = lab.hosts as [Host, Host];
  await lab.register(host, [host]);
  await shell(server, "iptables -A INPUT -p icmp -j DROP; ip link set eth0 gso_max_segs 1");
  const child = spawn("env", [
    ...server.inside,
    ...`busybox nc -ll -p 81 -e head -c ${BYTES} /dev/zero`.split(" "),
  ]);
  stopServer = () => child.kill("SIGKILL");
  await eventually("the server to listen", async () => (await download(host)) === BYTES);
});

afterAll(async () => {
  stopServer();
  for (const id of ["mtu-old", "mtu-new"]) await host.agent.call("remove", id);
  await lab.destroy();
});

test("new and running containers on the bridge get the host's MTU", async () => {
  const old = await lab.launch(host, "mtu-old", [{ name: "bridge" }]);
  await shell(host, "ip link set eth0 mtu 1450");
  expect(await download(await lab.launch(host, "mtu-new", [{ name: "bridge" }]))).toBe(BYTES);
  await host.agent.call("repair", null);
  expect(await download(old)).toBe(BYTES);
  for (const place of [old, host]) expect(await shell(place, "ip link show up")).not.toContain("mtu 1500");
});

test("a container on the cluster network can use a route with a smaller MTU than its own", async () => {
  await shell(host, "ip link set eth0 mtu 9000");
  const member = await lab.launch(host, "member");
  await shell(host, "ip link set eth0 mtu 1450");
  expect(await shell(member, "ip link show eth0")).toContain("mtu 8950");
  expect(await download(member)).toBe(BYTES);
});
