// Containers on a host with a real firewalld. The tests share the hosts and run in order.
// Guards: access.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type Endpoint,
  type Host,
  memberRow,
  NetworkLab,
  serviceRow,
  shell,
  startAgent,
} from "../../netns/cluster-network.ts";
import { type Firewalld, firewallCmd, startFirewalld } from "../../netns/firewalld.ts";

const [OPEN, CLOSED] = [31_005, 9_000];
const SERVICE = "198.18.0.1";
/** A virtual address that a framework has chosen. */
const CHOSEN = "192.0.2.7";

let lab: NetworkLab;
let firewalld: Firewalld;
let host: Host;
let other: Host;
let remote: Endpoint;
let member: Endpoint;
let bridged: Endpoint;
let custom: Endpoint;

const configure = (args: string) => firewallCmd(firewalld, args);
const repair = () => host.agent.call("repair", null);

async function reaches({ peer }: Endpoint, address: string, port: number): Promise<boolean> {
  return /^\w+ \d+\./.test(await peer.call("tcp", { host: address, port, timeoutMs: 5_000 }));
}

async function expectFirewallToDecide(containers: readonly Endpoint[]): Promise<void> {
  for (const each of containers) {
    const gateway = each.address.replace(/\d+$/, "1");
    const found = {
      outgoing: await reaches(each, other.address, OPEN),
      dns: await reaches(each, gateway, 53),
      open: await reaches(each, host.address, OPEN),
      closed: (await reaches(each, host.address, CLOSED)) || (await reaches(each, gateway, CLOSED)),
    };
    expect(found, each.address).toEqual({ outgoing: true, dns: true, open: true, closed: false });
  }
}

beforeAll(async () => {
  lab = await NetworkLab.create(2);
  [host, other] = lab.hosts as [Host, Host];
  await host.agent.kill();
  firewalld = await startFirewalld(host);
  // Every rejection gets its ICMP error, so that no test waits for a timeout.
  await shell(host, "echo 0 > /proc/sys/net/ipv4/icmp_ratemask");
  await configure("--add-port=31000-32000/tcp --add-port=4789/udp");
  await configure("--remove-service=ssh --remove-service=dhcpv6-client");
  await shell(host, "iptables -A INPUT -s 192.0.2.1 -j DROP");
  const ipam = { type: "host-local", subnet: "10.77.0.0/24", routes: [{ dst: "0.0.0.0/0" }] };
  const plugins = [{ type: "bridge", isGateway: true, ipMasq: true, ipam }, { type: "firewall" }];
  await mkdir(`${host.directory}/cni`, { recursive: true });
  await writeFile(
    `${host.directory}/cni/custom.conflist`,
    JSON.stringify({ cniVersion: "0.4.0", name: "custom", plugins }),
  );
  host.mounts = firewalld.inside;
  host.agent = startAgent({ ...host, inside: firewalld.inside });
  for (const each of lab.hosts) {
    await lab.register(each);
    for (const port of [53, OPEN, CLOSED]) await each.peer.call("listen", { name: "host", port });
  }
  const port_mappings = [{ host_port: 8_080, container_port: 80 }];
  bridged = await lab.launch(host, "bridged", [{ name: "bridge", port_mappings }]);
  custom = await lab.launch(host, "custom", [{ name: "custom" }]);
  [member, remote] = await Promise.all([lab.launch(host, "member"), lab.launch(other, "remote")]);
  await lab.send([memberRow(member), memberRow(remote)]);
}, 180_000);

afterAll(async () => {
  firewalld?.stop();
  await lab?.destroy();
});

test("containers on every kind of network work, and reach only the host's open ports", async () => {
  await expectFirewallToDecide([member, bridged, custom]);
  expect(await reaches(remote, member.address, 80)).toBe(true);
  expect(await reaches(member, remote.address, 80)).toBe(true);
  expect(await reaches(other, host.address, 8_080)).toBe(true);
  expect(await reaches(remote, "10.240.1.1", CLOSED)).toBe(false);
  await shell(other, `ip route add ${bridged.address} via ${host.address}`);
  expect(await reaches(other, bridged.address, 80)).toBe(false);
  await shell(other, `ip route delete ${bridged.address}`);
});

test("the operator's runtime settings survive the creation of the policies", async () => {
  expect(await configure("--list-all")).toMatch(/services: *\n +ports: .*31000-32000/);
  expect(await shell(host, "iptables -S INPUT")).toContain("192.0.2.1");
});

test("a virtual address leads only to open ports", async () => {
  const ports = [OPEN, CLOSED].map((port) => ({
    protocol: "tcp" as const,
    port,
    backends: [{ address: host.address, port }],
  }));
  await lab.send([
    serviceRow(SERVICE, [host.address]),
    { kind: "virtual-address", name: CHOSEN, value: { address: CHOSEN, backends: [], ports } },
  ]);
  for (const from of [member, bridged])
    for (const address of [SERVICE, CHOSEN])
      expect([await reaches(from, address, OPEN), await reaches(from, address, CLOSED)]).toEqual([
        true,
        false,
      ]);
  const rule = `rule family=ipv4 source address=10.240.0.0/12 port port=${CLOSED} protocol=tcp accept`;
  for (const action of ["add", "remove"]) {
    await configure(`--${action}-rich-rule='${rule}'`);
    await repair();
    expect(await reaches(member, SERVICE, CLOSED)).toBe(action === "add");
  }
});

test("with iptables instead, no virtual address opens a port, but an executor's own NAT rule does", async () => {
  const ports = [OPEN, CLOSED].map((port) => ({
    protocol: "tcp" as const,
    port,
    backends: [{ address: other.address, port }],
  }));
  await lab.send([
    { kind: "virtual-address", name: CHOSEN, value: { address: CHOSEN, backends: [], ports } },
  ]);
  await shell(
    other,
    `iptables -A INPUT -p tcp --dport ${CLOSED} -j REJECT
    iptables -t nat -A PREROUTING -d 192.0.2.8 -j DNAT --to-destination ${other.address}`,
  );
  expect(await reaches(remote, CHOSEN, OPEN)).toBe(true);
  expect(await reaches(remote, CHOSEN, CLOSED)).toBe(false);
  expect(await reaches(remote, "192.0.2.8", CLOSED)).toBe(true);
  // Rewriting the chain would reset its counters.
  await other.agent.call("repair", null);
  expect(await shell(other, "iptables -S TEPUI-CLUSTER-INPUT -v")).toMatch(/DNAT -c [1-9]/);
});

test("the containers that an earlier release made trusted lose that access", async () => {
  const foreign = "10.88.0.2";
  const addresses = [member.address, bridged.address, custom.address, foreign];
  await configure("--remove-source=10.209.0.0/16 || true");
  await configure(`--zone=trusted ${addresses.map((each) => `--add-source=${each}/32`).join(" ")}`);
  expect(await reaches(bridged, host.address, CLOSED)).toBe(true);
  await repair();
  await expectFirewallToDecide([member, bridged, custom]);
  expect(await configure("--zone=trusted --list-sources")).toBe(`${foreign}/32`);
});

test("no Kubernetes node makes its pods trusted, even if an earlier release configured it", async () => {
  const file = `${(await host.agent.call("delegate", "node"))?.cniConfigDir}/tepui-cluster.conflist`;
  const text = await readFile(file, "utf8");
  expect(text).not.toContain('"firewall"');
  await writeFile(file, text.replace(/\]\}$/, ',{"type":"firewall"}]}'));
  await host.agent.call("delegate", "node");
  expect(await readFile(file, "utf8")).toBe(text);
});

test("a container's rules are removed with it, and the cluster network survives a reload without the agent", async () => {
  await host.agent.call("remove", "custom");
  expect(await shell(host, "nft list table inet firewalld")).not.toContain(custom.address);
  await host.agent.kill();
  await configure("--reload");
  await configure(`--add-port=${OPEN}/tcp`);
  await expectFirewallToDecide([member]);
  // The reload has flushed the bridge's iptables rules.
  host.agent = startAgent({ ...host, inside: firewalld.inside });
  await repair();
  await expectFirewallToDecide([bridged]);
});
