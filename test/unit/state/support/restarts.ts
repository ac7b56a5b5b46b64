// Commands for restart holds.
import { restartGroupLabel } from "../../../../src/kernel/declarations/restart-group.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import type { TaskSpec } from "../../../../src/state/commands.ts";
import { type Cluster, taskSpec } from "./cluster.ts";

export function inGroup(group: string, task: TaskSpec): TaskSpec {
  return { ...task, wire: { ...(task.wire as object), labels: { labels: [restartGroupLabel(group)] } } };
}

/** Produces the events of restart holds and crash loops. Returns false until it has replaced an earlier task. */
export function restartOnce(cluster: Cluster): boolean {
  const [offer] = [...cluster.allocate(), ...cluster.state.offers.values()];
  if (offer === undefined) return false;
  const { frameworkId, agentId, role } = offer;
  const id = `restarted-${cluster.log.length}`;
  const restarts = [{ role, group: "db", name: "db", count: 1 }];
  cluster.do({ kind: "request", frameworkId, demands: [], budgets: [], protectsOtherTasks: false, restarts });
  cluster.accept([offer], [inGroup("db", taskSpec(id, agentId))]);
  const task = cluster.framework(frameworkId).tasks.get(asId(id));
  if (task !== undefined) cluster.status(frameworkId, id, "TASK_FAILED");
  return task?.terms?.relaunchedAt !== undefined;
}
