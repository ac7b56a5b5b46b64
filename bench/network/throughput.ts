// Compares the TCP throughput between containers on two agents with that over a VXLAN made by hand. The hand-made one
// has hosts of its own, with a bridge and no netfilter rules, so it pays for no connection tracking.
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  type Endpoint,
  type Host,
  memberRow,
  type NetworkLab,
  serviceRow,
  shell,
} from "../../test/netns/cluster-network.ts";
import { labName } from "../../test/netns/leftovers.ts";

type Place = Pick<Endpoint, "inside" | "address">;

export const BASELINE = "hand-made VXLAN";
const VIRTUAL_ADDRESS = "198.19.255.1";

/** @returns Gbit/s of each run, by network */
export async function measureThroughput(
  lab: NetworkLab,
  seconds: number,
  rounds: number,
): Promise<Readonly<Record<string, readonly number[]>>> {
  const [one, two, , plainOne, plainTwo] = lab.hosts as [Host, Host, Host, Host, Host];
  const [client, server] = await Promise.all([lab.launch(one, "client"), lab.launch(two, "server")]);
  await lab.send(
    [memberRow(client), memberRow(server), serviceRow(VIRTUAL_ADDRESS, [server.address])],
    [one, two],
  );
  const [left, right] = lab.hosts.slice(5) as [Host, Host];
  await lab.registerEncrypted([left, right]);
  const encrypted = await Promise.all([lab.launch(left, "left"), lab.launch(right, "right")]);
  await lab.send(
    encrypted.map((each) => memberRow(each)),
    [left, right],
  );
  const isKernel = (await shell(left, "ip link show type wireguard")).trim() !== "";
  const paths: readonly (readonly [name: string, from: Place, to: Place])[] = [
    [BASELINE, await plainContainer(plainOne, plainTwo, 1), await plainContainer(plainTwo, plainOne, 2)],
    ["container to container", client, server],
    ["container to virtual address", client, { ...server, address: VIRTUAL_ADDRESS }],
    [`container to container, ${isKernel ? "WireGuard" : "wireguard-go"}`, ...encrypted],
  ];
  const results: Record<string, number[]> = Object.fromEntries(paths.map(([name]) => [name, []]));
  for (let round = 0; round < rounds; round++)
    for (const [name, from, to] of paths) results[name]?.push(await iperf(from, to, seconds));
  return results;
}

/** A container behind a bridge, on a host that routes the other host's subnet through a VXLAN device. */
async function plainContainer(host: Host, other: Host, index: 1 | 2): Promise<Place> {
  const name = `${labName()}-plain-${index}`;
  await shell({ inside: ["env"] }, `ip netns add ${name}`);
  await shell(
    host,
    `ip link add vx type vxlan id 1 dstport 4789 local ${host.address} remote ${other.address} dev eth0
    ip address add 172.30.0.${index}/24 dev vx; ip link set vx up
    ip route add 172.30.${3 - index}.0/24 via 172.30.0.${3 - index}
    ip link add br0 mtu 1450 up type bridge; ip address add 172.30.${index}.1/24 dev br0
    ip link add veth0 mtu 1450 type veth peer name eth0 mtu 1450 netns ${name}; ip link set veth0 master br0 up
    echo 1 > /proc/sys/net/ipv4/ip_forward`,
  );
  const place = { inside: ["nsenter", `--net=/run/netns/${name}`], address: `172.30.${index}.2` };
  await shell(
    place,
    `ip address add ${place.address}/24 dev eth0; ip link set eth0 up; ip route add default via 172.30.${index}.1`,
  );
  return place;
}

async function iperf(from: Place, to: Place, seconds: number): Promise<number> {
  const [program = "", ...args] = [...to.inside, "iperf3", "--server", "--one-off", "--forceflush"];
  const server = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
  const exited = once(server, "exit");
  try {
    await once(server.stdout, "data");
    const report = JSON.parse(await shell(from, `iperf3 --json --client ${to.address} --time ${seconds}`));
    return report.end.sum_received.bits_per_second / 1e9;
  } finally {
    server.kill();
    await exited;
  }
}
