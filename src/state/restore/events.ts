// Applies and describes the events of a restore.

import { formatResources } from "../../allocator/index.ts";
import { assertDefined } from "../../kernel/assert.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import { SECRET_VERSIONS_SINCE, secretVersionOf } from "../../kernel/secret-versions.ts";
import { RESTORE_SINCE } from "../../migrations/state/old-formats.ts";
import { preserveAgent } from "../event-kinds/agents.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { EventOf } from "../events.ts";
import { startExecutor } from "../evolve/executors.ts";
import { tokenRevoked } from "../evolve/tokens.ts";
import { agentOf, frameworkOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { forgetMoves, preserveMoves } from "../named-volumes/moves/restore.ts";
import { skipAddresses } from "../network/evolve.ts";
import { isSecretStore } from "../secrets/store.ts";
import { volumeKey } from "../volumes.ts";
import { afterBackup } from "./model.ts";
import type { Restore } from "./types.ts";

export const RESTORE_EVENTS = {
  ClusterRestored: {
    since: 11,
    evolve: clusterRestored,
    preserve: (cow) => {
      cow.tokens();
      preserveMoves(cow);
      for (const agentId of cow.state.agents.keys()) preserveAgent(cow, agentId);
    },
    text: (e) => (e.revokesTokens ? "all tokens are revoked" : "tokens stay valid"),
  },
  CountersAdvanced: {
    since: 11,
    evolve: countersAdvanced,
    preserve: (cow) => {
      for (const id of ["", ...cow.state.stores.all.keys()]) cow.store(id);
    },
    text: (e) => `to revision ${e.revision}`,
    onWallClock: (event, toWall) => ({ ...event, resumesAt: toWall(event.resumesAt) }),
  },
  AgentInventoryChanged: {
    since: 11,
    evolve: inventoryChanged,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: ({ agentId, inventory }) =>
      `${agentId}: ${inventory === null ? "complete" : inventory.isAwaited ? "awaited" : "incomplete"}`,
    onWallClock: (event, toWall) => ({ ...event, resumesAt: event.resumesAt && toWall(event.resumesAt) }),
  },
  ExecutorAdopted: {
    since: 11,
    evolve: (state, { frameworkId, agentId, role, executorId, ...starts }) => {
      const framework = frameworkOf(state, frameworkId);
      const executor = startExecutor(state, framework, { agentId, role, executor: { executorId, starts } });
      if (executor !== undefined) executor.isAdopted = true;
    },
    preserve: (cow, { frameworkId, agentId, role }) => {
      cow.executors(frameworkOf(cow.state, frameworkId), agentOf(cow.state, agentId));
      cow.allocator.allocation(frameworkId, role, agentId);
    },
    text: (e) => `${e.executorId} of ${e.frameworkId} on ${e.agentId} with ${formatResources(e.resources)}`,
  },
  RestoreCompleted: {
    since: 11,
    evolve: (state) => changeRestore(state, { resumesAt: null }),
    preserve: preserveNothing,
    text: () => "offers resume",
  },
} satisfies Partial<EventKinds>;

/** A drain may have ended since the backup, and would kill the agent's newer tasks. The agent stays deactivated. */
function clusterRestored(state: ClusterState, event: EventOf<"ClusterRestored">, wall: WallMillis): void {
  state.format = Math.max(state.format, RESTORE_SINCE);
  const skipped = state.restore?.skipped ?? 0;
  state.restore = {
    index: event.index,
    backupAt: wall,
    at: wall,
    revision: 0,
    skipped,
    resumesAt: state.time,
  };
  state.draining = new Map();
  for (const agent of state.agents.values()) {
    const volumesAt = agent.inventory?.volumesAt ?? agent.volumesAt ?? 0;
    agent.inventory = { isAwaited: true, volumesAt, unadopted: [] };
    if (agent.deactivation !== undefined) agent.deactivation = { ...agent.deactivation, drain: null };
    if (agent.drainRun !== undefined) delete agent.drainRun;
  }
  for (const [key, { drain, ...machine }] of state.maintenance.machines)
    if (drain !== undefined) state.maintenance.machines.set(key, machine);
  forgetMoves(state);
  if (!event.revokesTokens) return;
  for (const tokenId of [...state.tokens.keys()]) tokenRevoked(state, { kind: "TokenRevoked", tokenId });
}

/** New versions fail the conditional writes of clients that remember the lost history, and their watches start again. */
function countersAdvanced(state: ClusterState, event: EventOf<"CountersAdvanced">, wall: WallMillis): void {
  const { revision, minted, resumesAt } = event;
  const skipped = (state.restore?.skipped ?? 0) + revision - state.eventCount;
  changeRestore(state, { at: afterBackup(state, wall), revision, skipped, resumesAt });
  state.eventCount = revision;
  state.minted = { ...minted };
  const { stores } = state;
  for (const store of stores.all.values()) {
    // The restored records still pin the versions that the secrets had.
    const isPinnable = isSecretStore(store) && state.format >= SECRET_VERSIONS_SINCE;
    for (const entry of [...store.entries.values()]) {
      const kept = isPinnable && { secretVersion: secretVersionOf(entry) };
      store.entries.set(entry.key, { ...entry, version: revision, ...kept });
    }
  }
  stores.forgotten = revision;
  skipAddresses(state.network, minted.agents);
}

function inventoryChanged(state: ClusterState, event: EventOf<"AgentInventoryChanged">): void {
  const agent = agentOf(state, event.agentId);
  if (event.inventory === null) delete agent.inventory;
  else agent.inventory = event.inventory;
  changeRestore(state, { resumesAt: event.resumesAt });
  if (agent.volumes === undefined || event.volumes.length === 0) return;
  const since = new Map(event.volumes.map((each) => [volumeKey(each), each.since]));
  agent.volumes = agent.volumes.map((each) => {
    const own = since.get(volumeKey(each));
    return own === undefined ? each : { ...each, since: own, isAdopted: true };
  });
  agent.volumesAt = state.eventCount;
}

function changeRestore(state: ClusterState, changes: Partial<Restore>): void {
  state.restore = {
    ...assertDefined(state.restore, "event for a cluster that was not restored"),
    ...changes,
  };
}
