// The list of named volumes, with the tasks that mount them.

import type { Inflate } from "../../../explain/stores/store-records.ts";
import { prefixOf } from "../../../kernel/namespaced-names.ts";
import { nameOfAgent } from "../../../state/lookups.ts";
import type { ClusterState } from "../../../state/model.ts";
import { liveUsers, volumeStatus } from "../../../state/named-volumes/model.ts";
import { isMoving, sidesOf } from "../../../state/named-volumes/moves/model.ts";
import { mountObstacle } from "../../../state/named-volumes/rbd/model.ts";
import { unfilteredState } from "../../../state/visibility/unfiltered.ts";
import { namespaceOf, taskLink, workloadOfTask } from "./workloads.ts";

export function volumeRows(state: ClusterState, inflate: Inflate) {
  return [...state.namedVolumes.values()].map((volume) => {
    const { id, name, agentId, sizeMb, createdAt } = volume;
    const status = volumeStatus(state, volume);
    // The read filter removes a volume's users, so each is looked up among the visible tasks.
    const all = liveUsers(state, unfilteredState(state).namedVolumes.get(id) ?? volume);
    const users = all.flatMap(({ frameworkId, taskId }) => {
      const framework = state.frameworks.get(frameworkId);
      const task = framework?.tasks.get(taskId) ?? framework?.unreachableTasks.get(taskId);
      if (framework === undefined || task === undefined) return [];
      const context = { state, framework, task, inflate };
      return { task: taskLink(context), workload: workloadOfTask(context) };
    });
    return {
      id,
      name,
      agentId,
      agent: nameOfAgent(state, volume),
      sizeMb,
      driver: volume.rbd === undefined ? "local" : "rbd",
      createdAt,
      users,
      namespace: namespaceOf(state, prefixOf(name)),
      state: status.status,
      reason: status.status === "available" ? (mountObstacle(state, volume) ?? null) : status.reason,
      tasks: users.length,
      movingTo: isMoving(volume) ? nameOfAgent(state, sidesOf(volume).target) : null,
      backedUpAt: volume.backups?.newest?.at ?? null,
    };
  });
}
