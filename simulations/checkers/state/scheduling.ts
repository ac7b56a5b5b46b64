// Invariants of stated demand and preemptions.

import { assert } from "../../../src/kernel/assert.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import {
  DEMANDS_MAX,
  HOLDS_MAX,
  LAUNCH_BACKOFFS_MAX,
  PREEMPTIONS_MAX,
} from "../../../src/state/scheduling/limits.ts";
import { CRASH_LOOPS_MAX, RESTART_HOLDS_MAX } from "../../../src/state/scheduling/restarts/limits.ts";

export function checkPreemption(state: ClusterState): void {
  const { statements, active, launchBackoffs, holds, restartHolds, crashLoops } = state.preemption;
  assert(restartHolds.size <= RESTART_HOLDS_MAX, "more restart holds than allowed");
  assert(crashLoops.size <= CRASH_LOOPS_MAX, "more crash loops than allowed");
  for (const [key, hold] of restartHolds)
    assert(
      key === hold.key && (hold.taskIds.length > 0 || key.includes(hold.agentId)),
      "a restart hold is invalid",
      { key },
    );
  const keys = new Set([...holds.values()].map(({ key }) => key));
  assert(holds.size <= HOLDS_MAX && keys.size === holds.size, "more holds than allowed", {
    size: holds.size,
  });
  for (const [key, { id, parts }] of holds)
    assert(key === id && id < state.eventCount && parts.length > 0, "a hold is invalid", { id });
  assert(launchBackoffs.size <= LAUNCH_BACKOFFS_MAX, "more backoffs than allowed", {
    size: launchBackoffs.size,
  });
  assert(active.size <= PREEMPTIONS_MAX, "more preemptions than allowed", { size: active.size });
  for (const [frameworkId, { demands, backoffs, isCurrent }] of statements) {
    const framework = state.frameworks.get(frameworkId);
    assert(framework !== undefined, "a statement has no framework", { frameworkId });
    assert(Math.max(demands.length, backoffs.length) <= DEMANDS_MAX, "a statement is too long", {
      frameworkId,
    });
    const isCounted = isCurrent && framework.connection.kind === "connected";
    for (const { role, count } of demands)
      assert(isCounted && count > 0 && framework.spec.roles.includes(role), "a demand is invalid", {
        frameworkId,
        role,
      });
  }
  for (const [key, { id, held, outcome, demandKey }] of active) {
    assert(key === id && id < state.eventCount, "a preemption has an invalid id", { id });
    assert(held.length > 0 === (outcome === null && demandKey !== null), "a hold has ended partly", { id });
  }
  for (const { tasks } of state.frameworks.values()) {
    for (const { id, preempted, kill, holdsResources } of tasks.values()) {
      const isPending = preempted !== undefined && kill === null && holdsResources;
      assert(!isPending || active.has(preempted.preemptionId), "a victim has no preemption", { id });
    }
  }
}
