// Commands for restart holds.
import { restartGroupLabel } from "../../../../src/kernel/declarations/restart-group.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import type { TaskSpec } from "../../../../src/state/commands.ts";
import { CRASH_LOOP_RUN_MS_MAX } from "../../../../src/state/scheduling/restarts/limits.ts";
import { type Cluster, taskSpec } from "./cluster.ts";

export function inGroup(group: string, task: TaskSpec): TaskSpec {
  return { ...task, wire: { ...(task.wire as object), labels: { labels: [restartGroupLabel(group)] } } };
}

/** Produces the events of restart holds and crash loops. Returns false if it cannot run yet. */
export function restartOnce(cluster: Cluster): boolean {
  const [offer] = [...cluster.allocate(), ...cluster.state.offers.values()];
  if (offer === undefined) return false;
  const { frameworkId, agentId, role } = offer;
  const ids = ["young", "old"].map((name) => `${name}-${cluster.log.length}`);
  const restarts = [{ role, group: "db", name: "db", count: 1 }];
  cluster.do({ kind: "request", frameworkId, demands: [], budgets: [], protectsOtherTasks: false, restarts });
  cluster.accept(
    [offer],
    ids.map((id) => inGroup("db", taskSpec(id, agentId))),
  );
  if (!ids.every((id) => cluster.framework(frameworkId).tasks.has(asId(id)))) return false;
  for (const id of ids) {
    cluster.status(frameworkId, id, "TASK_FAILED");
    cluster.wait(5 * CRASH_LOOP_RUN_MS_MAX);
  }
  cluster.do({ kind: "preempt" });
  return true;
}
