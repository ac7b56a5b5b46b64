// Prometheus metrics about the cluster. They are the same on every master, except for counters, which start with each
// process.

import { byLabel, counter, gauge, type Labels, type MetricFamily } from "../../contract/metrics/metric.ts";
import { poolInfos } from "../../explain/cluster/pools.ts";
import { builtInFrameworks } from "../../explain/health/built-in.ts";
import { shortStateName } from "../../kernel/task-states.ts";
import type { CountsByState } from "../../master/metrics/task-counts.ts";
import { kubernetesStoreUsage } from "../../state/built-in/objects.ts";
import { agentOf } from "../../state/lookups.ts";
import type { Framework, TaskStateName } from "../../state/model.ts";
import { mayVanish } from "../../state/pools/departures.ts";
import type { Store } from "../../state/stores.ts";
import type { MetricsSample } from "./sample.ts";

/** The non-terminal task states. */
export const ACTIVE_STATES = ["TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"] as const;
export const TERMINAL_STATES = [
  "TASK_FINISHED",
  "TASK_FAILED",
  "TASK_KILLED",
  "TASK_ERROR",
  "TASK_LOST",
  "TASK_DROPPED",
  "TASK_GONE",
  "TASK_GONE_BY_OPERATOR",
] as const;

export function clusterMetrics(sample: MetricsSample): readonly MetricFamily[] {
  return [
    ...agentMetrics(sample),
    ...poolMetrics(sample),
    ...taskMetrics(sample),
    ...offerMetrics(sample),
    ...preemptionMetrics(sample),
    ...frameworkMetrics(sample),
    ...storeMetrics(sample),
  ];
}

function agentMetrics({ counts, state }: MetricsSample): readonly MetricFamily[] {
  const { kinds, registered, reregistered, removed, lost } = counts.agents;
  const absent = [...(state.pools ? state.absentAgents.keys() : [])].map((id) => agentOf(state, id));
  const vanished = absent.filter(
    (each) => each.connection.kind === "unreachable" && mayVanish(state, each),
  ).length;
  return [
    gauge(
      "tepui_agents",
      "Agents by state; a deactivated agent is connected but gets no new tasks, and a vanished one is unreachable and ephemeral.",
      byLabel("state", {
        ...kinds,
        unreachable: kinds.unreachable - vanished,
        ...(state.pools && { vanished }),
      }),
    ),
    gauge("tepui_agents_draining", "Agents that are being drained.", state.draining.size),
    counter("tepui_agents_registered_total", "Agent registrations (new) and reregistrations (again).", [
      [{ kind: "new" }, registered],
      [{ kind: "again" }, reregistered],
    ]),
    counter("tepui_agents_lost_total", "Agents that became unreachable.", lost.completed),
    counter("tepui_agents_removed_total", "Agents removed permanently, by cause.", byLabel("cause", removed)),
  ];
}

function poolMetrics({ state, nowMs }: MetricsSample): readonly MetricFamily[] {
  const pools = poolInfos(state, nowMs, new Map());
  const perPool = (field: "size" | "wanted" | "max" | "machineHours") =>
    pools.flatMap(({ name: pool, [field]: value }) => (value === null ? [] : [[{ pool }, value] as const]));
  const phases = pools.flatMap(({ name: pool, machines }) =>
    [...Map.groupBy(machines, ({ phase }) => phase)].map(
      ([phase, { length }]) => [{ pool, phase }, length] as const,
    ),
  );
  return [
    gauge("tepui_pool_size", "Machines of a pool, with those that are ordered.", perPool("size")),
    gauge(
      "tepui_pool_wanted_size",
      "Machines that the work needs, in a pool that the leader sizes.",
      perPool("wanted"),
    ),
    gauge("tepui_pool_max_size", "The maximum of a pool.", perPool("max")),
    gauge("tepui_pool_machine_hours", "Machine hours since the pool was created.", perPool("machineHours")),
    gauge(
      "tepui_pool_machines",
      "Machines of a pool, by phase; phases without machines are omitted.",
      phases,
    ),
  ];
}

function taskMetrics({ counts: { tasks }, nowMs }: MetricsSample): readonly MetricFamily[] {
  const { live, ended, unreachable, launched, oldestStartingSince } = tasks;
  const waitSeconds = oldestStartingSince === null ? 0 : Math.max(0, nowMs - oldestStartingSince) / 1_000;
  return [
    gauge("tepui_tasks", "Non-terminal tasks, by state.", [
      ...statesOf(live, ACTIVE_STATES),
      [{ state: "unreachable" }, unreachable],
    ]),
    counter("tepui_tasks_launched_total", "Tasks that frameworks launched.", launched),
    counter(
      "tepui_tasks_ended_total",
      "Tasks that reached a terminal state, by state.",
      statesOf(ended, TERMINAL_STATES),
    ),
    gauge(
      "tepui_task_start_wait_seconds",
      "Age of the oldest task that is not running yet; 0 if there is none.",
      waitSeconds,
    ),
  ];
}

function storeMetrics({ state }: MetricsSample): readonly MetricFamily[] {
  const stores = [...state.stores.all.values()];
  const perStore = (size: (store: Store) => number) =>
    stores.map((store) => [{ owner: store.owner, store: store.name }, size(store)] as const);
  return [
    gauge(
      "tepui_store_keys",
      "Keys in a framework's store.",
      perStore(({ entries }) => entries.size),
    ),
    gauge(
      "tepui_store_characters",
      "Size of a store; the stores of one owner share a limit.",
      perStore(({ characters }) => characters),
    ),
    gauge(
      "tepui_kubernetes_store_used_ratio",
      "Size of a Kubernetes cluster's objects, as a fraction of their quota.",
      kubernetesStoreUsage(state).map(({ name, usedMb, quotaMb }) => [{ name }, usedMb / quotaMb] as const),
    ),
  ];
}

function offerMetrics({ counts, state }: MetricsSample): readonly MetricFamily[] {
  const { made, ...ended } = counts.offers.sums;
  return [
    gauge("tepui_offers", "Outstanding offers.", state.offers.size),
    counter("tepui_offers_made_total", "Offers made to frameworks.", made),
    counter(
      "tepui_offers_ended_total",
      "Offers that were accepted, declined or rescinded.",
      byLabel("outcome", ended),
    ),
  ];
}

function preemptionMetrics({ counts: { preemptions }, state }: MetricsSample): readonly MetricFamily[] {
  const demands = [...state.preemption.statements.values()].flatMap((statement) => statement.demands);
  return [
    gauge(
      "tepui_tasks_waiting",
      "Tasks that frameworks report as waiting for resources.",
      sum(demands.map(({ count }) => count)),
    ),
    gauge(
      "tepui_preemptions",
      "Preemptions in progress, one per waiting task.",
      state.preemption.active.size,
    ),
    counter(
      "tepui_preemptions_ended_total",
      "Preemptions that ended, by outcome.",
      byLabel("outcome", preemptions.ended),
    ),
    counter(
      "tepui_tasks_preempted_total",
      "Tasks killed by preemption, by reason.",
      byLabel("reason", preemptions.victims),
    ),
  ];
}

function frameworkMetrics({ counts, state }: MetricsSample): readonly MetricFamily[] {
  const disconnected = state.absentFrameworks.size;
  const all = [...state.frameworks.values()].map((framework) => ({
    labels: frameworkLabels(framework),
    tasks: counts.tasks.byFramework.get(framework.id),
    offers: counts.offers.byFramework.get(framework.id),
    calls: counts.commands.byFramework.get(framework.id)?.calls,
  }));
  return [
    gauge("tepui_frameworks", "Frameworks by state.", [
      [{ state: "connected" }, state.frameworks.size - disconnected],
      [{ state: "disconnected" }, disconnected],
    ]),
    gauge(
      "tepui_built_in_framework_down",
      "1 if a framework of tepui services is disconnected and has work; marathon stands for the whole process.",
      builtInFrameworks(state).map(({ framework, downSince }) => [
        frameworkLabels(framework),
        downSince === null ? 0 : 1,
      ]),
    ),
    gauge(
      "tepui_framework_tasks",
      "A framework's non-terminal tasks, by state; states without tasks are omitted.",
      all.flatMap(({ labels, tasks }) => nonZeroSamples(labels, tasks?.live)),
    ),
    counter(
      "tepui_framework_tasks_ended_total",
      "A framework's tasks that reached a terminal state, by state.",
      all.flatMap(({ labels, tasks }) => nonZeroSamples(labels, tasks?.ended)),
    ),
    counter(
      "tepui_framework_offers_made_total",
      "Offers made to a framework.",
      all.flatMap(({ labels, offers }) => (offers === undefined ? [] : [[labels, offers.made] as const])),
    ),
    counter(
      "tepui_framework_calls_total",
      "A framework's calls that the leader processed.",
      all.flatMap(({ labels, calls }) =>
        calls === undefined ? [] : [[labels, sum(calls.values())] as const],
      ),
    ),
  ];
}

export function frameworkLabels({ id, spec }: Framework): Labels {
  return { framework: id, name: spec.name };
}

function nonZeroSamples(labels: Labels, counts: CountsByState = {}): readonly (readonly [Labels, number])[] {
  const entries = Object.entries(counts) as [TaskStateName, number][];
  return entries
    .filter(([, count]) => count > 0)
    .map(([state, count]) => [{ ...labels, state: shortStateName(state) }, count]);
}

function statesOf(
  counts: CountsByState,
  states: readonly TaskStateName[],
): readonly (readonly [Labels, number])[] {
  return states.map((state) => [{ state: shortStateName(state) }, counts[state] ?? 0]);
}

function sum(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}
