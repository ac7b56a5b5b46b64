// Invariant 16: the leader's index of the queue hides no work. It lists the agents that a scan of all agents finds, and while it
// is idle, a pass without an index finds nothing to do.
import { allocate } from "../../../src/allocator/index.ts";
import { describeEvent } from "../../../src/debugger/describe.ts";
import { asWallMillis, type Millis } from "../../../src/kernel/ids.ts";
import type { MasterTuning } from "../../../src/master/options.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { allocateOptions } from "../../../src/state/requirements.ts";
import { decideSchedulingPass } from "../../../src/state/scheduling/pass.ts";
import type { QueueIndex } from "../../../src/state/scheduling/queue-index/queue-index.ts";
import { SearchSchedule } from "../../../src/state/scheduling/schedule.ts";
import { Ledger } from "../../../src/state/scheduling/shares/ledger.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("queue-index");

/** A leader skips up to ten passes a second, and a check of each would make the simulations slow. */
const CHECK_INTERVAL_MS = 1_000;

/** Returns the check for the passes that the leaders of one world skip. */
export function skippedPassChecker(): MasterTuning["onPassSkipped"] {
  const checkedAt = new WeakMap<QueueIndex, Millis>();
  return (index, state, now, wall) => {
    if (now < (checkedAt.get(index) ?? 0) + CHECK_INTERVAL_MS) return;
    checkedAt.set(index, now);
    checkAgentLists(index, state);
    if (index.isIdle) checkNothingToDo(index, state, now, wall);
  };
}

export function checkAgentLists(index: QueueIndex, state: ClusterState): void {
  checkRoom(index, state);
  const offerable = index.offerableAgents(state);
  if (offerable === undefined) return;
  for (const { agentId } of allocate(state.allocator, state.time, allocateOptions(state)))
    check(offerable.includes(agentId), "the index hides an agent from the allocator", () => ({ agentId }));
}

function checkRoom({ searches: { review } }: QueueIndex, state: ClusterState): void {
  if (review === undefined) return;
  const indexed = new Ledger(state, review.agents);
  const scanned = new Ledger(state);
  for (const { demands } of state.preemption.statements.values())
    for (const demand of demands) {
      const listed = new Map(indexed.agentsWithRoom(demand));
      for (const [agentId] of scanned.agentsWithRoom(demand))
        check(listed.has(agentId), "the index misses an agent with room", () => ({ agentId, demand }));
    }
  for (const agentId of state.agents.keys())
    check(
      indexed.mayHaveTimedTasks(agentId) || !scanned.mayHaveTimedTasks(agentId),
      "the index misses a task with a time limit",
      () => ({ agentId }),
    );
}

function checkNothingToDo(index: QueueIndex, state: ClusterState, now: Millis, wall: number): void {
  const searches = new SearchSchedule();
  searches.setGrace(index.searches.graceMs);
  const decision = decideSchedulingPass(state, { now, wall: asWallMillis(wall), searches });
  const events = decision.kind === "accepted" ? decision.events : [];
  check(events.length === 0, "the leader skips a pass that has work", () => ({
    now,
    events: events.map((event) => describeEvent(event)),
  }));
}
