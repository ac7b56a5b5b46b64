// Replaces the leader of a quick cluster.
import { checkInvariants } from "../../../../simulations/checkers/state/check-invariants.ts";
import { assert } from "../../../../src/kernel/assert.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import type { QuickCluster } from "../../../../src/testkit/quick/cluster.ts";

/** The new leader starts from a snapshot. Agents and frameworks connect to it by themselves. */
export function failOver(cluster: QuickCluster): void {
  const restored = decodeSnapshot(encodeSnapshot(cluster.state));
  assert(restored.ok, "the snapshot is corrupt");
  cluster.state = restored.value;
  checkInvariants(cluster.state);
  cluster.elect();
  for (const listener of cluster.listeners) listener.onFailover?.();
}
