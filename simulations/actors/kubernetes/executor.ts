// The process of a node's or a control plane replica's executor. It uses the SDK's executor client, and handles its
// events as executors/run-executor.ts does.
import { durationMs } from "../../../src/contract/durations.ts";
import type { TaskInfo, TaskState } from "../../../src/contract/types.ts";
import type { TaskData } from "../../../src/frameworks/kubernetes/protocol.ts";
import { Executor } from "../../../src/frameworks/sdk/executor/executor.ts";
import type { Clock, Random } from "../../../src/kernel/ports.ts";
import { between } from "../../../src/kernel/random.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { EventLoop } from "../../../src/testkit/virtual/event-loop.ts";
import { SimClock } from "../../../src/testkit/virtual/sim-clock.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { ApiServer } from "./api-server.ts";
import { ExecutorTransport } from "./executor-transport.ts";
import { type NodeOptions, SimNode } from "./node.ts";

export interface SimExecutorOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly api: ApiServer;
  readonly machine: AgentMachine;
  readonly container: SimContainer;
}

const REPLICA_START_MS_MAX = 2_000;

export class SimExecutor {
  readonly id: string;
  readonly container: SimContainer;
  /** Whether it is a replica whose API server is ready. */
  isServing = false;
  isStopping = false;
  node: SimNode | undefined;
  readonly #options: SimExecutorOptions;
  readonly #clock: Clock;
  readonly #executor: Executor;
  #hasOwnTask = false;

  constructor(options: SimExecutorOptions) {
    const { loop, random, machine, container } = options;
    const { life, spec } = container;
    const clock = new SimClock({ loop, life, random, oscillator: machine.oscillator });
    const platform = { clock, random, connect: () => new ExecutorTransport(loop, life, machine) };
    this.id = spec.environment.MESOS_EXECUTOR_ID ?? "";
    this.container = container;
    this.#options = options;
    this.#clock = clock;
    this.#executor = new Executor({ environment: spec.environment, recoveryTimeoutMs: Infinity, platform })
      .on("launch", (task) => this.#launch(task))
      .on("kill", ({ taskId, graceMs }) =>
        taskId === this.id ? this.#stop("TASK_KILLED", graceMs) : this.node?.tasks.kill(taskId, graceMs),
      )
      .on("shutdown", () => this.#stop("TASK_KILLED"));
    this.#executor.start();
  }

  crash(): void {
    this.#options.machine.runtime.exit(this.container, 1);
  }

  async #launch({
    task_id: { value: taskId },
    data = new Uint8Array(),
    kill_policy,
  }: TaskInfo): Promise<void> {
    const task: TaskData = JSON.parse(Buffer.from(data).toString());
    if (this.isStopping || (task.kind === "pod" && this.node === undefined)) {
      await this.#executor.update(taskId, "TASK_FAILED", { message: "The node is not running" });
      if (!this.#hasOwnTask) await this.#stop("TASK_FAILED");
    } else if (task.kind === "pod") {
      const period = kill_policy?.grace_period;
      void this.#executor.update(taskId, "TASK_RUNNING");
      this.node?.tasks.launch(taskId, task, period && durationMs(period, 0));
    } else {
      this.#hasOwnTask = true;
      void this.#executor.update(taskId, "TASK_STARTING");
      if (task.kind === "node") this.#startNode(task.nodeName, task.labels ?? {});
      else this.#startReplica();
    }
  }

  #startNode(name: string, labels: NodeOptions["labels"]): void {
    this.node = new SimNode({
      ...this.#options,
      name,
      labels,
      clock: this.#clock,
      life: this.container.life,
      report: (taskId, { state, message }) => void this.#executor.update(taskId, state, { message }),
      onReady: () => this.#reportHealthy(),
    });
  }

  #startReplica(): void {
    this.#clock.after(between(this.#options.random, 0, REPLICA_START_MS_MAX), () => {
      this.isServing = !this.isStopping;
      this.#reportHealthy();
    });
  }

  #reportHealthy(): void {
    if (!this.isStopping) void this.#executor.update(this.id, "TASK_RUNNING", { healthy: true });
  }

  async #stop(state: TaskState, graceMs?: number): Promise<void> {
    if (this.isStopping) return;
    this.isStopping = true;
    this.isServing = false;
    await this.node?.stop(graceMs);
    if (this.#hasOwnTask) await this.#executor.update(this.id, state);
    this.#executor.stop();
    this.#clock.after(0, () => this.#options.machine.runtime.exit(this.container, 0));
  }
}
