// Prometheus metrics about one master: Raft, its log, its threads and its API calls.

import { backupMetrics } from "../../contract/metrics/backup-status.ts";
import { machinePrometheusMetrics } from "../../contract/metrics/machine.ts";
import { byLabel, counter, gauge, histogram, type MetricFamily } from "../../contract/metrics/metric.ts";
import { connectionMetrics } from "../../http/connections/metrics.ts";
import type { MemberMetrics } from "../../master/metrics/types.ts";
import type { MetricsSample } from "./sample.ts";

export function masterMetrics(sample: MetricsSample): readonly MetricFamily[] {
  const { member } = sample.runtime;
  return [
    ...raftMetrics(sample),
    ...(member === null ? [] : logMetrics(member)),
    ...commandMetrics(sample),
    ...callMetrics(sample),
    ...threadMetrics(sample),
    expiryMetric(sample),
    ...backupMetrics(sample.backup),
    ...volumeBackupMetrics(sample),
    ...connectionMetrics(),
    ...machinePrometheusMetrics(sample.machine, sample.disk),
  ];
}

function volumeBackupMetrics({ volumeBackups, state, isLeader }: MetricsSample): readonly MetricFamily[] {
  const { pruneError, check, damage } = (isLeader ? state.backupRepository : undefined) ?? {};
  return [
    gauge(
      "tepui_volume_backups_failing",
      "Volumes whose last scheduled backup failed; reported by the leader.",
      volumeBackups.failing,
    ),
    gauge(
      "tepui_volume_backups_stale",
      "Volumes without a backup for two intervals; reported by the leader.",
      volumeBackups.stale,
    ),
    gauge(
      "tepui_backup_prune_failing",
      "1 if the last prune of the backup repository failed; reported by the leader.",
      pruneError === undefined ? 0 : 1,
    ),
    gauge(
      "tepui_backup_check_failing",
      "1 if the last check of the backup repository could not run; reported by the leader.",
      check?.error === undefined ? 0 : 1,
    ),
    gauge(
      "tepui_backup_repository_damaged",
      "1 if the backup repository has damaged data; reported by the leader.",
      damage === undefined ? 0 : 1,
    ),
    gauge(
      "tepui_volume_backups_shrunk",
      "Volumes whose backups show a sharp drop in size; reported by the leader.",
      volumeBackups.shrunk,
    ),
    gauge(
      "tepui_volume_backups_unverified",
      "Volumes whose last verification of a backup failed; reported by the leader.",
      volumeBackups.unverified,
    ),
  ];
}

function raftMetrics({
  isLeader,
  status,
  version,
  runtime,
  failures,
}: MetricsSample): readonly MetricFamily[] {
  const last = status.lastIndex;
  const behind = (runtime.member?.status.followers ?? []).map(
    ({ id, match }) => [{ member: id }, Math.max(0, last - match)] as const,
  );
  return [
    gauge("tepui_master_info", "Always 1; the labels identify this master.", [
      [{ member: status.self, version }, 1],
    ]),
    gauge("tepui_master_leading", "1 if this master is the leader and accepts calls.", isLeader ? 1 : 0),
    gauge("tepui_raft_leader_known", "1 if this master knows the leader.", status.leader === null ? 0 : 1),
    gauge(
      "tepui_raft_impeded",
      "1 if this master cannot become leader because it has lost data; see tepui state.",
      status.impediment === null ? 0 : 1,
    ),
    counter(
      "tepui_master_failures_total",
      "Fatal errors of this master since its data directory was created; disk: a write or sync failed, diverged: its state differed from the leader's.",
      byLabel("cause", failures),
    ),
    gauge(
      "tepui_raft_voters",
      "Voting members.",
      status.members.filter(({ kind }) => kind === "voter").length,
    ),
    gauge("tepui_raft_term", "Current Raft term.", status.term),
    gauge("tepui_raft_last_index", "Index of the last log entry on this master.", last),
    gauge(
      "tepui_raft_commit_index",
      "Highest log index that this master knows to be committed.",
      status.commitIndex,
    ),
    gauge(
      "tepui_raft_follower_behind_entries",
      "Log entries that a follower is missing; reported by the leader.",
      behind,
    ),
    gauge(
      "tepui_log_archive_failing",
      "1 if archiving of old log segments is failing.",
      status.archive?.kind === "failing" ? 1 : 0,
    ),
    gauge(
      "tepui_log_archive_gap",
      "1 if history was deleted before its retention had ended, until an operator acknowledges that.",
      status.archive?.gapUntilMs === undefined ? 0 : 1,
    ),
  ];
}

function logMetrics({ log, appends, snapshotBytes }: MemberMetrics): readonly MetricFamily[] {
  return [
    histogram("tepui_log_append_seconds", "Time from appending a log entry until it is on disk.", [
      [{}, appends],
    ]),
    counter("tepui_log_syncs_total", "Writes to the log, each with one sync.", log.batches),
    counter("tepui_log_written_bytes_total", "Bytes written to the log.", log.bytes),
    gauge("tepui_log_snapshot_bytes", "Size of the latest snapshot.", snapshotBytes),
  ];
}

function commandMetrics({ counts, runtime, state }: MetricsSample): readonly MetricFamily[] {
  const outcomes = [...counts.commands.kinds].flatMap(([command, countsByOutcome]) =>
    Object.entries(countsByOutcome).map(([outcome, count]) => [{ command, outcome }, count] as const),
  );
  return [
    counter(
      "tepui_events_total",
      "Events since the cluster was bootstrapped.",
      state.eventCount - (state.restore?.skipped ?? 0),
    ),
    counter(
      "tepui_commands_total",
      "Commands that this master decided as leader; idle commands changed nothing.",
      outcomes,
    ),
    gauge(
      "tepui_agent_removals_delayed",
      "Timed-out agents that this leader has not marked unreachable because of the removal rate limit.",
      runtime.delayedRemovals,
    ),
    gauge("tepui_commands_waiting", "Commands waiting to be decided.", runtime.queued),
    gauge(
      "tepui_entries_uncommitted",
      "Entries of this leader that a majority has not acknowledged yet.",
      runtime.inFlight,
    ),
    histogram("tepui_allocation_cycle_seconds", "Main-thread time per allocation cycle.", [
      [{}, runtime.cycles.work],
    ]),
    histogram("tepui_allocation_wait_seconds", "Time that each allocation cycle waited before it ran.", [
      [{}, runtime.cycles.waits],
    ]),
  ];
}

function callMetrics({ calls, operatorStreams, unreadBytes }: MetricsSample): readonly MetricFamily[] {
  return [
    calls.metric(),
    gauge("tepui_calls_under_way", "API calls in flight, excluding streams.", calls.inFlight),
    gauge("tepui_operator_streams", "Subscribers of the operator event stream.", operatorStreams),
    gauge("tepui_unread_bytes", "Bytes of responses and streams queued for slow clients.", unreadBytes),
  ];
}

function expiryMetric({ expiries, nowMs }: MetricsSample): MetricFamily {
  return gauge(
    "tepui_expires_in_seconds",
    "Time until this master's certificates, and clients' tokens and certificates, expire; only those within 30 days.",
    expiries.map(({ what, name, at }) => [{ what, name }, (at - nowMs) / 1_000] as const),
  );
}

function threadMetrics({ threadMonitor, runtime }: MetricsSample): readonly MetricFamily[] {
  const raft = runtime.member?.lag ?? null;
  const lags = [
    ...(threadMonitor === null ? [] : [[{ thread: "main" }, threadMonitor.lag()] as const]),
    ...(raft === null ? [] : [[{ thread: "raft" }, raft] as const]),
  ];
  return [
    histogram("tepui_event_loop_lag_seconds", "Event-loop lag of a thread.", lags),
    ...(threadMonitor === null
      ? []
      : [
          counter(
            "tepui_clock_jumps_total",
            "Jumps of the wall clock by a second or more.",
            threadMonitor.clockJumps(),
          ),
        ]),
  ];
}
