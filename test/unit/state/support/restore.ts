// Restores a test cluster, as `tepui restore` and the first leader would.
import { asId, asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import type { Event } from "../../../../src/state/events.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { EMPTY_INVENTORY } from "../../../../src/state/restore/inventory.ts";
import { RESTORE_SETTLE_MS } from "../../../../src/state/restore/limits.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { agentSpec, Cluster, frameworkSpec, scalars, settings } from "./cluster.ts";

export function restoreInPlace(cluster: Cluster, revokesTokens = false): void {
  const { time, wall, leader } = cluster.state;
  const event: Event = { kind: "ClusterRestored", index: asIndex(cluster.log.length + 1), revokesTokens };
  evolve(cluster.state, event, time, wall);
  cluster.log.push({ time, wall, events: [event] });
  cluster.do({ kind: "lead", memberId: asId("m1"), term: asTerm((leader?.term ?? 0) + 1) });
}

/** Returns a function that restores the backup at a later wall-clock time. */
export function backUp(cluster: Cluster): (afterMs?: number, revokesTokens?: boolean) => Cluster {
  const backup = encodeSnapshot(cluster.state);
  return (afterMs = 60_000, revokesTokens = false) => {
    const state = decodeSnapshot(backup);
    if (!state.ok) throw new Error(state.error.message);
    const restored = new Cluster();
    restored.state = state.value;
    restored.now = state.value.time;
    restored.wallOffsetMs = cluster.wallOffsetMs + afterMs;
    restoreInPlace(restored, revokesTokens);
    return restored;
  };
}

/** Produces every event of a restore. */
export function restoreOnce(cluster: Cluster): void {
  const agents = [...cluster.state.agents.values()];
  restoreInPlace(cluster);
  const id = asId<never>(`later-${cluster.log.length}`);
  const executor = {
    frameworkId: id,
    executorId: id,
    role: asId<never>("dev"),
    resources: scalars({ cpus: 1 }),
    wire: {},
  };
  const inventory = {
    ...EMPTY_INVENTORY,
    frameworks: [{ id, spec: frameworkSpec() }],
    executors: [executor],
  };
  const report = { connectionId: id, tasks: [], executors: [executor], inventory };
  cluster.try({ kind: "register-agent", agentId: id, spec: agentSpec(undefined, "later"), ...report });
  for (const { id: agentId, spec, holder } of agents) {
    const empty = { tasks: [], executors: [], inventory: EMPTY_INVENTORY, ...(holder && { holder }) };
    cluster.try({ kind: "register-agent", agentId, spec, connectionId: `restored-${agentId}`, ...empty });
  }
  for (const waitMs of [RESTORE_SETTLE_MS, settings.agentReconnectMs, 0]) {
    if (cluster.state.restore?.resumesAt === null) break;
    cluster.wait(waitMs);
    cluster.do({ kind: "expire" });
  }
}
