// The agent's metrics under Mesos' names.
import { type MachineLoad, machineMetrics } from "../../contract/metrics/machine.ts";
import type { TaskState } from "../../contract/types.ts";
import { scalarOf } from "./amounts.ts";
import type { AgentFacts } from "./facts.ts";
import { usedResources } from "./state.ts";

const SCALARS = ["cpus", "gpus", "mem", "disk"] as const;
const LIVE_STATES = ["TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"] as const;
const END_STATES = ["TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_LOST", "TASK_GONE"] as const;

/** Returns the metrics sorted by name. */
export function metricsOf(
  facts: AgentFacts,
  about: { readonly uptimeMs: number; readonly isRegistered: boolean; readonly machine: MachineLoad },
): readonly (readonly [name: string, value: number])[] {
  const metrics: Readonly<Record<string, number>> = {
    ...resourceGauges(facts),
    ...taskMetrics(facts),
    ...executorMetrics(facts),
    ...trafficMetrics(facts),
    ...Object.fromEntries(ALWAYS_ZERO.map((name) => [name, 0])),
    "gc/path_removals_pending": facts.sandboxes.size,
    "slave/executor_directory_max_allowed_age_secs": facts.settings.sandboxKeptMs / 1_000,
    "slave/frameworks_active": facts.frameworks.size,
    "slave/registered": about.isRegistered ? 1 : 0,
    "slave/uptime_secs": about.uptimeMs / 1_000,
    ...machineMetrics(about.machine),
  };
  return Object.entries(metrics).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Metrics for features that this agent lacks: preemption and resource providers. */
const ALWAYS_ZERO = [
  "resource_provider_manager/events/disconnect",
  "resource_provider_manager/events/subscribe",
  "resource_provider_manager/subscribed",
  "slave/executors_preempted",
  // An agent that cannot recover its checkpoints does not start.
  "slave/recovery_errors",
] as const;

function trafficMetrics({ traffic }: AgentFacts): Readonly<Record<string, number>> {
  const { statusUpdates, messages, launchFailures } = traffic;
  return {
    "slave/container_launch_errors": launchFailures,
    "slave/valid_status_updates": statusUpdates.valid,
    "slave/invalid_status_updates": statusUpdates.invalid,
    "slave/valid_framework_messages": messages.valid,
    "slave/invalid_framework_messages": messages.invalid,
  };
}

/** The agent has no revocable resources. */
function resourceGauges(facts: AgentFacts): Readonly<Record<string, number>> {
  const used = usedResources(facts);
  const gauges = SCALARS.flatMap((name) => {
    const total = scalarOf(facts.settings.info.resources ?? [], name);
    const taken = scalarOf(used, name);
    return [
      [`slave/${name}_total`, total],
      [`slave/${name}_used`, taken],
      [`slave/${name}_percent`, total === 0 ? 0 : taken / total],
      ...["total", "used", "percent"].map((what) => [`slave/${name}_revocable_${what}`, 0]),
    ];
  });
  return Object.fromEntries(gauges);
}

/** Task counts by state name without the prefix, such as `running`. */
interface TaskSums {
  readonly live: Readonly<Record<string, number>>;
  /** Includes terminal tasks that are not yet acknowledged. */
  readonly ended: Readonly<Record<string, number>>;
}

export function taskSums({ tasks, history }: AgentFacts): TaskSums {
  const states = [...tasks.values()].map(({ state }) => state);
  const now = (state: TaskState) => states.filter((each) => each === state).length;
  return {
    live: Object.fromEntries(LIVE_STATES.map((state) => [shortName(state), now(state)])),
    ended: Object.fromEntries(
      END_STATES.map((state) => [shortName(state), now(state) + history.endsOf(state)]),
    ),
  };
}

function taskMetrics(facts: AgentFacts): Readonly<Record<string, number>> {
  const { live, ended } = taskSums(facts);
  const all = Object.entries({ ...live, ...ended });
  return Object.fromEntries(all.map(([state, count]) => [`slave/tasks_${state}`, count]));
}

function shortName(state: TaskState): string {
  return state.slice("TASK_".length).toLowerCase();
}

/** A terminating container also counts as running until it exits. */
export function containerSums({ containers, history }: AgentFacts): Readonly<Record<ContainerState, number>> {
  const all = [...containers.values()];
  const live = all.filter(({ phase }) => phase !== "ended");
  const ending = live.filter((container) => container.ending !== null);
  const registering = live.filter(({ phase }) => phase === "launching");
  return {
    registering: registering.length,
    running: live.length - registering.length,
    terminating: ending.length,
    terminated: all.length - live.length + history.executorsEnded,
  };
}

type ContainerState = "registering" | "running" | "terminating" | "terminated";

function executorMetrics(facts: AgentFacts): Readonly<Record<string, number>> {
  const all = Object.entries(containerSums(facts));
  return Object.fromEntries(all.map(([state, count]) => [`slave/executors_${state}`, count]));
}
