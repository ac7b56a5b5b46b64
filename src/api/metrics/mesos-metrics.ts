// A master's metrics under Mesos' names, for `/metrics/snapshot` and GET_METRICS, so that existing monitoring keeps
// working. Metrics without an equivalent are omitted unless a known exporter requires them.
// docs/reference/mesos-compatibility.md lists both groups.
import { dominantShare } from "../../allocator/index.ts";
import { machineMetrics } from "../../contract/metrics/machine.ts";
import type { HistogramSnapshot } from "../../kernel/histogram.ts";
import { shortStateName } from "../../kernel/task-states.ts";
import type { AgentCounts } from "../../master/metrics/agent-counts.ts";
import type { CommandCounts, CommandKind } from "../../master/metrics/command-counts.ts";
import { SCALARS, type Scalar } from "../../master/metrics/scalar-sums.ts";
import { mesosTimer } from "./mesos-timers.ts";
import { ACTIVE_STATES, TERMINAL_STATES } from "./prometheus-cluster.ts";
import type { MetricsSample } from "./sample.ts";

type Metrics = Readonly<Record<string, number>>;

/** Sorted by name, without the per-framework metrics. */
export function mesosMetrics(sample: MetricsSample): (readonly [string, number])[] {
  const all = Object.entries({
    ...masterMetrics(sample),
    ...resourceMetrics(sample),
    ...agentMetrics(sample.counts.agents),
    ...taskMetrics(sample),
    ...messageMetrics(sample),
    ...registrarMetrics(sample),
    ...allocatorMetrics(sample),
    ...machineMetrics(sample.machine),
  });
  return all.sort(([a], [b]) => (a < b ? -1 : 1));
}

function masterMetrics({
  isLeader,
  uptimeMs,
  state,
  operatorStreams,
  runtime,
  calls,
  status,
}: MetricsSample): Metrics {
  const disconnected = state.absentFrameworks.size;
  const connected = state.frameworks.size - disconnected;
  return {
    "master/elected": isLeader ? 1 : 0,
    "master/uptime_secs": uptimeMs / 1_000,
    "master/operator_event_stream_subscribers": operatorStreams,
    "master/outstanding_offers": state.offers.size,
    "master/frameworks_active": connected,
    "master/frameworks_connected": connected,
    "master/frameworks_disconnected": disconnected,
    "master/frameworks_inactive": disconnected,
    "master/event_queue_dispatches": runtime.queued,
    "master/event_queue_http_requests": calls.inFlight,
    "master/event_queue_messages": 0,
    "tepui/log_archive_failing": status.archive?.kind === "failing" ? 1 : 0,
  };
}

function resourceMetrics({ counts, usage }: MetricsSample): Metrics {
  const { nonRevocable, revocable } = counts.agents.totals;
  return Object.fromEntries(
    SCALARS.flatMap((name) => [
      ...usageMetrics(`master/${name}`, nonRevocable[name], usage.used[name]),
      ...usageMetrics(`master/${name}_revocable`, revocable[name], usage.usedRevocable[name]),
    ]),
  );
}

/** @param total in thousandths, like `used` */
function usageMetrics(name: string, total: number, used: number): readonly (readonly [string, number])[] {
  return [
    [`${name}_total`, total / 1_000],
    [`${name}_used`, used / 1_000],
    [`${name}_percent`, total === 0 ? 0 : used / total],
  ];
}

/** The shutdown counters stay 0: like Mesos, Tepui marks agents unreachable instead of shutting them down. */
function agentMetrics(agents: AgentCounts): Metrics {
  const { active, deactivated, disconnected, unreachable } = agents.kinds;
  const { unregistered, gone, maintenance } = agents.removed;
  const { scheduled, canceled, completed } = agents.lost;
  return {
    "master/slaves_active": active,
    "master/slaves_connected": active + deactivated,
    "master/slaves_disconnected": disconnected,
    "master/slaves_inactive": deactivated + disconnected,
    "master/slaves_unreachable": unreachable,
    "master/slave_registrations": agents.registered,
    "master/slave_reregistrations": agents.reregistered,
    "master/slave_removals": unregistered + gone + maintenance + completed,
    "master/slave_removals/reason_registered": 0,
    "master/slave_removals/reason_unhealthy": completed,
    "master/slave_removals/reason_unregistered": unregistered,
    "master/recovery_slave_removals": agents.lostToNewLeader,
    "master/slave_shutdowns_scheduled": 0,
    "master/slave_shutdowns_canceled": 0,
    "master/slave_shutdowns_completed": 0,
    "master/slave_unreachable_scheduled": scheduled,
    "master/slave_unreachable_canceled": canceled,
    "master/slave_unreachable_completed": completed,
  };
}

function taskMetrics({ counts: { tasks } }: MetricsSample): Metrics {
  return {
    ...Object.fromEntries(
      ACTIVE_STATES.map((state) => [`master/tasks_${shortStateName(state)}`, tasks.live[state] ?? 0]),
    ),
    ...Object.fromEntries(
      TERMINAL_STATES.map((state) => [`master/tasks_${shortStateName(state)}`, tasks.ended[state] ?? 0]),
    ),
    ...Object.fromEntries([...tasks.reasons].map(([name, count]) => [`master/${name}`, count])),
    "master/tasks_unreachable": tasks.unreachable,
  };
}

/** Maps Mesos' message types to command kinds. */
const MESSAGES: Readonly<Record<string, readonly CommandKind[]>> = {
  decline_offers: ["decline"],
  executor_to_framework: ["message-framework"],
  exited_executor: ["executor-exited"],
  framework_to_executor: ["message-executor"],
  kill_task: ["kill"],
  launch_tasks: ["accept"],
  operation_status_update_acknowledgement: ["acknowledge-operation"],
  reconcile_operations: ["reconcile-operations"],
  reconcile_tasks: ["reconcile"],
  register_framework: ["subscribe"],
  register_slave: ["register-agent"],
  reregister_framework: ["resubscribe"],
  reregister_slave: ["reregister-agent"],
  revive_offers: ["revive"],
  status_update: ["update-status", "update-statuses"],
  status_update_acknowledgement: ["acknowledge"],
  suppress_offers: ["suppress"],
  unregister_framework: ["teardown"],
  unregister_slave: ["unregister-agent"],
};

/** The message types that have `valid_` and `invalid_` counters. */
const VALIDATED_MESSAGES: Readonly<Record<string, readonly CommandKind[]>> = {
  executor_to_framework_messages: ["message-framework"],
  framework_to_executor_messages: ["message-executor"],
  operation_status_update_acknowledgements: ["acknowledge-operation"],
  status_update_acknowledgements: ["acknowledge"],
  status_updates: ["update-status", "update-statuses"],
};

function messageMetrics({ counts: { commands }, calls }: MetricsSample): Metrics {
  const sums = (kinds: readonly CommandKind[]) => countValidity(commands, kinds);
  return {
    ...Object.fromEntries(
      Object.entries(MESSAGES).map(([name, kinds]) => {
        const { valid, invalid } = sums(kinds);
        return [`master/messages_${name}`, valid + invalid];
      }),
    ),
    ...Object.fromEntries(
      Object.entries(VALIDATED_MESSAGES).flatMap(([name, kinds]) => {
        const { valid, invalid } = sums(kinds);
        return [
          [`master/valid_${name}`, valid],
          [`master/invalid_${name}`, invalid],
        ];
      }),
    ),
    "master/messages_resource_request": calls.count("scheduler", "REQUEST"),
    // Only libmesos' drivers send these messages, and Tepui does not implement their protocol.
    "master/messages_authenticate": 0,
    "master/messages_deactivate_framework": 0,
    "master/dropped_messages": 0,
  };
}

function countValidity(
  { kinds }: CommandCounts,
  commandKinds: readonly CommandKind[],
): { readonly valid: number; readonly invalid: number } {
  let [valid, invalid] = [0, 0];
  for (const kind of commandKinds) {
    const { effective, idle, rejected } = kinds.get(kind) ?? { effective: 0, idle: 0, rejected: 0 };
    valid += effective;
    invalid += idle + rejected;
  }
  return { valid, invalid };
}

/** The Raft log takes the place of Mesos' registry. */
function registrarMetrics({ runtime, status }: MetricsSample): Metrics {
  const { member, inFlight } = runtime;
  if (member === null) return {};
  return {
    "registrar/queued_operations": inFlight,
    "registrar/registry_size_bytes": member.snapshotBytes,
    "registrar/state_fetch_ms": member.openedInMs,
    "registrar/log/ensemble_size": status.members.filter(({ kind }) => kind === "voter").length,
    "registrar/log/recovered": status.impediment === null ? 1 : 0,
    ...mesosTimer("registrar/state_store_ms", member.appends),
  };
}

function allocatorMetrics(sample: MetricsSample): Metrics {
  const { counts, runtime, usage, state } = sample;
  const { nonRevocable, revocable } = counts.agents.totals;
  const { held } = counts.offers;
  const offeredOrAllocated = (name: Scalar) =>
    usage.used[name] + usage.usedRevocable[name] + held.nonRevocable[name] + held.revocable[name];
  const name = "allocator/mesos";
  return {
    ...mesosTimer(`${name}/allocation_run_ms`, runtime.cycles.work),
    ...mesosTimer(`${name}/allocation_run_latency_ms`, runtime.cycles.waits),
    [`${name}/allocation_runs`]: countOf(runtime.cycles.work),
    [`${name}/event_queue_dispatches`]: 0,
    ...Object.fromEntries(
      (["cpus", "mem", "disk"] as const).flatMap((scalar) => [
        [`${name}/resources/${scalar}/total`, (nonRevocable[scalar] + revocable[scalar]) / 1_000],
        [`${name}/resources/${scalar}/offered_or_allocated`, offeredOrAllocated(scalar) / 1_000],
      ]),
    ),
    ...roleMetrics(sample),
    ...Object.fromEntries(
      filtersByRole(state.allocator.clients.values()).map(([role, count]) => [
        `${name}/offer_filters/roles/${role}/active`,
        count,
      ]),
    ),
  };
}

function roleMetrics({ state: { allocator } }: MetricsSample): Metrics {
  const metrics: Record<string, number> = {};
  for (const [role, { quota, allocated }] of allocator.roles) {
    const { numerator, denominator } = dominantShare(allocator, { role });
    metrics[`allocator/mesos/roles/${role}/shares/dominant`] = Number(numerator) / Number(denominator);
    if (quota === null) continue;
    const name = `allocator/mesos/quota/roles/${role}/resources`;
    for (const [kind, amounts] of [
      ["guarantee", quota.guarantees],
      ["limit", quota.limits],
    ] as const) {
      for (const [scalar, amount] of amounts) {
        metrics[`${name}/${scalar}/${kind}`] = amount / 1_000;
        metrics[`${name}/${scalar}/offered_or_allocated`] = (allocated.get(scalar) ?? 0) / 1_000;
      }
    }
  }
  return metrics;
}

/** Counts one filter for each agent that a framework currently filters out. */
function filtersByRole(
  clients: Iterable<{ readonly role: string; readonly filtered: ReadonlyMap<unknown, unknown> }>,
): readonly (readonly [string, number])[] {
  const counts = new Map<string, number>();
  for (const { role, filtered } of clients) counts.set(role, (counts.get(role) ?? 0) + filtered.size);
  return [...counts];
}

function countOf({ buckets }: HistogramSnapshot): number {
  return buckets.reduce((sum, count) => sum + count, 0);
}
