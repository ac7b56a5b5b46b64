// The agent's side of the cluster network, on hosts in network namespaces whose FORWARD policy is DROP. The tests share
// the hosts and run in order.
// Guards: nothing beyond test/system/network/namespaces.test.ts.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { GUARD_PRIORITY } from "../../../src/agents/cluster-network/limits.ts";
import type { NetworkChange, VirtualPort } from "../../../src/contract/cluster-network.ts";
import {
  type Endpoint,
  type Host,
  memberRow,
  NetworkLab,
  serviceRow,
  shell,
  startAgent,
} from "../../netns/cluster-network.ts";
import { eventually } from "../../support/cluster.ts";

let lab: NetworkLab;
let one: Host;
let two: Host;
/** Not a peer. */
let outsider: Host;
/** a and b run on host one, c on host two. */
let a: Endpoint;
let b: Endpoint;
let c: Endpoint;

const SERVICE = "198.18.0.1";
const OWN_STATE = /tepui-vxlan|table ip tepui|TEPUI-|blackhole|goto/;
/** For connections that must get no response. */
const SILENCE_MS = 300;

const send = (changes: readonly NetworkChange[]) => lab.send(changes, [one, two]);
const tcp = ({ peer }: Endpoint, host: string, port = 80, timeoutMs = 10_000) =>
  peer.call("tcp", { host, port, timeoutMs });
const udp = ({ peer }: Endpoint, host: string, port = 80) =>
  peer.call("udp", { host, port, timeoutMs: SILENCE_MS });
const nameIn = (response: string) => response.split(" ")[0] ?? "";

/** The names of the servers that respond, or the errors, one per connection. */
async function responders(
  from: Endpoint,
  host: string,
  count: number,
  port = 80,
): Promise<readonly string[]> {
  const names: string[] = [];
  for (let i = 0; i < count; i++) names.push(nameIn(await tcp(from, host, port)));
  return names;
}

function portsRow(address: string, ports: readonly VirtualPort[]): NetworkChange {
  return { kind: "virtual-address", name: address, value: { address, backends: [], ports } };
}

async function expectWorkingNetwork(): Promise<void> {
  expect(await tcp(a, c.address)).toBe(`c ${a.address}`);
  expect(await tcp(a, SERVICE)).toBe(`c ${a.address}`);
  expect(await tcp(c, b.address)).toBe(`b ${c.address}`);
}

/** A running agent would undo a change at once. */
async function whileStopped(hosts: readonly Host[], work: () => Promise<void>): Promise<void> {
  await Promise.all(hosts.map(({ agent }) => agent.kill()));
  try {
    await work();
  } finally {
    for (const host of hosts) host.agent = startAgent(host);
    await Promise.all(hosts.map(({ agent }) => agent.call("status", null)));
  }
}

/** The agents of these tests have no periodic check, so only a notification can cause the repair. */
async function expectRepair(host: Host, script: string): Promise<void> {
  const before = await eventually("a single mark", async () => {
    const lines = await describeHost(host);
    // While the agent changes its table, the rules admit both the old mark and the new one.
    return lines.filter((line) => line.startsWith(`${GUARD_PRIORITY}:`)).length === 1 && lines;
  });
  await shell(host, script);
  await expect.poll(() => describeHost(host), { timeout: 20_000 }).toEqual(before);
  await expectWorkingNetwork();
}

async function describeHost(host: Host): Promise<readonly string[]> {
  const text = await shell(
    host,
    `ip -4 route; ip -4 -brief address; ip neighbor show nud permanent; bridge fdb | grep dst || true
    ip rule | sed 's/fwmark [^ ]*//'; cat /proc/sys/net/ipv4/ip_forward; iptables -S TEPUI-CLUSTER-FORWARD || true
    nft list table ip tepui | grep -v -e 0x -e expires || true`,
  ).catch(String);
  return text
    .replaceAll(/elements = \{|[{},]/g, "")
    .split("\n")
    .map((line) => line.trim())
    .sort();
}

beforeAll(async () => {
  lab = await NetworkLab.create(3);
  [one, two, outsider] = lab.hosts as [Host, Host, Host];
  for (const host of [one, two]) await shell(host, "iptables -P FORWARD DROP; ip link set eth0 mtu 1400");
  // As on RHEL.
  await shell(two, "echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter");
  await Promise.all([one, two].map((host) => lab.register(host, [one, two])));
  await Promise.all(lab.hosts.map(({ peer }) => peer.call("listen", { name: "host", port: 31_000 })));
});

afterAll(() => lab.destroy());

describe("containers", () => {
  it("leaves the host alone until the network is used", async () => {
    expect(await one.agent.call("status", null)).toMatchObject({ problem: null, address: one.address });
    expect(await shell(one, "ip link; nft list tables; iptables -S")).not.toMatch(OWN_STATE);
  });

  it("reach each other with their own addresses, and hosts reach them", async () => {
    const published = [{ name: "cluster", port_mappings: [{ host_port: 31_080, container_port: 80 }] }];
    [a, c] = await Promise.all([lab.launch(one, "a"), lab.launch(two, "c", published)]);
    b = await lab.launch(one, "b");
    await send([...[a, b, c].map((each) => memberRow(each)), serviceRow(SERVICE, [c.address])]);
    await expectWorkingNetwork();
    expect(await tcp(a, b.address)).toBe(`b ${a.address}`);
    expect(await tcp(one, c.address)).toBe("c 10.240.1.1");
    expect(await tcp(one, a.address)).toBe("a 10.240.1.1");
    expect(await shell(a, "ip link show eth0")).toContain("mtu 1350");
  });

  it("are masqueraded outside the network, and publish ports", async () => {
    expect(await tcp(a, outsider.address, 31_000)).toBe(`host ${one.address}`);
    expect(await tcp(outsider, two.address, 31_080)).toBe(`c ${outsider.address}`);
    for (const from of [a, c, two]) expect(nameIn(await tcp(from, two.address, 31_080))).toBe("c");
  });

  it("are not reachable from a host that is not a peer, with or without a tunnel", async () => {
    await shell(outsider, `ip route add ${two.subnet} via ${two.address}`);
    expect(await tcp(outsider, c.address, 80, SILENCE_MS)).toBe("timeout");
    await shell(outsider, `ip route del ${two.subnet}`);
    await lab.register(outsider);
    await lab.send([serviceRow(SERVICE, [])], [outsider]);
    // The route back exists, so only the check of the sender can stop the connection.
    await send([{ kind: "peer", subnet: outsider.subnet, address: outsider.address }]);
    expect(await tcp(outsider, c.address)).toBe("c 10.240.3.1");
    await whileStopped([two], async () => {
      await shell(two, `nft delete element ip tepui peers { ${outsider.address} }`);
      expect(await tcp(outsider, c.address, 80, SILENCE_MS)).toBe("timeout");
    });
    await send([{ kind: "peer", subnet: outsider.subnet, address: null }]);
    expect(await shell(two, "ip route; bridge fdb; nft list set ip tepui peers")).not.toMatch(
      /10\.240\.3\.|10\.99\.0\.3/,
    );
  });

  it("are refused by the whole subnet of a removed agent, and by no other", async () => {
    const value = { addresses: [], subnet: "10.240.9.0/24", hosts: [], ports: [] };
    const attempt = (host: string) => tcp(a, host, 80, SILENCE_MS);
    await send([{ kind: "fence", id: "removed", value }]);
    for (const host of ["10.240.9.2", "10.240.9.254"]) expect(await tcp(a, host)).toBe("ECONNREFUSED");
    for (const host of ["10.240.8.254", "10.240.10.2"]) expect(await attempt(host)).toBe("timeout");
    await send([{ kind: "fence", id: "removed", value: null }]);
    expect(await attempt("10.240.9.2")).toBe("timeout");
  });

  it("reach each other only if they share a network", async () => {
    const [both, back] = await Promise.all([
      lab.launch(one, "both", [{ name: "cluster" }, { name: "back" }]),
      lab.launch(two, "back", [{ name: "back" }]),
    ]);
    const rows = [memberRow(both, ["cluster", "back"]), memberRow(back, ["back"])];
    await send([...rows, serviceRow("198.18.0.2", [back.address])]);
    expect(await tcp(both, back.address)).toBe(`back ${both.address}`);
    expect(await tcp(both, "198.18.0.2")).toBe(`back ${both.address}`);
    expect(await tcp(back, both.address)).toBe(`both ${back.address}`);
    expect(nameIn(await tcp(both, c.address))).toBe("c");
    expect(nameIn(await tcp(one, back.address))).toBe("back");
    const isolated = [
      [a, back.address],
      [a, "198.18.0.2"],
      [c, back.address],
      [back, c.address],
      [back, SERVICE],
    ] as const;
    for (const [from, to] of isolated) expect(await tcp(from, to, 80, SILENCE_MS)).toBe("timeout");
    await two.agent.call("remove", "back");
    await eventually(
      "the network's set to be removed",
      async () => !(await shell(two, "nft --terse list sets")).includes("network_"),
    );
  });
});

describe("virtual addresses", () => {
  it("spread connections over all backends, including the client itself", async () => {
    await send([serviceRow("198.18.0.3", [a.address, b.address, c.address])]);
    for (const from of [a, one])
      expect(new Set(await responders(from, "198.18.0.3", 60))).toEqual(new Set(["a", "b", "c"]));
  });

  it("reject connections at once without a backend", async () => {
    await send([serviceRow("198.18.0.3", [])]);
    for (const from of [a, one]) expect(await tcp(from, "198.18.0.3")).toBe("ECONNREFUSED");
  });

  it("translate ports, for backends on the cluster network, the host network and the bridge", async () => {
    const port_mappings = [{ host_port: 31_081, container_port: 80 }];
    const bridged = await lab.launch(one, "bridged", [{ name: "bridge", port_mappings }]);
    // The bridge's address leases are outside the lab's directory.
    onTestFinished(() => one.agent.call("remove", "bridged"));
    const backends = [
      { address: c.address, port: 80 },
      { address: one.address, port: 31_000 },
      { address: one.address, port: 31_081 },
    ];
    await send([portsRow("198.18.0.4", [{ protocol: "tcp", port: 5432, backends }])]);
    for (const from of [a, c, one, two, bridged])
      expect(new Set(await responders(from, "198.18.0.4", 60, 5432))).toEqual(
        new Set(["c", "host", "bridged"]),
      );
    expect(await tcp(a, "198.18.0.4", 80)).toBe("ECONNREFUSED");
    await send([
      portsRow("192.0.2.7", [{ protocol: "tcp", port: 1, backends: [{ address: c.address, port: 80 }] }]),
    ]);
    expect(await tcp(a, "192.0.2.7", 1)).toBe(`c ${a.address}`);
  });

  it("outside their range do not capture the host's own connections", async () => {
    const ports = [{ protocol: "tcp", port: 31_000, backends: [{ address: c.address, port: 80 }] }] as const;
    await send([portsRow(outsider.address, ports)]);
    expect(nameIn(await tcp(a, outsider.address, 31_000))).toBe("c");
    expect(nameIn(await tcp(one, outsider.address, 31_000))).toBe("host");
  });

  it("set a backend aside after one reset, unless all have failed", async () => {
    await c.peer.call("listen", { name: "c", port: 81 });
    await send([serviceRow("198.18.0.5", [b.address, c.address])]);
    for (const from of [a, two]) {
      const names = await responders(from, "198.18.0.5", 40, 81);
      expect(names.filter((name) => name !== "c")).toEqual(["ECONNREFUSED"]);
    }
    expect(new Set(await responders(a, "198.18.0.5", 30, 82))).toEqual(new Set(["ECONNREFUSED"]));
    await b.peer.call("listen", { name: "b", port: 82 });
    await c.peer.call("listen", { name: "c", port: 82 });
    expect(["b", "c"]).toContain(nameIn(await tcp(a, "198.18.0.5", 82)));
  });

  it("set a silent backend aside, and complete the connection with another", async () => {
    const silent = await lab.launch(two, "silent");
    await shell(silent, "iptables -P INPUT DROP");
    await send([memberRow(silent), serviceRow("198.18.0.6", [silent.address, c.address])]);
    expect(new Set(await responders(a, "198.18.0.6", 40))).toEqual(new Set(["c"]));
    expect(await shell(one, "nft list set ip tepui failed")).toContain(`${silent.address} . 80`);
  });

  it("move a UDP flow off a removed backend", async () => {
    const rows = ({ address }: Endpoint) => [
      serviceRow("198.18.0.7", [address]),
      portsRow("198.18.0.8", [{ protocol: "udp", port: 53, backends: [{ address, port: 80 }] }]),
    ];
    for (const [name, backend] of Object.entries({ b, c })) {
      await send(rows(backend));
      await eventually(`the flow to reach ${name}`, async () => nameIn(await udp(a, "198.18.0.7")) === name);
      await eventually(
        `the port's flow to reach ${name}`,
        async () => nameIn(await udp(a, "198.18.0.8", 53)) === name,
      );
    }
  });

  it("have needed only incremental changes", async () => {
    for (const { agent } of [one, two]) expect((await agent.call("status", null)).warnings).toEqual([]);
  });
});

describe("the host's state", () => {
  it("outlives the agent process, and a new process keeps the device", async () => {
    const device = await shell(one, "ip -oneline link show tepui-vxlan");
    await one.agent.kill();
    await expectWorkingNetwork();
    one.agent = startAgent(one);
    let isStarting = true;
    const started = one.agent.call("status", null).finally(() => {
      isStarting = false;
    });
    while (isStarting) await expectWorkingNetwork();
    expect(await started).toMatchObject({ problem: null });
    await expectWorkingNetwork();
    expect(await shell(one, "ip -oneline link show tepui-vxlan")).toBe(device);
  });

  it("is restored after a firewall reload", async () => {
    await whileStopped([two], async () => {
      await shell(two, "nft flush ruleset; iptables -P FORWARD DROP");
      expect(await tcp(a, c.address, 80, SILENCE_MS)).toBe("timeout");
    });
    await two.agent.call("repair", null);
    await expectWorkingNetwork();
    expect(nameIn(await tcp(outsider, two.address, 31_080))).toBe("c");
  });

  it.each([
    "nft flush ruleset",
    "nft flush table ip tepui",
    "nft add element ip tepui cluster { 10.240.9.9 }; nft flush set ip tepui peers",
    "echo 0 > /proc/sys/net/ipv4/ip_forward",
    "ip link set tepui-vxlan down; ip link set tepui-vxlan up",
    "ip link delete tepui-vxlan",
    "ip address flush dev tepui-vxlan",
    "ip route flush root 10.240.0.0/12",
    "ip neighbor flush dev tepui-vxlan nud permanent",
    "bridge fdb replace 02:54:0a:f0:02:01 dev tepui-vxlan dst 10.99.0.77",
    "bridge fdb add 02:54:0a:f0:09:01 dev tepui-vxlan dst 10.99.0.77",
    "ip route add 10.240.9.0/24 via 10.240.9.1 dev tepui-vxlan onlink",
    "ip rule delete priority 74",
    "ip rule delete priority 76",
    "for link in $(ip -brief link | grep -o '^veth[^@]*'); do ip link set $link down; done",
    `for file in /proc/sys/net/ipv4/conf/veth*/forwarding; do echo 0 > $file; done
    until ! grep -q 0 /proc/sys/net/ipv4/conf/veth*/forwarding; do [ $((i += 1)) -lt 100 ] || exit 1; sleep 0.1; done`,
  ])("is repaired after %s", (script) => expectRepair(one, script));

  it("keeps a TCP connection that has unacknowledged data during a firewall reload", async () => {
    const target = { host: c.address, port: 7081, bytes: 10_000, timeoutMs: 20_000 };
    await c.peer.call("acknowledge", target);
    expect(await a.peer.call("upload", target)).toBe(true);
    const dropResponses = `chain forward { type filter hook forward priority 0; tcp sport 7081 drop; }`;
    await shell(two, `nft 'table ip lossy { ${dropResponses}; }'`);
    const uploaded = a.peer.call("upload", target);
    await sleep(300);
    await shell(one, "nft flush ruleset");
    await one.agent.call("repair", null);
    // Conntrack starts again, and sees only the retransmission of the first segment.
    await sleep(3_000);
    await shell(two, "nft delete table ip lossy");
    expect(await uploaded).toBe(true);
  });

  it("is not rebuilt because of the agent's own changes", async () => {
    const handle = () => shell(one, "nft --handle --terse list table ip tepui | grep ^table");
    let backend = a;
    // The notifications of the previous test may still cause a rebuild.
    await eventually("a change without a rebuild", async () => {
      const before = await handle();
      backend = backend === a ? b : a;
      await send([serviceRow("198.18.0.3", [backend.address])]);
      await sleep(1_500);
      return (await handle()) === before;
    });
  });

  it("is restored after the whole ruleset is saved with nft and loaded", async () => {
    const saved = `${two.directory}/all.nft`;
    await shell(two, `{ echo flush ruleset; nft list ruleset; } > ${saved}; nft --file ${saved}`);
    await two.agent.call("repair", null);
    await expectWorkingNetwork();
    expect(await shell(two, "iptables -S; iptables -t nat -S")).toContain(`--to-destination ${c.address}:80`);
    expect(nameIn(await tcp(outsider, two.address, 31_080))).toBe("c");
  });

  it("is reported while no agent repairs it", async () => {
    const inspector = startAgent({ ...one, directory: `${one.directory}-inspector` });
    onTestFinished(() => inspector.kill());
    const faults = () => inspector.call("faults", one.directory);
    expect(await faults()).toEqual([]);
    await whileStopped([one], async () => {
      await shell(
        one,
        "nft flush ruleset; ip link set tepui-vxlan down; echo 0 > /proc/sys/net/ipv4/ip_forward",
      );
      expect(await faults()).toEqual([
        "the nftables table ip tepui is missing or is a saved copy",
        "the device tepui-vxlan is down or has other settings",
        "routes or neighbors of tepui-vxlan are missing or stale",
        "the sysctl net.ipv4.ip_forward is 0",
      ]);
    });
    expect(await faults()).toEqual([]);
  });

  it("keeps networks apart while the table is missing or an old copy, with or without an agent", async () => {
    const tenant = await lab.launch(one, "tenant", [{ name: "tenant" }]);
    const saved = `${one.directory}/saved.nft`;
    // In the copy, the address still belongs to a member of `cluster`.
    await whileStopped([one], async () => {
      await shell(
        one,
        `nft add element ip tepui cluster { ${tenant.address} }; nft list table ip tepui > ${saved}`,
      );
    });
    const reloads = ["nft flush ruleset", `nft 'flush ruleset; include "${saved}"'`];
    const flood = (from: Endpoint, name: string, to: readonly Endpoint[]) =>
      from.peer.call("flood", { name, hosts: to.map(({ address }) => address) });
    await Promise.all([flood(tenant, "tenant", [a, c]), flood(a, "a", [tenant, b]), flood(c, "c", [tenant])]);
    for (const script of [...reloads, `nft --file ${saved}`]) await expectRepair(one, script);
    await whileStopped([one, two], async () => {
      await shell(two, "nft flush ruleset");
      for (const script of [`nft --file ${saved}`, ...reloads]) {
        await shell(one, script);
        await sleep(SILENCE_MS);
      }
    });
    await expectWorkingNetwork();
    await Promise.all([tenant, a, c].map((each) => flood(each, "", [])));
    const received = await Promise.all([tenant, a, c, b].map(({ peer }) => peer.call("flooders", null)));
    expect(received).toEqual([[], [], [], ["a"]]);
  });

  it("has no flow of a removed container when another network's container gets its address", async () => {
    const on = (name: string) => [{ name, ip_addresses: [{ ip_address: "10.240.1.200" }] }];
    const first = await lab.launch(one, "first", on("cluster"));
    await send([memberRow(first)]);
    for (const from of [a, c]) expect(nameIn(await udp(from, first.address))).toBe("first");
    await one.agent.call("remove", "first");
    const second = await lab.launch(one, "second", on("tenant"));
    expect(second.address).toBe(first.address);
    expect(await udp(a, second.address)).toBe("timeout");
    await send([memberRow(second, ["tenant"])]);
    await eventually("the remote flow to end", async () => (await udp(c, second.address)) === "timeout");
  });

  it("has no UDP flow that began while the table was missing", async () => {
    await send([serviceRow("198.18.0.9", [c.address])]);
    await whileStopped([one], async () => {
      await shell(one, "nft flush ruleset; iptables -t nat -A POSTROUTING -s 192.0.2.1 -j MASQUERADE");
      expect(await udp(one, "198.18.0.9")).toBe("timeout");
    });
    await eventually("the flow to reach c", async () => nameIn(await udp(one, "198.18.0.9")) === "c");
  });

  it("follows a new address of the host, and reports the loss of the old one", async () => {
    const move = async (from: string, to: string) => {
      await shell(two, `ip address del ${from}/24 dev eth0; ip address add ${to}/24 dev eth0`);
      await expect
        .poll(async () => (await two.agent.call("status", null)).problem, { timeout: 20_000 })
        .toContain(`no interface has the agent's address ${from}`);
      await two.agent.kill();
      two.agent = startAgent({ ...two, address: to });
      await send([{ kind: "peer", subnet: two.subnet, address: to }]);
      expect(await two.agent.call("status", null)).toMatchObject({ problem: null, address: to });
      await expectWorkingNetwork();
      expect(await shell(one, "bridge fdb; nft list set ip tepui peers")).not.toMatch(
        new RegExp(`${from}\\b`),
      );
    };
    await move(two.address, "10.99.0.77");
    await move("10.99.0.77", two.address);
  });

  it("is rebuilt from the work directory without a master, as after a reboot", async () => {
    await one.agent.kill();
    await shell(one, "ip link delete tepui-vxlan; nft flush ruleset");
    one.agent = startAgent(one);
    await one.agent.call("status", null);
    await expectWorkingNetwork();
  });

  it("belongs to one agent", async () => {
    const second = startAgent({ ...one, directory: `${one.directory}-second` });
    expect((await second.call("status", null)).problem).toContain("another agent on this host");
    await second.call("leave", null);
    await second.kill();
    await expectWorkingNetwork();
  });

  it("is removed when the agent leaves the cluster", async () => {
    await outsider.agent.call("leave", null);
    expect(await shell(outsider, "ip link; ip route; ip rule; nft list tables; iptables -S")).not.toMatch(
      OWN_STATE,
    );
  });

  it("is removed when a saved copy of the table appears on a host that has no use for it", async () => {
    await outsider.agent.kill();
    await shell(outsider, `nft --file ${one.directory}/saved.nft`);
    outsider.agent = startAgent(outsider);
    await outsider.agent.call("status", null);
    expect(await shell(outsider, "nft list tables")).not.toMatch(OWN_STATE);
  });

  it("is not created while a range overlaps with a route", async () => {
    await outsider.agent.kill();
    await shell(outsider, "ip route add 10.250.0.0/16 dev eth0");
    outsider.agent = startAgent(outsider);
    await lab.register(outsider);
    const problem = "range 10.240.0.0/12 overlaps with the route 10.250.0.0/16 on eth0";
    expect((await outsider.agent.call("status", null)).problem).toContain(problem);
    await expect(lab.launch(outsider, "d")).rejects.toThrow(problem);
    expect(await shell(outsider, "ip link; nft list tables")).not.toMatch(OWN_STATE);
    await shell(outsider, "ip route del 10.250.0.0/16");
    await outsider.agent.call("repair", null);
    expect((await outsider.agent.call("status", null)).problem).toBeNull();
  });
});
