// Compares the agents that the leader's index of the queue lists with those that a scan of all agents finds.
import { allocate } from "../../../src/allocator/index.ts";
import { assert } from "../../../src/kernel/assert.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { allocateOptions } from "../../../src/state/requirements.ts";
import type { QueueIndex } from "../../../src/state/scheduling/queue-index/queue-index.ts";
import { Ledger } from "../../../src/state/scheduling/shares/ledger.ts";

export function checkQueueIndex(index: QueueIndex, state: ClusterState): void {
  checkRoom(index, state);
  const offerable = index.offerableAgents(state);
  if (offerable === undefined) return;
  for (const { agentId } of allocate(state.allocator, state.time, allocateOptions(state)))
    assert(offerable.includes(agentId), "the index hides an agent from the allocator", { agentId });
}

function checkRoom({ searches: { review } }: QueueIndex, state: ClusterState): void {
  if (review === undefined) return;
  const indexed = new Ledger(state, review.agents);
  const scanned = new Ledger(state);
  for (const { demands } of state.preemption.statements.values())
    for (const demand of demands) {
      const listed = new Map(indexed.agentsWithRoom(demand));
      for (const [agentId] of scanned.agentsWithRoom(demand))
        assert(listed.has(agentId), "the index misses an agent with room", { agentId, name: demand.name });
    }
  for (const agentId of state.agents.keys())
    assert(
      indexed.mayHaveTimedTasks(agentId) || !scanned.mayHaveTimedTasks(agentId),
      "the index misses a task with a time limit",
      { agentId },
    );
}
