// The agent of a drain, as the leader's state shows it.

import type { Principal } from "../../contract/auth/permissions.ts";
import { isBatchTask } from "../../contract/batch-tasks.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { drainObstacle } from "../../explain/cluster/drain-obstacle.ts";
import type { DrainWait } from "../../kernel/agents/drain-run.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { partition } from "../../kernel/lists.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { drainVerdict, ignoresBudgets } from "../../state/budgets/drains.ts";
import {
  PlannedStops,
  type Shortfall,
  shortfallDetail,
  shortfallText,
} from "../../state/budgets/planned-stops.ts";
import { moveShortfall } from "../../state/budgets/volumes.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { liveTasksOn, strandedContainers } from "../../state/drains/queries.ts";
import type { DrainRun } from "../../state/drains/types.ts";
import { findTask, frameworkOf } from "../../state/lookups.ts";
import type { Agent, ClusterState, DrainConfig } from "../../state/model.ts";
import { findNamedVolume, isFree, liveUsers, NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import { liveTasksOf } from "../../state/named-volumes/moves/plan.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import { usesOf } from "../../state/usage.ts";
import { volumeKey, volumesIn } from "../../state/volumes.ts";
import type { ApiContext } from "../context.ts";
import { authorizeMove, planOf } from "../endpoints/tepui/volume-moves.ts";
import { volumeInfo } from "../endpoints/tepui/volumes.ts";
import type { DrainedAgent } from "./data-plan.ts";
import { copiesWait, strandedCopies } from "./last-copies.ts";

/** @param principalOf returns the user with the present rights, or undefined if the user has none left */
export function drainedAgent(
  context: ApiContext,
  id: AgentId,
  config: DrainConfig,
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
    strandedCopies: () => fromAgent((agent) => strandedCopies(context, agent)),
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
    healthOf(key) {
      const volume = findNamedVolume(state(), key);
      return volume !== undefined && !ignoresBudgets(config) ? healthOfUsers(state(), volume) : undefined;
    },
    checkBudgets(key) {
      const agent = state().agents.get(id);
      const volume = key && findNamedVolume(state(), key);
      if (agent === undefined || ignoresBudgets(config)) return undefined;
      if (key !== undefined) return budgetWait(volume && moveShortfall(state(), volume));
      const verdict = drainVerdict(state(), agent, config);
      if (verdict.kind === "refuse") return `The drain would disrupt ${shortfallText(verdict.shortfall)}.`;
      return verdict.kind === "wait" ? budgetWait(verdict.shortfall) : undefined;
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

/** What the last step of a drain waits for. */
export function lastWait(context: ApiContext, agent: Agent): DrainWait {
  if (agent.connection.kind !== "connected") return { kind: "agents", subject: "the agent to reconnect" };
  const tasks = liveTasksOn(context.master.state(), agent);
  const detail = drainObstacle(context.master.state(), tasks);
  if (tasks.length > 0)
    return {
      kind: "tasks",
      subject: `${formatCount(tasks.length, "task")} to stop`,
      ...(detail && { detail }),
    };
  return copiesWait(context, agent) ?? { kind: "tasks", subject: "frameworks to acknowledge status updates" };
}

/** Undefined once an agent that leaves is drained. */
export function leaveWait(context: ApiContext, agent: Agent): DrainWait | undefined {
  const drain = agent.deactivation?.drain;
  if (drain?.isLeave !== true) return { kind: "budget", subject: "a service that is at its minimum" };
  return drain.state === "drained" ? undefined : lastWait(context, agent);
}

function budgetWait(shortfall: Shortfall | undefined): DrainWait | undefined {
  return shortfall && { kind: "budget", subject: shortfall.budget.name, detail: shortfallDetail(shortfall) };
}

function healthOfUsers(state: ClusterState, volume: NamedVolume) {
  const stops = new PlannedStops(state);
  const [healthy, others] = partition(liveTasksOf(state, [volume]), (task) => stops.isHealthy(task));
  const names = others.map((task) => {
    const workload = workloadOf(state, frameworkOf(state, task.frameworkId), task);
    return workload === undefined ? `task ${task.id}` : `${workload.kind} ${workload.path}`;
  });
  return { healthy: healthy.length, others: [...new Set(names)].join(", ") };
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
