// What an event is, and the steps that several events share.

import { expect } from "vitest";
import type { Daemon } from "../../../../src/host/setup/units.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { Random } from "../../../../src/kernel/ports.ts";
import type { Machine } from "../../../machines/machine.ts";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import type { Cluster } from "../cluster.ts";
import { type Probe, recovered, type Selector } from "../probe.ts";
import { clusterReport } from "../reports.ts";

export interface World {
  readonly cluster: Cluster;
  readonly probe: Probe;
  readonly random: Random;
}

/** Resolves to the witnesses that it had a reason to restart, if any. */
export type Event = ((world: World) => Promise<Selector>) | ((world: World) => Promise<void>);

/** The services have 8080 if an earlier release set the cluster up. */
const PORTS = { master: "5050", services: "5059 or sport = 8080", agent: "5051" } as const;

export async function startAndWait(cluster: SetupCluster, machine: Machine, daemon: Daemon): Promise<void> {
  await cluster.start(machine, daemon);
  const isListening = `ss -Hltn sport = ${PORTS[daemon]} | grep -q .`;
  await machine.run(`timeout 100 sh -c 'until ${isListening}; do sleep 0.3; done'`);
}

export async function restart(cluster: SetupCluster, machine: Machine, daemon: Daemon): Promise<void> {
  await cluster.stop(machine, daemon);
  await startAndWait(cluster, machine, daemon);
}

export async function stopAll(cluster: Cluster, daemon: Daemon, signal?: NodeJS.Signals): Promise<void> {
  await Promise.all(cluster.servers.map((server) => cluster.stop(server, daemon, signal)));
}

export async function startAll(cluster: Cluster, daemon: Daemon): Promise<void> {
  await Promise.all(cluster.servers.map((server) => startAndWait(cluster, server, daemon)));
}

export function findLeader(cluster: Cluster): Promise<Machine> {
  return recovered(async () => {
    const curl = "curl -s --max-time 5 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
    for (const server of cluster.servers) {
      const status = await cluster.asAdmin(`${curl} https://${server.address}:5050/tepui/v1/status || true`);
      if (status.includes('"ready":true')) return server;
    }
    return assertDefined<Machine>(undefined, "a leader");
  });
}

/** Waits until the problem list and `doctor cluster` have a line for each pattern. */
export async function expectReport(cluster: Cluster, ...patterns: readonly RegExp[]): Promise<void> {
  const lines = expect.arrayContaining(patterns.map((pattern) => expect.stringMatching(pattern)));
  await recovered(async () => expect(await clusterReport(cluster)).toEqual(lines));
}

export function isNamed(name: string): Selector {
  return (witness) => witness.name === name;
}

export function isOn(machine: Machine): Selector {
  return (witness) => witness.machine === machine;
}
