// The Mesos metrics that existing monitoring tools read. mesos_exporter and the two collectd-mesos plugins request them
// by name. Telegraf's input reads all metrics and groups these.

/** Joins the prefix with each space-separated suffix. */
function withSuffixes(prefix: string, suffixes: string): readonly string[] {
  return suffixes.split(" ").map((suffix) => prefix + suffix);
}

const SYSTEM = withSuffixes(
  "system/",
  "cpus_total load_1min load_5min load_15min mem_free_bytes mem_total_bytes",
);
const RESOURCE_USAGE = ["cpus", "gpus", "mem", "disk"].flatMap((name) => [
  ...withSuffixes(`${name}_`, "total used percent"),
  ...withSuffixes(`${name}_revocable_`, "total used percent"),
]);
const PERCENTILE_SUFFIXES = ["", ...withSuffixes("/", "min max p50 p90 p95 p99 p999 p9999")];

export const MASTER_METRICS: readonly string[] = [
  ...SYSTEM,
  ...withSuffixes(
    "master/",
    "elected uptime_secs outstanding_offers dropped_messages recovery_slave_removals",
  ),
  ...RESOURCE_USAGE.map((name) => `master/${name}`),
  ...withSuffixes("master/frameworks_", "active inactive connected disconnected"),
  ...withSuffixes("master/slaves_", "active inactive connected disconnected unreachable"),
  ...withSuffixes("master/slave_", "registrations reregistrations removals"),
  ...withSuffixes("master/slave_shutdowns_", "scheduled canceled completed"),
  ...withSuffixes("master/slave_unreachable_", "scheduled canceled completed"),
  ...withSuffixes("master/slave_removals/reason_", "registered unhealthy unregistered"),
  ...withSuffixes(
    "master/tasks_",
    "staging starting running killing unreachable error failed finished killed lost",
  ),
  ...withSuffixes("master/tasks_", "dropped gone gone_by_operator"),
  ...withSuffixes("master/event_queue_", "dispatches http_requests messages"),
  ...["valid", "invalid"].flatMap((kind) => [
    ...withSuffixes(`master/${kind}_`, "framework_to_executor_messages executor_to_framework_messages"),
    ...withSuffixes(`master/${kind}_`, "status_updates status_update_acknowledgements"),
  ]),
  ...withSuffixes(
    "master/messages_",
    "authenticate deactivate_framework exited_executor framework_to_executor",
  ),
  ...withSuffixes(
    "master/messages_",
    "kill_task launch_tasks reconcile_tasks register_framework register_slave",
  ),
  ...withSuffixes("master/messages_", "reregister_framework reregister_slave resource_request revive_offers"),
  ...withSuffixes("master/messages_", "status_update status_update_acknowledgement unregister_framework"),
  ...withSuffixes(
    "master/messages_",
    "unregister_slave decline_offers executor_to_framework suppress_offers",
  ),
  ...withSuffixes("registrar/", "queued_operations registry_size_bytes state_fetch_ms state_store_ms/count"),
  ...PERCENTILE_SUFFIXES.map((suffix) => `registrar/state_store_ms${suffix}`),
  ...withSuffixes("allocator/mesos/", "allocation_runs event_queue_dispatches"),
  ...PERCENTILE_SUFFIXES.flatMap((suffix) =>
    withSuffixes("allocator/mesos/allocation_run_", `ms${suffix} latency_ms${suffix}`),
  ),
  ...["cpus", "mem", "disk"].flatMap((name) =>
    withSuffixes(`allocator/mesos/resources/${name}/`, "total offered_or_allocated"),
  ),
];

export const AGENT_METRICS: readonly string[] = [
  ...SYSTEM,
  ...RESOURCE_USAGE.map((name) => `slave/${name}`),
  ...withSuffixes(
    "slave/",
    "registered uptime_secs frameworks_active recovery_errors container_launch_errors",
  ),
  ...withSuffixes("slave/executors_", "registering running terminating terminated preempted"),
  ...withSuffixes("slave/tasks_", "staging starting running failed finished killed lost"),
  ...withSuffixes("slave/valid_", "framework_messages status_updates"),
  ...withSuffixes("slave/invalid_", "framework_messages status_updates"),
];
