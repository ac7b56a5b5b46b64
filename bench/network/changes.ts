// Times the changes of backends, from the leader's frame until the kernel has them.
import { setTimeout as sleep } from "node:timers/promises";
import type { NetworkChange } from "../../src/contract/cluster-network.ts";
import { type Host, memberRow, type NetworkLab, serviceRow } from "../../test/netns/cluster-network.ts";

const BACKENDS_PER_SERVICE = 3;
/** The agents' nftables monitors read each loaded element afterwards, on the cores that all hosts share. */
const SETTLE_MS_PER_SERVICE = 0.5;

function virtualAddress(service: number): string {
  return `198.18.${service >> 8}.${service & 255}`;
}

/** An address on an agent that does not exist. */
function backendAddress(index: number): string {
  return `10.${241 + (index >> 16)}.${(index >> 8) & 255}.${index & 255}`;
}

function instanceRow(address: string, exists: boolean): NetworkChange {
  const value = { networks: [{ name: "cluster", aliases: [] }], isReady: true };
  return { kind: "member", address, value: exists ? value : null };
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Loads the services into all agents, then replaces one instance at a time on the first agent. */
export async function measureChanges(
  lab: NetworkLab,
  agents: readonly Host[],
  services: number,
  changes: number,
): Promise<{ readonly loadMs: number; readonly changeMs: readonly number[] }> {
  const backends = Array.from({ length: services }, (_, service) =>
    Array.from({ length: BACKENDS_PER_SERVICE }, (_, i) =>
      backendAddress(service * BACKENDS_PER_SERVICE + i),
    ),
  );
  const rows = backends.flatMap((addresses, service) => [
    ...addresses.map((address) => instanceRow(address, true)),
    serviceRow(virtualAddress(service), addresses),
  ]);
  const loadMs = await timed(() => lab.send(rows, agents));
  await sleep(SETTLE_MS_PER_SERVICE * services);
  const changeMs: number[] = [];
  for (let i = 0; i < changes; i++) {
    const [old = "", ...kept] = backends[i % services] ?? [];
    const added = backendAddress(services * BACKENDS_PER_SERVICE + i);
    const row = serviceRow(virtualAddress(i % services), [...kept, added]);
    changeMs.push(
      await timed(() =>
        lab.send([instanceRow(added, true), row, instanceRow(old, false)], agents.slice(0, 1)),
      ),
    );
  }
  return { loadMs, changeMs };
}

/** Times how long a container on every agent needs to reach a new instance through a new virtual address. */
export async function measureReachability(
  lab: NetworkLab,
  agents: readonly Host[],
  instances: number,
): Promise<readonly number[]> {
  const clients = await Promise.all(agents.map((host) => lab.launch(host, "prober")));
  const samples: number[] = [];
  for (let i = 0; i < instances; i++) {
    const instance = await lab.launch(agents[i % agents.length] as Host, `instance-${i}`);
    const target = { host: `198.19.${i >> 8}.${i & 255}`, port: 80, timeoutMs: 1_000 };
    const rows = [memberRow(instance), serviceRow(target.host, [instance.address])];
    samples.push(
      await timed(() =>
        Promise.all([lab.send(rows, agents), ...clients.map(({ peer }) => peer.call("reach", target))]),
      ),
    );
    await instance.peer.kill();
  }
  return samples;
}
