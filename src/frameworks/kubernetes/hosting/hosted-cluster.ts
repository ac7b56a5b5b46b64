// One Kubernetes cluster while this process is the leader: runs its framework, or deletes it.
import { isDeepStrictEqual } from "node:util";
import { delay, repeat } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Timer } from "../../../kernel/ports.ts";
import { removeStore } from "../../runtime/master-queries.ts";
import { FrameworkRunner, tearDown } from "../../runtime/runner.ts";
import type { KeyWrite } from "../../runtime/store-writer.ts";
import { Networks, Volumes } from "../../sdk/index.ts";
import { type ActiveCluster, dataStoreOf, kubernetesFramework } from "../cluster.ts";
import { frameworkNameOf } from "../model.ts";
import { releaseServiceNames } from "../network/service-names.ts";
import type { ClusterRecord } from "../records/registry.ts";
import { removeClusterVolumes } from "../storage/storage.ts";
import { CLUSTER_RETRY_MS, SUMMARY_CHECK_MS } from "./limits.ts";
import type { ClusterOptions } from "./options.ts";

export class HostedCluster {
  /** What a deletion in progress waits for. */
  deletionStep: string | undefined;
  readonly #options: ClusterOptions;
  readonly #framework: ReturnType<typeof kubernetesFramework>;
  readonly #runner: FrameworkRunner<KeyWrite, ActiveCluster>;
  #record: ClusterRecord;
  readonly #summaryTimer: Timer;
  #isStopped = false;

  constructor(record: ClusterRecord, options: ClusterOptions) {
    this.#record = record;
    this.#options = options;
    this.#framework = kubernetesFramework(() => this.#record.spec, options);
    this.#runner = new FrameworkRunner(this.#framework, options);
    if (record.deletion === undefined) void this.#runner.start(options.leaseVersion);
    else void this.#delete();
    // A write that fails is repeated by the next check.
    const publish = () => this.#publishSummary().catch(() => undefined);
    this.#summaryTimer = repeat(options.clock, SUMMARY_CHECK_MS, publish, { now: true });
  }

  get active(): ActiveCluster | undefined {
    return this.#runner.core;
  }

  get error(): string | undefined {
    return this.#runner.error;
  }

  get nodeAgents(): readonly string[] {
    return this.active?.nodeAgents() ?? [];
  }

  update(record: ClusterRecord): void {
    const hasChanged = !isDeepStrictEqual(record.spec, this.#record.spec);
    this.#record = record;
    if (hasChanged) this.active?.update(record.spec);
    if (record.deletion !== undefined && this.deletionStep === undefined) void this.#delete();
  }

  /** The cluster's tasks keep running. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#summaryTimer.cancel();
    return this.#runner.stop();
  }

  async #publishSummary(): Promise<void> {
    const { spec } = this.#record;
    const store = spec.etcd === undefined ? this.active?.status().store : null;
    if (store === undefined) return;
    const summary = { minNodes: spec.minNodes ?? 0, addOns: Object.keys(spec.addOns ?? {}), store };
    const pendingPods = this.active?.pendingPods();
    const pods = pendingPods?.listed.length ? { pendingPods } : {};
    await this.#options.registry.publishSummary(spec, { ...summary, ...pods }, this.active?.skips());
  }

  /** Each step is idempotent, and the registry entry goes last, so a new leader starts over. */
  async #delete(): Promise<void> {
    const { masters, platform, registry } = this.#options;
    const { spec } = this.#record;
    const { name, role } = spec;
    await this.#step("stopping its tasks", async () => {
      await this.#runner.stop();
      await tearDown(this.#framework, [role]);
    });
    await this.#step("releasing its virtual addresses", () =>
      releaseServiceNames(new Networks({ masters }), spec),
    );
    if (this.#record.deletion?.volumes === true)
      await this.#step("removing its volumes", () => removeClusterVolumes(new Volumes({ masters }), spec));
    await this.#step("removing its stores", async () => {
      for (const store of [dataStoreOf(name), frameworkNameOf(name)])
        await removeStore(masters, platform, store);
      if (!(await registry.remove(name))) throw new Error("its entry has changed");
    });
  }

  /** Repeats `work` until it succeeds. */
  async #step(description: string, work: () => Promise<void>): Promise<void> {
    this.deletionStep = description;
    while (!this.#isStopped) {
      try {
        return await work();
      } catch (error) {
        this.deletionStep = `${description} (${errorMessage(error)})`;
        await delay(this.#options.clock, CLUSTER_RETRY_MS);
      }
    }
  }
}
