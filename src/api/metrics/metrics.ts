// A master's metrics in Prometheus' and Mesos' formats. Every master serves its own, even without a leader, so that
// operators can see why there is none.
import { CallTimes } from "../../contract/metrics/call-times.ts";
import { Exposer, type Exposition } from "../../contract/metrics/exposition.ts";
import { diskSpace, machineLoad } from "../../contract/metrics/machine.ts";
import type { ApiBasics } from "../basics.ts";
import type { Expiry } from "../expiries.ts";
import type { Backlog } from "../http/backlog.ts";
import { clusterFamilies } from "./cluster-families.ts";
import { type Gathered, usageOf, type Watched } from "./gathered.ts";
import { masterFamilies } from "./master-families.ts";
import { addFramework } from "./mesos-frameworks.ts";
import { mesosMetrics } from "./mesos-names.ts";
import { resourceFamilies } from "./resource-families.ts";
import { restsOf } from "./rests.ts";

export interface MetricsSources {
  readonly basics: ApiBasics;
  /** The number of subscribers. */
  operatorStreams(): number;
  readonly backlog: Pick<Backlog, "bytes">;
  /** Absent if the main thread is not monitored. */
  readonly watched?: Watched;
  /** The directory of the log. Absent if the log is not on a real disk. */
  readonly dataFolder?: string;
  /** How often this master has exited on a fatal error, by cause. */
  readonly failures?: Readonly<Record<string, number>>;
  /** Certificates and tokens that expire soon. */
  readonly expiries?: () => readonly Expiry[];
}

export class MasterMetrics {
  readonly calls: CallTimes = new CallTimes();
  readonly #sources: MetricsSources;
  readonly #exposer = new Exposer();
  /** Monotonic, so that a wall clock change does not affect the uptime. */
  readonly #beganMs: number;

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    this.#beganMs = sources.basics.clock.monotonicMs();
  }

  /** Returns the metrics under Mesos' names. */
  async snapshot(): Promise<readonly (readonly [string, number])[]> {
    const gathered = await this.#gather();
    const rest = restsOf(this.#sources.basics.clock);
    const metrics = mesosMetrics(gathered);
    for (const framework of gathered.state.frameworks.values()) {
      addFramework(metrics, framework, gathered);
      await rest();
    }
    return metrics;
  }

  /** Returns the metrics in Prometheus' text format. */
  async exposition(): Promise<Exposition> {
    const gathered = await this.#gather();
    const families = [
      ...masterFamilies(gathered),
      ...clusterFamilies(gathered),
      ...resourceFamilies(gathered),
    ];
    return this.#exposer.expose(families, restsOf(this.#sources.basics.clock));
  }

  async #gather(): Promise<Gathered> {
    const { basics, backlog, watched = null, dataFolder, failures = {} } = this.#sources;
    const { master, clock } = basics;
    const disk = dataFolder === undefined ? null : diskSpace(dataFolder);
    const measures = await master.measure();
    const space = await disk;
    const [state, counts, nowMs] = [master.state(), master.counts(), clock.wallMs()];
    return {
      leads: basics.isLeading(),
      uptimeMs: clock.monotonicMs() - this.#beganMs,
      nowMs,
      version: basics.advertised().version,
      status: master.status(),
      state,
      counts,
      measures,
      usage: usageOf(state, counts),
      calls: this.calls,
      operatorStreams: this.#sources.operatorStreams(),
      unreadBytes: backlog.bytes,
      machine: machineLoad(),
      disk: space,
      failures,
      expiries: this.#sources.expiries?.() ?? [],
      watched,
    };
  }
}
