// The invariants of the Docker core. They relate its indexes to its records, so a recovery always restores them.
import { assert } from "../../../kernel/assert.ts";
import type { CoreState } from "./model.ts";

/** @returns the number of records */
export function checkInvariants({ containers, waiting, volumeUsers, tasksPerAgent }: CoreState): number {
  const tasks = new Map<string, number>();
  let records = volumeUsers.size + tasksPerAgent.size;
  for (const { task, home } of containers.all()) {
    if (task !== undefined && home !== undefined) tasks.set(home.agentId, (tasks.get(home.agentId) ?? 0) + 1);
    records++;
  }
  for (const agentId of new Set([...tasks.keys(), ...tasksPerAgent.keys()]))
    assert(tasks.get(agentId) === tasksPerAgent.get(agentId), "an agent's tasks are miscounted", {
      agentId,
    });
  for (const id of waiting.keys()) {
    const { goal, task } = containers.get(id) ?? {};
    assert(goal !== undefined && task === undefined, "a container waits for an offer without need", { id });
  }
  for (const [name, ids] of volumeUsers)
    for (const id of ids)
      assert(containers.get(id) !== undefined, "a removed container uses a volume", { id, name });
  return records;
}
