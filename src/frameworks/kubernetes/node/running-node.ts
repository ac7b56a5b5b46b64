// A node on a prepared host: registers its Node, reports its readiness, and passes pods and their tasks to `PodTasks`.

import { durationMs } from "../../../contract/durations.ts";
import { TASK_GPUS_LABEL } from "../../../contract/executor-labels.ts";
import type { TaskInfo } from "../../../contract/types.ts";
import { killLabels } from "../../../kernel/declarations/kill-cause.ts";
import { exitLabels } from "../../../kernel/declarations/launch-failure.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Timer } from "../../../kernel/ports.ts";
import { splitList } from "../../../kernel/split-list.ts";
import { KubernetesClient, withQuery } from "../client/client.ts";
import { Informer } from "../client/informer.ts";
import type { Node, Pod } from "../client/types.ts";
import type { Forwarder } from "../executors/forward.ts";
import { type ExecutorHandlers, parseData } from "../executors/run-executor.ts";
import { isAtLeast, versionProblems } from "../executors/versions.ts";
import { enforcePolicies } from "../network/policy/enforcer.ts";
import type { Configure, PodReport, PodTaskData } from "../protocol.ts";
import { killPodProcesses, type NodeCgroup, wasKilledBelowLimit } from "./cgroups.ts";
import type { NodeSettings } from "./configuration.ts";
import { waitForGpus } from "./gpu-inventory.ts";
import { GpuTurns } from "./gpu-turns.ts";
import { NODE_READY_TIMEOUT_MS, START_FAILURES_MAX } from "./limits.ts";
import { CNI_CACHE, DEVICE_PLUGINS } from "./paths.ts";
import { PeakMemory } from "./peak-memory.ts";
import { createPodApi, podsOfNode } from "./pod-api.ts";
import { PodTasks } from "./pod-tasks.ts";
import { PodsMemory } from "./pods-memory.ts";
import { type NodeContext, startKubernetesPrograms } from "./programs.ts";

export interface PreparedNode {
  readonly context: NodeContext;
  readonly settings: NodeSettings;
  readonly labels: Readonly<Record<string, string>>;
  readonly cgroup: NodeCgroup;
  readonly forwarder: Forwarder;
}

export class RunningNode implements ExecutorHandlers {
  readonly #node: PreparedNode;
  readonly #client: KubernetesClient;
  readonly #pods: PodTasks;
  readonly #memory: PodsMemory;
  readonly #peaks: PeakMemory;
  readonly #turns = new GpuTurns();
  readonly #informers: { stop(): void }[] = [];
  readonly #stopping = new AbortController();
  readonly #startTimeout: Timer;
  #configuration: Configure | undefined;
  /** Undefined until the Node is ready for the first time. */
  #isReady: boolean | undefined;
  /** Why the Node is not ready. */
  #obstacle = "the framework has sent no certificates";

  constructor(node: PreparedNode) {
    const { executor, supervisor, logger, fail } = node.context;
    this.#node = node;
    this.#client = this.#clientOf("executor");
    this.#memory = new PodsMemory(node.cgroup, executor.clock, logger);
    this.#peaks = new PeakMemory(node.cgroup, executor.clock);
    this.#pods = new PodTasks({
      api: createPodApi(this.#client, node.settings.nodeName, executor.clock),
      clock: executor.clock,
      logger,
      killProcesses: (uid) => killPodProcesses(node.cgroup, uid),
      wasKilledBelowLimit,
      report: (taskId, { state, message, killCause: cause, ...exit }) => {
        this.#memory.remove(taskId);
        this.#turns.remove((task) => task.taskId === taskId);
        const labels = [
          ...(cause ? killLabels({ cause }) : []),
          ...exitLabels({ ...exit, ...this.#peaks.remove(taskId) }),
        ];
        void executor.update(taskId, state, { message, ...(labels.length > 0 && { labels: { labels } }) });
      },
    });
    this.#startTimeout = executor.clock.after(NODE_READY_TIMEOUT_MS, () =>
      fail(`The node was not ready after ${NODE_READY_TIMEOUT_MS / 1000} seconds: ${this.#obstacle}`),
    );
    supervisor.onExit(({ name, reason, output, failures }) => {
      if (this.#isReady === undefined && failures >= START_FAILURES_MAX) fail(`${name} ${reason}: ${output}`);
    });
  }

  hello() {
    const { versions, address } = this.#node.settings;
    const warnings = versionProblems(versions).map(({ message }) => message);
    return { version: versions.kubelet, addresses: [address], warnings };
  }

  async configure(configuration: Configure): Promise<void> {
    const isFirst = this.#configuration === undefined;
    this.#configuration = configuration;
    this.#node.forwarder.setTargets(configuration.apiServers);
    if (isFirst && !this.#stopping.signal.aborted)
      this.#register().catch((error) => this.#node.context.fail(errorMessage(error)));
  }

  launch(task: TaskInfo): void {
    const id = task.task_id.value;
    const period = task.kill_policy?.grace_period;
    this.#memory.add(id, task.limits?.mem?.value ?? 0);
    const gpus = task.labels?.labels?.find(({ key }) => key === TASK_GPUS_LABEL)?.value ?? "";
    const pod = parseData<PodTaskData>(task.data);
    const start = () => void this.#node.context.executor.update(id, "TASK_RUNNING");
    this.#turns.add({ taskId: id, podUid: pod.uid, devices: splitList(gpus), start });
    this.#peaks.add(id, pod.uid);
    this.#pods.launch(
      id,
      pod,
      period && durationMs(period, 0),
      durationMs(task.max_completion_time, Number.POSITIVE_INFINITY),
    );
  }

  kill(taskId: string, graceMs: number | undefined): void {
    this.#pods.kill(taskId, graceMs);
  }

  reportPods(): void {
    const { pods } = this.#pods;
    for (const pod of pods.length === 0 ? [undefined] : pods) {
      const report: PodReport = { kind: "pod", count: pods.length, pod };
      void this.#node.context.executor.message(JSON.stringify(report));
    }
  }

  async stop(graceMs: number | undefined): Promise<void> {
    this.#startTimeout.cancel();
    this.#stopping.abort();
    await this.#pods.killAll(graceMs);
    this.#pods.stop();
    this.#memory.stop();
    for (const informer of this.#informers) informer.stop();
    await this.#node.context.supervisor.stop("kubelet");
    this.#client.close();
    await this.#node.forwarder.close();
  }

  /**
   * The framework may have retained the Node of an earlier executor, and has then marked it as not ready. Pods that are still
   * bound to it have no tasks, so `PodTasks` deletes them.
   */
  async #register(): Promise<void> {
    const { context, settings, labels } = this.#node;
    this.#obstacle = "the kubelet has not registered; see kubelet.log in the sandbox";
    const nodes = withQuery("/api/v1/nodes", { fieldSelector: `metadata.name=${settings.nodeName}` });
    const failed = (error: unknown) => {
      if (this.#isReady === undefined) this.#obstacle = errorMessage(error);
      context.logger.warn("watch failed", { reason: errorMessage(error) });
    };
    this.#informers.push(
      new Informer<Pod>(this.#client, podsOfNode(settings.nodeName), {
        changed: (pod) => this.#onPodChanged(pod),
        deleted: (pod) => this.#pods.podDeleted(pod),
        failed,
      }),
      new Informer<Node>(this.#client, nodes, {
        changed: (node) => this.#onNodeChanged(node),
        deleted: () => this.#registerAgain(),
        failed,
      }),
    );
    const clients = { client: this.#client, reader: this.#clientOf("coredns") };
    this.#informers.push(
      await enforcePolicies({ ...settings, ...clients, cniCacheDir: CNI_CACHE, logger: context.logger }),
    );
    await startKubernetesPrograms(context, settings, labels, this.#stopping.signal);
    await this.#serveGpus();
  }

  async #serveGpus(): Promise<void> {
    const { gpus: initial, versions } = this.#node.settings;
    const gpus = initial && (await waitForGpus(initial, this.#stopping.signal));
    if (gpus === undefined) return;
    const { runGpuPlugin } = await import("./gpu-plugin.ts");
    const [turns, { logger }] = [this.#turns, this.#node.context];
    const hasCdi = isAtLeast(versions.containerd, "1.7");
    await runGpuPlugin({ gpus, turns, directory: DEVICE_PLUGINS, hasCdi, logger }, this.#stopping.signal);
  }

  #clientOf(identity: string): KubernetesClient {
    const file = (name: string) => this.#configuration?.files[name] ?? "";
    return new KubernetesClient({
      servers: () => this.#configuration?.apiServers ?? [],
      credentials: () => ({
        ca: file("ca.crt"),
        cert: file(`${identity}.crt`),
        key: file(`${identity}.key`),
      }),
    });
  }

  /** The kubelet sets the start time with the pod's first status, after its admission. */
  #onPodChanged(pod: Pod): void {
    this.#pods.podChanged(pod);
    if (pod.status?.startTime !== undefined) this.#turns.remove(({ podUid }) => podUid === pod.metadata.uid);
  }

  #onNodeChanged({ status }: Node): void {
    const condition = status?.conditions?.find(({ type }) => type === "Ready");
    const isReady = condition?.status === "True";
    this.#obstacle = condition?.message ?? this.#obstacle;
    if (isReady === (this.#isReady ?? false)) return;
    this.#isReady = isReady;
    this.#startTimeout.cancel();
    this.#node.context.report("TASK_RUNNING", { healthy: isReady, message: this.#obstacle });
  }

  /** The kubelet registers only when it starts. Its pods survive the restart. */
  #registerAgain(): void {
    if (!this.#stopping.signal.aborted) void this.#node.context.supervisor.restart("kubelet");
  }
}
