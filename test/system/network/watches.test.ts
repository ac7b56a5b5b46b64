// An agent of a large cluster finds out what its containers use, on hosts in network namespaces. The tests run in order.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NetworkChange } from "../../../src/contract/cluster-network.ts";
import { WATCHING_AGENTS_MIN } from "../../../src/contract/network-table/limits.ts";
import {
  type Endpoint,
  type Host,
  memberRow,
  NetworkLab,
  shell,
  startAgent,
} from "../../netns/cluster-network.ts";
import { eventually } from "../../support/cluster.ts";
import { ensurePrograms } from "../../support/programs.ts";

const [SERVICE, OTHER_SERVICE] = ["198.18.0.1", "198.18.0.2"];
const POLL = { timeout: 20_000 };

let lab: NetworkLab;
let one: Host;
let two: Host;
let client: Endpoint;
let older: Endpoint;

const watched = () => one.agent.call("watched", null);
const confirm = () => one.agent.call("receive", { kind: "network-table", step: "watched" });

async function responders(from: Endpoint, host: string, count: number): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  for (let i = 0; i < count; i++)
    names.add((await from.peer.call("tcp", { host, port: 80, timeoutMs: 10_000 })).split(" ")[0] ?? "");
  return names;
}

beforeAll(async () => {
  await ensurePrograms(["ip", "nft", "iptables", "conntrack", "/usr/lib/cni/bridge"]);
  lab = await NetworkLab.create(2);
  [one, two] = lab.hosts as [Host, Host];
  await Promise.all(lab.hosts.map((host) => lab.register(host)));
  const peers = Array.from(
    { length: WATCHING_AGENTS_MIN },
    (_, i): NetworkChange => ({ kind: "peer", subnet: `10.241.${i}.0/24`, address: `10.98.0.${i + 1}` }),
  );
  await lab.send(peers, [one]);
  [client, older] = await Promise.all([lab.launch(one, "client"), lab.launch(two, "older")]);
  const newer = await lab.launch(two, "newer");
  const services = [SERVICE, OTHER_SERVICE].map((address): NetworkChange => {
    const value = { address, backends: [older.address, newer.address], ports: [], stable: [newer.address] };
    return { kind: "virtual-address", name: `${address}.svc`, value };
  });
  await lab.send([memberRow(older), memberRow(newer), ...services]);
  await confirm();
  await eventually("the reports to start", async () => (await watched()) !== null);
  await confirm();
}, 120_000);

afterAll(() => lab.destroy());

test("a container uses the stable backends until the leader has confirmed the watch", async () => {
  expect(await responders(client, SERVICE, 30)).toEqual(new Set(["newer"]));
  await expect.poll(watched, POLL).toEqual([SERVICE]);
  await confirm();
  expect(await responders(client, SERVICE, 40)).toEqual(new Set(["older", "newer"]));
});

test("the host's connections count too", async () => {
  expect(await responders(one, OTHER_SERVICE, 30)).toEqual(new Set(["newer"]));
  await expect.poll(watched, POLL).toEqual([SERVICE, OTHER_SERVICE]);
  await confirm();
});

test("a direct connection makes the agent watch the container's network, although isolation drops it", async () => {
  await lab.send([{ kind: "member", address: older.address, value: null }], [one]);
  expect(await client.peer.call("tcp", { host: older.address, port: 80, timeoutMs: 300 })).toBe("timeout");
  await expect.poll(watched, POLL).toEqual([SERVICE, OTHER_SERVICE, "cluster"]);
});

test("a freed address stays leased, also after a restart of the agent", async () => {
  const lease = () =>
    shell(one, `cat ${one.directory}/cluster-network/leases/tepui-cluster/${client.address}`);
  await one.agent.call("remove", "client");
  expect(await lease()).toContain("quarantine");
  await one.agent.kill();
  one.agent = startAgent(one);
  await lab.launch(one, "next");
  expect(await lease()).toContain("quarantine");
  expect(await one.agent.call("status", null)).toMatchObject({ problem: null, warnings: [] });
});
