// The agent of a drain, as the leader's state shows it.

import type { Principal } from "../../contract/auth/permissions.ts";
import { isBatchTask } from "../../contract/batch-tasks.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import type { DrainedAgent } from "../../contract/drains/data-plan.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { liveTasksOn, strandedContainers } from "../../state/drains/queries.ts";
import type { DrainRun } from "../../state/drains/types.ts";
import { findTask } from "../../state/lookups.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { findNamedVolume, isFree, liveUsers, NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import { usesOf } from "../../state/usage.ts";
import { volumeKey, volumesIn } from "../../state/volumes.ts";
import type { ApiContext } from "../context.ts";
import { authorizeMove, planOf } from "../endpoints/tepui/volume-moves.ts";
import { volumeInfo } from "../endpoints/tepui/volumes.ts";

/** @param principalOf returns the user with the present rights, or undefined if the user has none left */
export function drainedAgent(
  context: ApiContext,
  id: AgentId,
  principalOf: () => Promise<Principal | null | undefined>,
): DrainedAgent {
  const state = () => context.master.state();
  const infoOf = (volume: NamedVolume) => volumeInfo(state(), volume, undefined, context);
  const fromAgent = async <Item>(read: (agent: Agent) => readonly Item[]) => {
    const agent = state().agents.get(id);
    return agent === undefined ? [] : read(agent);
  };
  return {
    id,
    volumes: async () =>
      [...state().namedVolumes.values()].filter(({ agentId }) => agentId === id).map(infoOf),
    async volume(key) {
      const volume = findNamedVolume(state(), key);
      return volume && infoOf(volume);
    },
    persistentVolumes: () => fromAgent((agent) => persistentVolumesOn(state(), agent)),
    batchTasks: () =>
      fromAgent((agent) =>
        liveTasksOn(state(), agent)
          .map(({ wire, role }) => taskInfoOf(wire, role))
          .flatMap((info) => (isBatchTask(info) ? info.name : [])),
      ),
    async countRunning(key) {
      const volume = findNamedVolume(state(), key);
      const users = volume === undefined || isFree(state(), volume) ? [] : liveUsers(state(), volume);
      return users.filter(
        ({ frameworkId, taskId }) => findTask(state(), frameworkId, taskId)?.state === "TASK_RUNNING",
      ).length;
    },
    async checkMove(key, target) {
      const principal = await principalOf();
      if (principal === undefined) return "The user who asked for the drain no longer has access";
      const plan =
        authorizeMove(context, principal, key) ??
        (await planOf(context, key, target === undefined ? null : asId<AgentId>(target), true));
      // The check takes time, in which a task may have mounted a further volume.
      const result = authorizeMove(context, principal, key) ?? plan;
      return "status" in result ? String(result.body) : result;
    },
  };
}

function persistentVolumesOn(state: ClusterState, agent: Agent) {
  const volumes = (agent.volumes ?? []).filter(({ role }) => role !== NAMED_VOLUMES_ROLE);
  const used = new Set(
    volumes.length === 0 ? [] : [...usesOf(state, agent)].flatMap(volumesIn).map(volumeKey),
  );
  return volumes.map(({ role, id }) => ({ role, id, isUsed: used.has(volumeKey({ role, id })) }));
}

/** Waiting would not help such containers. Each of the options means that the operator accepts that tasks stop. */
export function strandsContainers(
  state: ClusterState,
  agent: Agent,
  { config, keepVolumes, stopContainers }: Pick<DrainRun, "config" | "keepVolumes" | "stopContainers">,
): boolean {
  return (
    config.waits === true && !keepVolumes && !stopContainers && strandedContainers(state, agent).length > 0
  );
}
