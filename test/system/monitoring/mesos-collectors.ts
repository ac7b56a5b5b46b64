// The Mesos metrics that existing monitoring tools read. mesos_exporter and the two collectd-mesos plugins request them
// by name. Telegraf's input reads all metrics and groups these.

/** Joins the prefix with each space-separated suffix. */
function each(begin: string, endings: string): readonly string[] {
  return endings.split(" ").map((ending) => begin + ending);
}

const SYSTEM = each("system/", "cpus_total load_1min load_5min load_15min mem_free_bytes mem_total_bytes");
const USE = ["cpus", "gpus", "mem", "disk"].flatMap((name) => [
  ...each(`${name}_`, "total used percent"),
  ...each(`${name}_revocable_`, "total used percent"),
]);
const SPREAD = ["", ...each("/", "min max p50 p90 p95 p99 p999 p9999")];

export const READ_OF_MASTERS: readonly string[] = [
  ...SYSTEM,
  ...each("master/", "elected uptime_secs outstanding_offers dropped_messages recovery_slave_removals"),
  ...USE.map((name) => `master/${name}`),
  ...each("master/frameworks_", "active inactive connected disconnected"),
  ...each("master/slaves_", "active inactive connected disconnected unreachable"),
  ...each("master/slave_", "registrations reregistrations removals"),
  ...each("master/slave_shutdowns_", "scheduled canceled completed"),
  ...each("master/slave_unreachable_", "scheduled canceled completed"),
  ...each("master/slave_removals/reason_", "registered unhealthy unregistered"),
  ...each("master/tasks_", "staging starting running killing unreachable error failed finished killed lost"),
  ...each("master/tasks_", "dropped gone gone_by_operator"),
  ...each("master/event_queue_", "dispatches http_requests messages"),
  ...["valid", "invalid"].flatMap((kind) => [
    ...each(`master/${kind}_`, "framework_to_executor_messages executor_to_framework_messages"),
    ...each(`master/${kind}_`, "status_updates status_update_acknowledgements"),
  ]),
  ...each("master/messages_", "authenticate deactivate_framework exited_executor framework_to_executor"),
  ...each("master/messages_", "kill_task launch_tasks reconcile_tasks register_framework register_slave"),
  ...each("master/messages_", "reregister_framework reregister_slave resource_request revive_offers"),
  ...each("master/messages_", "status_update status_update_acknowledgement unregister_framework"),
  ...each("master/messages_", "unregister_slave decline_offers executor_to_framework suppress_offers"),
  ...each("registrar/", "queued_operations registry_size_bytes state_fetch_ms state_store_ms/count"),
  ...SPREAD.map((ending) => `registrar/state_store_ms${ending}`),
  ...each("allocator/mesos/", "allocation_runs event_queue_dispatches"),
  ...SPREAD.flatMap((ending) => each("allocator/mesos/allocation_run_", `ms${ending} latency_ms${ending}`)),
  ...["cpus", "mem", "disk"].flatMap((name) =>
    each(`allocator/mesos/resources/${name}/`, "total offered_or_allocated"),
  ),
];

export const READ_OF_AGENTS: readonly string[] = [
  ...SYSTEM,
  ...USE.map((name) => `slave/${name}`),
  ...each("slave/", "registered uptime_secs frameworks_active recovery_errors container_launch_errors"),
  ...each("slave/executors_", "registering running terminating terminated preempted"),
  ...each("slave/tasks_", "staging starting running failed finished killed lost"),
  ...each("slave/valid_", "framework_messages status_updates"),
  ...each("slave/invalid_", "framework_messages status_updates"),
];
