// Sends the backlog to the cluster's collector, one batch at a time and at least once, and reports failures and losses.
import { join } from "node:path";
import { counter, gauge, type MetricFamily } from "../../../contract/metrics/metric.ts";
import type { CollectorUpdate, LogCollector } from "../../../contract/task-logs.ts";
import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../../kernel/ports.ts";
import type { TaskLogs } from "../task-logs.ts";
import { Backlog } from "./backlog.ts";
import type { LiveSources } from "./discovery.ts";
import {
  FORWARD_BATCH_MS_MIN,
  FORWARD_INTERVAL_MS,
  FORWARD_LOSS_REPORTED_MS,
  FORWARD_RETRY_AFTER_MS_MAX,
  FORWARD_RETRY_MS_MAX,
  FORWARD_SAVE_MS,
  FORWARD_STOP_MS_MAX,
  FORWARD_TIMEOUT_MS,
} from "./limits.ts";
import type { Attributes, Exporter, LogRecord, SourceState } from "./model.ts";
import { CollectorRefusal, otlpExporter } from "./otlp.ts";
import { StateFiles } from "./state-files.ts";
import { syslogExporter } from "./syslog.ts";

interface ForwarderOptions {
  readonly workDirectory: string;
  readonly logs: TaskLogs;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The source of the proxy and CA variables. */
  readonly environment: NodeJS.ProcessEnv;
  liveSources(): LiveSources;
}

export class LogForwarder {
  readonly #options: ForwarderOptions;
  /** Saved, so that forwarding resumes while no master is reachable. */
  readonly #settings: StateFiles<LogCollector>;
  readonly #files: StateFiles<SourceState>;
  readonly #backlog: Backlog;
  readonly #counts = { sentLines: 0, rejectedLines: 0, lostBytes: 0 };
  #target: {
    readonly collector: LogCollector;
    readonly send: Exporter;
    readonly ended: AbortController;
  } | null = null;
  #failure: { readonly text: string; readonly backoffMs: number; readonly retryAtMs: number } | null = null;
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #savedAtMs = 0;
  #timer: Timer | undefined;
  #sending: Promise<void> | null = null;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#settings = new StateFiles(join(options.workDirectory, "logs/forwarding/settings"));
    this.#files = new StateFiles(join(options.workDirectory, "logs/forwarding/sources"));
    this.#backlog = new Backlog({ ...options, files: this.#files, onLost: this.#onLost.bind(this) });
  }

  start(): void {
    this.#use(this.#settings.load().get("collector") ?? null);
    this.wake();
  }

  /** Another collector gets the backlog of the previous one. */
  configure(collector: CollectorUpdate): void {
    if (collector === "unchanged" || isDeepEqual(collector, this.#target?.collector ?? null)) return;
    if (collector === null) this.#backlog.clear();
    else this.#backlog.track(this.#options.liveSources(), this.#target === null);
    this.#settings.save("collector", collector);
    this.#use(collector);
  }

  /** Call it after each change of the agent's records, so that even the shortest task is seen. */
  wake(): void {
    if (this.#target !== null) this.#backlog.track(this.#options.liveSources());
  }

  /** Rejects unless the collector accepts a record. */
  async check(collector: LogCollector, hostname: string): Promise<void> {
    const resource = { "service.name": "tepui", "host.name": hostname };
    const timeMs = Math.floor(this.#options.clock.wallMs());
    const record: LogRecord = { resource, stream: "tepui", timeMs, nanos: 0, text: "Test of log forwarding" };
    const rejected = await this.#exporterFor(collector)([record], new AbortController().signal);
    if (rejected > 0) throw new Error("the collector rejected the record; the agent's log has its response");
  }

  /** Follows the agent's name. Null if forwarding works, and undefined if it is off. */
  problem(): string | null | undefined {
    if (this.#target === null) return undefined;
    if (this.#failure !== null) return `cannot forward logs: ${this.#failure.text}`;
    if (this.#options.clock.monotonicMs() - this.#lostAtMs > FORWARD_LOSS_REPORTED_MS) return null;
    return "lost output in the last hour, because it was rotated before it was forwarded or the collector rejected it. The agent's log has the amounts";
  }

  metrics(): readonly MetricFamily[] {
    const { sentLines, rejectedLines, lostBytes } = this.#counts;
    return [
      counter("tepui_agent_log_forwarded_lines_total", "Lines that the log collector accepted.", sentLines),
      counter(
        "tepui_agent_log_rejected_lines_total",
        "Lines that the log collector rejected.",
        rejectedLines,
      ),
      counter("tepui_agent_log_lost_bytes_total", "Output deleted before it was forwarded.", lostBytes),
      gauge("tepui_agent_log_backlog_bytes", "Output that is not forwarded yet.", this.#backlog.bytes),
    ];
  }

  /** Sends the last lines first. An agent that leaves the cluster then deletes the collector's credentials. */
  async stop(isLeaving = false): Promise<void> {
    const timeout = this.#options.clock.after(FORWARD_STOP_MS_MAX, () => this.#use(null));
    await this.#sending;
    if (this.#target !== null) this.#tick();
    await this.#sending;
    timeout.cancel();
    if (isLeaving) this.#settings.save("collector", null);
    this.#use(null);
    this.#files.flush();
    this.#backlog.close();
  }

  #use(collector: LogCollector | null): void {
    this.#timer?.cancel();
    this.#target?.ended.abort();
    this.#target = collector && {
      collector,
      send: this.#exporterFor(collector),
      ended: new AbortController(),
    };
    this.#failure = null;
    this.#lostAtMs = Number.NEGATIVE_INFINITY;
    if (collector !== null) this.#tick();
  }

  #exporterFor(collector: LogCollector): Exporter {
    const { environment, clock, logger } = this.#options;
    const send = collector.url.startsWith("syslog")
      ? syslogExporter(collector, environment, clock)
      : otlpExporter(collector, environment, logger);
    return async (records, signal) => {
      const request = new AbortController();
      const abort = () => request.abort();
      const timer = clock.after(FORWARD_TIMEOUT_MS, abort);
      signal.addEventListener("abort", abort);
      try {
        return await send(records, request.signal);
      } catch (error) {
        throw request.signal.aborted ? new Error(`no response for ${FORWARD_TIMEOUT_MS / 1_000} s`) : error;
      } finally {
        timer.cancel();
        signal.removeEventListener("abort", abort);
      }
    };
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(FORWARD_INTERVAL_MS, () => this.#tick());
    this.#backlog.poll(this.#options.liveSources());
    if (nowMs - this.#savedAtMs >= FORWARD_SAVE_MS) {
      this.#savedAtMs = nowMs;
      for (const files of [this.#files, this.#settings]) files.flush();
    }
    if (nowMs < (this.#failure?.retryAtMs ?? nowMs)) return;
    this.#sending ??= this.#sendBacklog().finally(() => {
      this.#sending = null;
    });
  }

  async #sendBacklog(): Promise<void> {
    const { clock } = this.#options;
    const target = this.#target;
    try {
      while (target?.ended.signal.aborted === false) {
        const { records, isFull, commit } = this.#backlog.nextBatch();
        const pause = isFull && new Promise<void>((resolve) => clock.after(FORWARD_BATCH_MS_MIN, resolve));
        const rejected = records.length === 0 ? 0 : await target.send(records, target.ended.signal);
        commit();
        this.#failure = null;
        this.#counts.sentLines += records.length - rejected;
        this.#counts.rejectedLines += rejected;
        if (rejected > 0) this.#lostAtMs = clock.monotonicMs();
        if (!isFull) return;
        await pause;
      }
    } catch (error) {
      if (target === this.#target) this.#onFailure(error);
    }
  }

  #onFailure(error: unknown): void {
    const { clock, logger } = this.#options;
    const text = errorMessage(error);
    if (text !== this.#failure?.text) logger.warn("cannot forward logs", { error: text });
    const backoffMs = Math.min(
      2 * (this.#failure?.backoffMs ?? FORWARD_INTERVAL_MS / 4),
      FORWARD_RETRY_MS_MAX,
    );
    const askedMs = Math.min(
      error instanceof CollectorRefusal ? error.retryAfterMs : 0,
      FORWARD_RETRY_AFTER_MS_MAX,
    );
    this.#failure = { text, backoffMs, retryAtMs: clock.monotonicMs() + Math.max(backoffMs, askedMs) };
  }

  #onLost(resource: Attributes, bytes: number): void {
    if (bytes === 0) return;
    this.#counts.lostBytes += bytes;
    this.#lostAtMs = this.#options.clock.monotonicMs();
    this.#options.logger.warn("output was not forwarded", { task: resource["service.instance.id"], bytes });
  }
}
