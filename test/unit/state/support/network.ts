// Builders and random commands for the cluster network.

import { type AgentId, asId, type FrameworkId } from "../../../../src/kernel/ids.ts";
import type { EncryptionReport } from "../../../../src/kernel/network/encryption-stages.ts";
import type { VolumeSpec } from "../../../../src/state/named-volumes/types.ts";
import type { NetworkRequest, RequestedVip } from "../../../../src/state/network/commands.ts";
import { VIRTUAL_ADDRESS_UNUSED_MS_MAX } from "../../../../src/state/network/limits.ts";
import type { AgentNetworkReport, DeclaredPort, Membership } from "../../../../src/state/network/model.ts";
import { attachedTasks } from "../../../../src/state/network/usage.ts";
import type { Cluster } from "./cluster.ts";

export function networkReport(address: string, more: Partial<AgentNetworkReport> = {}): AgentNetworkReport {
  return { problem: null, address, localNetworks: [], ...more };
}

export function encryptionReport(publicKey: string, more: Partial<EncryptionReport> = {}): EncryptionReport {
  return { publicKey, problem: null, applied: null, unreached: [], ...more };
}

export function joinNetwork(cluster: Cluster, agentId: AgentId, report: AgentNetworkReport) {
  return cluster.do({ kind: "report-network", agentId, report });
}

/** @param services names of virtual addresses, such as `db.svc` */
export function networkRequest(
  name: string | null,
  services: readonly string[] = [],
  more: Partial<NetworkRequest> = {},
): NetworkRequest {
  return {
    networks: name === null ? [] : [{ name, aliases: [], services, invalid: null }],
    vips: [],
    invalidVip: null,
    sharesExecutorNetwork: false,
    hasHealthCheck: false,
    hasHandover: false,
    ...more,
  };
}

export function changeTaskNetworks(
  cluster: Cluster,
  frameworkId: FrameworkId,
  id: string,
  networks: readonly Membership[],
  isAgentReady = true,
) {
  return cluster.try({ kind: "change-task-networks", frameworkId, taskId: asId(id), networks, isAgentReady });
}

export function vip(host: string): RequestedVip {
  return { host, protocol: "tcp", port: 80, containerPort: 8080, hostPort: 31_000 };
}

/** Port 80 with this many backends in the default range. */
export function declaredPorts(count: number): readonly DeclaredPort[] {
  const backends = Array.from({ length: count }, (_, i) => ({ address: "10.240.0.9", port: 8_000 + i }));
  return [{ protocol: "tcp", port: 80, backends }];
}

/** The `network` field of a random task. Some requests are refused. */
export function randomNetworkRequest(n: number): { readonly network?: NetworkRequest } {
  if (n % 3 > 0) return {};
  const name = [null, "cluster", "cluster", "cluster", "net-0"][n % 5] ?? null;
  const vips = n % 4 === 0 ? [vip(n % 8 === 0 ? "web" : `198.18.0.${n % 7}`)] : [];
  return { network: networkRequest(name, [`s${n % 7}.svc`], { vips }) };
}

/** Some commands are rejected. */
export function changeNetwork(cluster: Cluster, a: number, b: number): void {
  const { agents, network } = cluster.state;
  const agentId = [...agents.keys()][a % agents.size];
  const address = [...network.addresses.values()][a % network.addresses.size];
  const named = { name: `net-${a % 2}`, owner: "", askedBy: "ops" };
  const [task] = [...attachedTasks(cluster.state)].at(-1) ?? [];
  if (task !== undefined && a % 2 === 0) {
    const networks = ["cluster", `net-${b % 2}`]
      .slice(0, b % 3)
      .map((name) => ({ name, aliases: [`a${a % 5}`] }));
    changeTaskNetworks(cluster, task.frameworkId, task.id, networks);
  }
  if (a % 7 === 0) cluster.try({ kind: "change-network-encryption", action: b % 3 === 0 ? "off" : "on" });
  if (a % 3 === 0 && network.encryption !== undefined)
    cluster.do({ kind: "advance-network-encryption", revision: network.encryption.revision });
  if (b % 16 === 3)
    cluster.try({ kind: "declare-backends", name: `s${a % 9}.svc`, owner: "", ports: declaredPorts(a % 3) });
  else if (b % 8 < 4 && agentId !== undefined)
    joinNetwork(
      cluster,
      agentId,
      networkReport(`10.0.0.${a % 9}`, {
        ...(b % 32 === 0 && { problem: "collision" }),
        ...(a % 5 > 0 && { encryption: encryptionReport(`key-${a % 4}`) }),
      }),
    );
  else if (b % 8 === 4) cluster.try({ kind: "create-network", ...named });
  else if (b % 8 === 5) cluster.try({ kind: "delete-network", ...named });
  else if (b % 8 === 6 && address !== undefined) cluster.try({ kind: "release-virtual-address", ...address });
  else if (address !== undefined) {
    cluster.wait(b % 16 === 7 ? VIRTUAL_ADDRESS_UNUSED_MS_MAX : 0);
    cluster.do({ kind: "collect-virtual-addresses" });
  }
}

/** Creates a volume for the principal that has the services' store. Returns whether the agent had room for it. */
export function createServicesVolume(
  cluster: Cluster,
  volume: VolumeSpec & { readonly agentId: AgentId },
): boolean {
  const store = { owner: "services", name: "marathon" };
  cluster.do({ kind: "change-store", store, expect: [], put: [{ key: "a", value: "1" }], deleted: [] });
  return cluster.try({ kind: "create-volume", owner: store.owner, ...volume }).decision.kind === "accepted";
}
