// The agent's side of the cluster network, on hosts in network namespaces whose FORWARD policy is DROP. The tests share
// the hosts and run in order.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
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
const OWN_STATE = /tepui-vxlan|table ip tepui|TEPUI-/;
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

beforeAll(async () => {
  lab = await NetworkLab.create(3);
  [one, two, outsider] = lab.hosts as [Host, Host, Host];
  for (const host of [one, two]) await shell(host, "iptables -P FORWARD DROP; ip link set eth0 mtu 1400");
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
    await shell(two, `nft delete element ip tepui peers { ${outsider.address} }`);
    expect(await tcp(outsider, c.address, 80, SILENCE_MS)).toBe("timeout");
    await shell(two, `nft add element ip tepui peers { ${outsider.address} }`);
    await send([{ kind: "peer", subnet: outsider.subnet, address: null }]);
    expect(await shell(two, "ip route; bridge fdb; nft list set ip tepui peers")).not.toMatch(
      /10\.240\.3\.|10\.99\.0\.3/,
    );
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
    await shell(two, "nft flush ruleset; iptables -P FORWARD DROP");
    expect(await tcp(a, c.address, 80, SILENCE_MS)).toBe("timeout");
    await two.agent.call("repair", null);
    await expectWorkingNetwork();
    expect(nameIn(await tcp(outsider, two.address, 31_080))).toBe("c");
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
    expect(await shell(outsider, "ip link; ip route; nft list tables; iptables -S")).not.toMatch(OWN_STATE);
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
