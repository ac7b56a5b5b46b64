// A master's metrics in Prometheus' and Mesos' formats. Every master serves its own, even without a leader, so that
// operators can see why there is none.

import {
  type BackupCounts,
  type BackupStatus,
  NO_BACKUP_PROBLEMS,
} from "../../contract/metrics/backup-status.ts";
import { CallTimes } from "../../contract/metrics/call-times.ts";
import { type Exposition, PrometheusRenderer } from "../../contract/metrics/exposition.ts";
import { diskSpace, machineLoad } from "../../contract/metrics/machine.ts";
import type { Expiry } from "../../state/health/expiries.ts";
import type { BaseContext } from "../base-context.ts";
import type { Backlog } from "../http/backlog.ts";
import { addFrameworkMetrics } from "./mesos-frameworks.ts";
import { mesosMetrics } from "./mesos-metrics.ts";
import { clusterMetrics } from "./prometheus-cluster.ts";
import { limitMetric } from "./prometheus-limits.ts";
import { masterMetrics } from "./prometheus-master.ts";
import { resourceMetrics } from "./prometheus-resources.ts";
import { volumeMetrics } from "./prometheus-volumes.ts";
import { type MetricsSample, type ThreadMonitor, usageOf } from "./sample.ts";
import { createTimeSlicer } from "./time-slicer.ts";

export interface MetricsSources {
  readonly context: BaseContext;
  /** The number of subscribers. */
  operatorStreams(): number;
  readonly backlog: Pick<Backlog, "bytes">;
  /** Absent if the main thread is not monitored. */
  readonly threadMonitor?: ThreadMonitor;
  /** The directory of the log. Absent if the log is not on a real disk. */
  readonly dataDir?: string;
  /** How often this master has exited on a fatal error, by cause. */
  readonly failures?: Readonly<Record<string, number>>;
  /** Certificates and tokens that expire soon. */
  readonly expiries?: () => readonly Expiry[];
  readonly backup?: () => BackupStatus | null;
  readonly backupCounts?: () => BackupCounts;
}

export class MasterMetrics {
  readonly calls: CallTimes = new CallTimes();
  readonly #sources: MetricsSources;
  readonly #renderer = new PrometheusRenderer();
  /** Monotonic, so that a wall clock change does not affect the uptime. */
  readonly #startedMs: number;

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    this.#startedMs = sources.context.clock.monotonicMs();
  }

  /** Returns the metrics under Mesos' names. */
  async snapshot(): Promise<readonly (readonly [string, number])[]> {
    const sample = await this.#sample();
    const pause = createTimeSlicer(this.#sources.context.clock);
    const metrics = mesosMetrics(sample);
    for (const framework of sample.state.frameworks.values()) {
      addFrameworkMetrics(metrics, framework, sample);
      await pause();
    }
    return metrics;
  }

  /** Returns the metrics in Prometheus' text format. */
  async exposition(): Promise<Exposition> {
    const sample = await this.#sample();
    const metrics = [...masterMetrics(sample), ...clusterMetrics(sample), ...resourceMetrics(sample)];
    const { clock, namespaceReports } = this.#sources.context;
    const pause = createTimeSlicer(clock);
    return this.#renderer.render(
      [
        ...metrics,
        ...volumeMetrics(this.#sources.context),
        await limitMetric(sample.state, namespaceReports, pause),
      ],
      pause,
    );
  }

  async #sample(): Promise<MetricsSample> {
    const { context, backlog, threadMonitor = null, dataDir, failures = {} } = this.#sources;
    const { master, clock } = context;
    const disk = dataDir === undefined ? null : diskSpace(dataDir);
    const runtime = await master.collectMetrics();
    const space = await disk;
    const [state, counts, nowMs] = [master.state(), master.counts(), clock.wallMs()];
    return {
      isLeader: context.isLeading(),
      uptimeMs: clock.monotonicMs() - this.#startedMs,
      nowMs,
      version: context.advertised().version,
      status: master.status(),
      state,
      counts,
      runtime,
      usage: usageOf(state, counts),
      calls: this.calls,
      operatorStreams: this.#sources.operatorStreams(),
      unreadBytes: backlog.bytes,
      machine: machineLoad(),
      disk: space,
      failures,
      expiries: this.#sources.expiries?.() ?? [],
      backup: this.#sources.backup?.() ?? null,
      volumeBackups: this.#sources.backupCounts?.() ?? NO_BACKUP_PROBLEMS,
      threadMonitor,
    };
  }
}
