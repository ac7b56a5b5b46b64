// One agent's network modules with the table of a large cluster, on a host in a network namespace.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NetworkChange } from "../../../src/contract/cluster-network.ts";
import { type Host, NetworkLab, serviceRow, shell, startAgent } from "../../netns/cluster-network.ts";
import { ensurePrograms } from "../../support/programs.ts";

const [PEERS, SERVICES, BACKENDS] = [8_000, 60, 1_000];
const TIMEOUT_MS = 120_000;

let lab: NetworkLab;
let host: Host;

const prefixOf = (peer: number) => `10.${128 + (peer >> 8)}.${peer & 255}`;
const backendsOf = (service: number) =>
  Array.from({ length: BACKENDS }, (_, i) => `${prefixOf(i)}.${service + 2}`);

beforeAll(async () => {
  await ensurePrograms(["ip", "nft", "iptables", "conntrack", "/usr/lib/cni/bridge"]);
  lab = await NetworkLab.create(1);
  [host] = lab.hosts as [Host];
  const config = {
    range: "10.128.0.0/9",
    virtualRange: "198.18.0.0/15",
    subnet: host.subnet,
    domain: "mesos",
  };
  await host.agent.call("receive", { kind: "network-config", config });
  const peers = Array.from(
    { length: PEERS },
    (_, i): NetworkChange => ({
      kind: "peer",
      subnet: `${prefixOf(i)}.0/24`,
      address: `10.98.${i >> 8}.${i & 255}`,
    }),
  );
  const services = Array.from({ length: SERVICES }, (_, i) => serviceRow(`198.18.1.${i}`, backendsOf(i)));
  await lab.send([...peers, ...services]);
}, TIMEOUT_MS);

afterAll(() => lab.destroy());

test("the agent verifies the routes of all peers", { timeout: TIMEOUT_MS }, async () => {
  await host.agent.call("repair", null);
  expect(await host.agent.call("status", null)).toMatchObject({ problem: null, warnings: [] });
  expect(Number(await shell(host, "ip route | grep -c onlink"))).toBe(PEERS);
});

test("a restarted agent removes a foreign element while its table keeps changing", {
  timeout: TIMEOUT_MS,
}, async () => {
  await host.agent.kill();
  host.agent = startAgent(host);
  let changes = 0;
  const change = () => lab.send([serviceRow("198.18.1.0", backendsOf(0).slice(++changes % 2))]);
  await change();
  const element = "element ip tepui cluster { 10.240.9.9 }";
  await shell(host, `nft add ${element}`);
  const changeAndLookUp = async () => {
    await change();
    return (await shell(host, `nft --check delete ${element} 2>/dev/null || echo removed`)).trim();
  };
  await expect.poll(changeAndLookUp, { timeout: TIMEOUT_MS / 2, interval: 0 }).toBe("removed");
});
