// Decides which unreachable agents stay known beyond UNREACHABLE_AGENT_MS_MAX, until they return or are marked gone.

import { mountsSharedStorage } from "../../../kernel/declarations/shared-storage.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { taskOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { pairsOf } from "../../pairs.ts";

/** A task may still write to shared storage. If the masters forgot it, its framework would start a second writer. */
export function isRetained(state: ClusterState, id: AgentId): boolean {
  const agent = state.agents.get(id);
  if (agent?.connection.kind !== "unreachable") return false;
  for (const [frameworkId, taskId] of pairsOf(agent.tasks))
    if (mountsSharedStorage(taskOf(state, frameworkId, taskId).wire)) return true;
  return false;
}
