// The network's table decodes a task's older statuses only if the newest has no address.
import { expect, it } from "vitest";
import { DeclaredHealth } from "../../../../src/dns/zone/declared-health.ts";
import { readEndpoint } from "../../../../src/host/network/endpoints.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { Cluster, taskSpec } from "../../state/support/cluster.ts";
import { joinNetwork, networkReport, networkRequest } from "../../state/support/network.ts";

it.each([
  ["has the address", true, 0],
  ["has no address", false, 1],
])("reads the address of a task whose newest status %s", (_, hasAddress, olderReads) => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const [id, agentId] = [cluster.subscribe(), cluster.agent()];
  joinNetwork(cluster, agentId, networkReport("192.0.2.1"));
  cluster.accept([cluster.offer()], [taskSpec("t", agentId, { network: networkRequest("cluster") })]);
  const address = cluster.state.network.agents.get(agentId)?.subnet?.replace(/0\/\d+$/, "5");
  const container_status = { network_infos: [{ ip_addresses: [{ ip_address: address }] }] };
  for (const state of ["TASK_STARTING", "TASK_RUNNING"] as const) {
    const wire = { state, ...((hasAddress || state === "TASK_STARTING") && { container_status }) };
    cluster.acknowledge(id, "t", cluster.status(id, "t", state, state, agentId, wire).uuid);
  }
  const task = cluster.task(id, "t");
  let reads = 0;
  const [older] = task.statuses;
  const wire = older?.wire;
  Object.defineProperty(older, "wire", { get: () => ++reads && wire });
  const endpoint = readEndpoint(cluster.state, new DeclaredHealth(), id, task.id);
  expect([endpoint?.address, reads]).toEqual([expect.stringMatching(/\.5$/), olderReads]);
});
