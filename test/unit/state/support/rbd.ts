// Configures Ceph in a test cluster, and plays the agents of its volumes.
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { AgentId } from "../../../../src/kernel/ids.ts";
import { findNamedVolume } from "../../../../src/state/named-volumes/model.ts";
import type { VolumeName } from "../../../../src/state/named-volumes/types.ts";
import { agentSpec, type Cluster, scalars } from "./cluster.ts";

export const CEPH = { monitors: ["mon-a"], user: "tepui", pool: "rbd", fsid: "fsid-1", sealed: "ciphertext" };

export function cephRegistration(hostname: string, agentId: AgentId | null = null) {
  const spec = {
    ...agentSpec(scalars({ cpus: 2, disk: 100, mem: 1024 }), hostname),
    takesRbd: true,
  } as const;
  return {
    kind: "register-agent",
    agentId,
    spec,
    connectionId: `${hostname} ${agentId}`,
    tasks: [],
    executors: [],
  } as const;
}

export function cephAgent(cluster: Cluster, hostname: string): AgentId {
  cluster.do(cephRegistration(hostname));
  return assertDefined([...cluster.state.agents.keys()].at(-1), "agent");
}

/** The compare-and-set of the assigned agent on the current state. */
export function claimOf({ state }: Cluster, name: VolumeName, address: string) {
  const { agentId, persistenceId: image, rbd } = assertDefined(findNamedVolume(state, name), "volume");
  const report = {
    step: "claim",
    image,
    epoch: rbd?.epoch ?? 0,
    formerAddress: rbd?.holder?.address ?? null,
    address,
  } as const;
  return { kind: "report-rbd", agentId, report } as const;
}

/** Produces every event of Ceph volumes, and leaves one volume. */
export function useRbdVolumes(cluster: Cluster): void {
  const [first, second] = [cephAgent(cluster, "ceph-a"), cephAgent(cluster, "ceph-b")];
  cluster.do({ kind: "configure-ceph", config: CEPH, askedBy: "ops" });
  for (const excludedAgentIds of [[second], []])
    cluster.do({ kind: "report-ceph-health", health: { space: "available", excludedAgentIds } });
  for (const name of ["kept-on-ceph", "removed-from-ceph"]) {
    const volume = { owner: "", name };
    cluster.do({ kind: "create-volume", ...volume, sizeMb: 64, driver: "rbd", agentId: first });
    cluster.do(claimOf(cluster, volume, "10.0.0.1:0/1"));
    cluster.do({ kind: "move-volume", ...volume, agentId: second });
    const claim = claimOf(cluster, volume, "10.0.0.2:0/2");
    const { image, epoch } = claim.report;
    for (const problem of ["timed out", null])
      cluster.do({ ...claim, report: { step: "problem", image, epoch, problem } });
    cluster.do(claim);
    cluster.do({ kind: "resize-volume", ...volume, sizeMb: 128 });
    if (name.startsWith("kept")) continue;
    cluster.do({ kind: "remove-volume", ...volume });
    for (const problem of ["timed out", null]) cluster.do({ kind: "report-rbd-deletion", image, problem });
  }
}
