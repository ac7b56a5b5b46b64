// Connections whose server has vanished without closing them. The tests share two hosts and run in order.
// Guards: access.
import { afterAll, beforeAll, expect, it } from "vitest";
import { VXLAN_DEVICE } from "../../../src/agents/cluster-network/limits.ts";
import { POLICY_MARK } from "../../../src/frameworks/kubernetes/network/policy/guard.ts";
import { policyRuleset } from "../../../src/frameworks/kubernetes/network/policy/ruleset.ts";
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

const [SERVICE, PORT_SERVICE, CLUSTER_IP] = ["198.18.0.1", "198.18.0.2", "10.96.0.9"];
const [PORT, HOST_PORT] = [7000, 31_700];
const BACKEND = "10.240.2.200";

let lab: NetworkLab;
let one: Host;
let two: Host;
let client: Endpoint;

const write = ({ peer }: Endpoint, name: string, host: string, port = PORT) =>
  peer.call("write", { name, host, port, timeoutMs: 10_000 });

async function launchBackend(id: string, name = "cluster"): Promise<Endpoint> {
  const port_mappings = [{ host_port: HOST_PORT, container_port: PORT }];
  const backend = await lab.launch(two, id, [
    { name, ip_addresses: [{ ip_address: BACKEND }], port_mappings },
  ]);
  await backend.peer.call("acknowledge", { port: PORT, bytes: 1 });
  await lab.send([memberRow(backend, [name])]);
  return backend;
}

/** The backend's namespace outlives its link, so it closes no connection. */
async function reboot(id: string): Promise<void> {
  await two.agent.call("remove", id);
  await two.agent.kill();
  await shell(two, `ip link delete ${VXLAN_DEVICE}; nft flush ruleset; conntrack --flush`);
  two.agent = startAgent(two);
  await two.agent.call("status", null);
}

beforeAll(async () => {
  lab = await NetworkLab.create(2);
  [one, two] = lab.hosts as [Host, Host];
  await Promise.all(lab.hosts.map((host) => lab.register(host)));
  client = await lab.launch(one, "client");
  const ports = [
    { protocol: "tcp", port: PORT, backends: [{ address: two.address, port: HOST_PORT }] },
  ] as const;
  await lab.send([
    memberRow(client),
    serviceRow(SERVICE, [BACKEND]),
    { kind: "virtual-address", name: "ports", value: { address: PORT_SERVICE, backends: [], ports } },
  ]);
  // As kube-proxy does.
  const translate = `type nat hook prerouting priority -100; ip daddr ${CLUSTER_IP} dnat to ${BACKEND};`;
  await shell(one, `nft 'table ip proxy { chain services { ${translate} }; }'`);
});

afterAll(() => lab.destroy());

it("resets the connections on every path after the backend's host has rebooted", async () => {
  await launchBackend("first");
  const writeAll = async () => ({
    direct: await write(client, "direct", BACKEND),
    virtualAddress: await write(client, "virtual address", SERVICE),
    fromHost: await write(one, "virtual address", SERVICE),
    virtualPort: await write(client, "virtual port", PORT_SERVICE),
    publishedPort: await write(client, "published port", two.address, HOST_PORT),
    kubernetesService: await write(client, "cluster IP", CLUSTER_IP),
  });
  const paths = await writeAll();
  const onAll = (result: string) => Object.fromEntries(Object.keys(paths).map((path) => [path, result]));
  expect(paths).toEqual(onAll("."));
  await reboot("first");
  expect(await writeAll()).toEqual(onAll("ECONNRESET"));
});

it("keeps the connections of a running backend when the hosts forget them", async () => {
  await launchBackend("second");
  const writeAll = async () => [await write(client, "kept", SERVICE), await write(one, "kept", BACKEND)];
  expect(await writeAll()).toEqual([".", "."]);
  await shell(two, "conntrack --flush");
  expect(await writeAll()).toEqual([".", "."]);
});

it("resets a connection whose address belongs to another network's container, and stays silent to new ones", async () => {
  expect(await write(client, "reused", BACKEND)).toBe(".");
  await reboot("second");
  await launchBackend("third", "tenant");
  await eventually(
    "the old flows to be deleted",
    async () => (await shell(one, `conntrack --dump --reply-src ${BACKEND}`)) === "",
  );
  expect(await write(client, "reused", BACKEND)).toBe("ECONNRESET");
  expect(await client.peer.call("tcp", { host: BACKEND, port: 80, timeoutMs: 300 })).toBe("timeout");
  await two.agent.call("remove", "third");
});

it("resets a connection to an address of a Kubernetes node that no pod has", async () => {
  await launchBackend("pod");
  expect(await write(one, "pod", BACKEND)).toBe(".");
  await reboot("pod");
  const network = { addresses: [BACKEND], range: "10.240.0.0/12", device: VXLAN_DEVICE };
  const table = policyRuleset(network, { policies: [], local: [], endpoints: [], namespaces: new Map() });
  await shell(two, `echo '${table}' | nft --file -`);
  // As `ensureGuard` does.
  const unmarked = `fwmark 0/${POLICY_MARK}`;
  for (const rule of [
    `73 ${unmarked} nop`,
    `71 ${unmarked} iif lo goto 73`,
    `72 ${unmarked} to ${BACKEND} blackhole`,
  ])
    await shell(two, `ip rule add priority ${rule}`);
  expect(await write(one, "pod", BACKEND)).toBe("ECONNRESET");
});
