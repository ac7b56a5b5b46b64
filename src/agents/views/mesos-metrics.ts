// The agent's metrics under Mesos' names.
import { type MachineLoad, machineMetrics } from "../../contract/metrics/machine.ts";
import type { TaskState } from "../../contract/types.ts";
import { openAmounts } from "../../kernel/agents/oversubscription.ts";
import { shortStateName } from "../../kernel/task-states.ts";
import type { AgentState } from "./agent-state.ts";
import { usedResources } from "./legacy-state.ts";
import { sumScalar } from "./resources.ts";

const SCALARS = ["cpus", "gpus", "mem", "disk"] as const;
const LIVE_STATES = ["TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"] as const;
const TERMINAL_STATES = ["TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_LOST", "TASK_GONE"] as const;

/** Returns the metrics sorted by name. */
export function mesosMetrics(
  agentState: AgentState,
  info: { readonly uptimeMs: number; readonly isRegistered: boolean; readonly machine: MachineLoad },
): readonly (readonly [name: string, value: number])[] {
  const metrics: Readonly<Record<string, number>> = {
    ...resourceGauges(agentState),
    ...taskMetrics(agentState),
    ...executorMetrics(agentState),
    ...counterMetrics(agentState),
    ...Object.fromEntries(ALWAYS_ZERO.map((name) => [name, 0])),
    "gc/path_removals_pending": agentState.sandboxes.size,
    "slave/executor_directory_max_allowed_age_secs": agentState.settings.sandboxRetentionMs / 1_000,
    "slave/frameworks_active": agentState.frameworks.size,
    "slave/registered": info.isRegistered ? 1 : 0,
    "slave/uptime_secs": info.uptimeMs / 1_000,
    ...machineMetrics(info.machine),
  };
  return Object.entries(metrics).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Metrics for resource providers, which this agent lacks. */
const ALWAYS_ZERO = [
  "resource_provider_manager/events/disconnect",
  "resource_provider_manager/events/subscribe",
  "resource_provider_manager/subscribed",
  // An agent that cannot recover its checkpoints does not start.
  "slave/recovery_errors",
] as const;

function counterMetrics({ counters }: AgentState): Readonly<Record<string, number>> {
  const { statusUpdates, messages, launchFailures } = counters;
  return {
    "slave/executors_preempted": counters.evictions,
    "slave/container_launch_errors": launchFailures,
    "slave/valid_status_updates": statusUpdates.valid,
    "slave/invalid_status_updates": statusUpdates.invalid,
    "slave/valid_framework_messages": messages.valid,
    "slave/invalid_framework_messages": messages.invalid,
  };
}

function resourceGauges(agentState: AgentState): Readonly<Record<string, number>> {
  const { settings, oversubscription } = agentState;
  const used = usedResources(agentState);
  const regular = used.filter((each) => each.revocable === undefined);
  const revocable = used.filter((each) => each.revocable !== undefined);
  const { cpuMillis, memoryMb } = openAmounts(oversubscription);
  const offered = { cpus: cpuMillis / 1_000, mem: memoryMb, gpus: 0, disk: 0 };
  const gauges = SCALARS.flatMap((name) => [
    ...usageGauges(name, sumScalar(settings.info.resources ?? [], name), sumScalar(regular, name)),
    ...usageGauges(`${name}_revocable`, offered[name], sumScalar(revocable, name)),
  ]);
  return Object.fromEntries(gauges);
}

function usageGauges(name: string, total: number, used: number): readonly (readonly [string, number])[] {
  return [
    [`slave/${name}_total`, total],
    [`slave/${name}_used`, used],
    [`slave/${name}_percent`, total === 0 ? 0 : used / total],
  ];
}

/** Task counts by state name without the prefix, such as `running`. */
interface TaskCounts {
  readonly live: Readonly<Record<string, number>>;
  /** Includes terminal tasks that are not yet acknowledged. */
  readonly terminal: Readonly<Record<string, number>>;
}

export function countTasks({ tasks, history }: AgentState): TaskCounts {
  const states = [...tasks.values()].map(({ state }) => state);
  const countIn = (state: TaskState) => states.filter((candidate) => candidate === state).length;
  return {
    live: Object.fromEntries(LIVE_STATES.map((state) => [shortStateName(state), countIn(state)])),
    terminal: Object.fromEntries(
      TERMINAL_STATES.map((state) => [
        shortStateName(state),
        countIn(state) + history.completedTaskCount(state),
      ]),
    ),
  };
}

function taskMetrics(agentState: AgentState): Readonly<Record<string, number>> {
  const { live, terminal } = countTasks(agentState);
  const all = Object.entries({ ...live, ...terminal });
  return Object.fromEntries(all.map(([state, count]) => [`slave/tasks_${state}`, count]));
}

/** A terminating container also counts as running until it exits. */
export function countContainers({
  containers,
  history,
}: AgentState): Readonly<Record<ContainerState, number>> {
  const all = [...containers.values()];
  const live = all.filter(({ phase }) => phase !== "ended");
  const terminating = live.filter((container) => container.ending !== null);
  const registering = live.filter(({ phase }) => phase === "launching");
  return {
    registering: registering.length,
    running: live.length - registering.length,
    terminating: terminating.length,
    terminated: all.length - live.length + history.completedExecutorCount,
  };
}

type ContainerState = "registering" | "running" | "terminating" | "terminated";

function executorMetrics(agentState: AgentState): Readonly<Record<string, number>> {
  const all = Object.entries(countContainers(agentState));
  return Object.fromEntries(all.map(([state, count]) => [`slave/executors_${state}`, count]));
}
