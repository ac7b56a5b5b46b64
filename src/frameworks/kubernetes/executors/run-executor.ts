// What the control plane's and the node's executors share: the task that represents the executor, its programs, its
// configuration and its shutdown.
import { join } from "node:path";
import { PRIVATE_DIR_VARIABLE } from "../../../contract/executor-labels.ts";
import type { ExecutorEventSubscribed, TaskInfo, TaskState } from "../../../contract/types.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { Executor, type ExecutorOptions, type StatusDetails } from "../../sdk/index.ts";
import type { ProgramName } from "../model.ts";
import type { Addresses, Configure, ExecutorData, Hello, ListPods, TaskData } from "../protocol.ts";
import { ConfigurationExchange } from "./configuration.ts";
import { resolvePrograms } from "./programs.ts";
import { Supervisor } from "./supervisor.ts";

export interface ExecutorContext<Name extends ProgramName> {
  /** For the updates of other tasks, and for its clock. */
  readonly executor: Executor;
  readonly spec: ExecutorData["spec"];
  /** The task that represents the executor. It is TASK_STARTING until the executor reports otherwise. */
  readonly task: TaskInfo;
  readonly agent: ExecutorEventSubscribed["agent_info"];
  /** The IP address that the agent advertises. */
  readonly address: string;
  readonly sandbox: string;
  /** For keys and state. The file API does not serve it, and the agent removes it after the executor has ended. */
  readonly privateDir: string;
  /** Holds `Configure.files`. */
  readonly pkiDir: string;
  readonly programs: Readonly<Record<Name, string>>;
  readonly supervisor: Supervisor;
  readonly logger: Logger;
  /** Sends an update of the executor's own task, unless the executor is stopping. */
  report(state: "TASK_STARTING" | "TASK_RUNNING", details?: StatusDetails): void;
  /** Stops the executor. Its task fails with this message. */
  fail(message: string): void;
}

export interface ExecutorHandlers {
  hello(): Pick<Hello, "version" | "addresses" | "addressForPods" | "missingNodePrograms" | "warnings">;
  /**
   * Called whenever files or addresses change, never concurrently, after the files are written. An error in the first call fails the
   * executor's task; later ones are retried. Calls go on until `stop` has resolved.
   */
  configure(configuration: Configure, changedFiles: ReadonlySet<string>): Promise<void>;
  /** A task other than the executor's own. It may arrive before the first configuration. */
  launch?(task: TaskInfo): void;
  kill?(taskId: string, graceMs: number | undefined): void;
  reportPods?(): void;
  /** Called before the supervisor stops the remaining programs. */
  stop(graceMs: number | undefined): Promise<void>;
}

export interface ExecutorDefinition<Name extends ProgramName> {
  readonly programs: readonly Name[];
  /** An error fails the executor's task with its message. */
  start(context: ExecutorContext<Name>): Promise<ExecutorHandlers>;
}

interface Started {
  readonly handlers: ExecutorHandlers;
  readonly exchange: ConfigurationExchange;
}

/** Resolves once the executor's own task has ended and its programs have stopped. */
export function runExecutor<Name extends ProgramName>(
  definition: ExecutorDefinition<Name>,
  logger: Logger,
  options: ExecutorOptions = {},
): Promise<void> {
  return new Promise((resolve) => new ExecutorRun(definition, logger, options, resolve).start());
}

export function parseData<Data>(data: Uint8Array | undefined): Data {
  return JSON.parse(Buffer.from(data ?? []).toString("utf8")) as Data;
}

class ExecutorRun<Name extends ProgramName> {
  readonly #definition: ExecutorDefinition<Name>;
  readonly #logger: Logger;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #onEnded: () => void;
  readonly #executor: Executor;
  readonly #sandbox: string;
  readonly #supervisor: Supervisor;
  #subscribed: ExecutorEventSubscribed | undefined;
  #taskId: string | undefined;
  /** Null if the start failed. Unset until the executor's own task arrives. */
  #started: Promise<Started | null> | undefined;
  #isResolvingPrograms = false;
  #isStopping = false;

  constructor(
    definition: ExecutorDefinition<Name>,
    logger: Logger,
    options: ExecutorOptions,
    onEnded: () => void,
  ) {
    this.#definition = definition;
    this.#logger = logger;
    this.#environment = options.environment ?? process.env;
    this.#onEnded = onEnded;
    // Pods outlive an agent that is down, as other tasks do.
    this.#executor = new Executor({ recoveryTimeoutMs: Infinity, ...options });
    this.#sandbox = this.#environment.MESOS_SANDBOX ?? process.cwd();
    this.#supervisor = new Supervisor({ directory: this.#sandbox, clock: this.#executor.clock, logger });
  }

  start(): void {
    this.#executor
      .on("subscribed", async (subscribed) => {
        this.#subscribed = subscribed;
        (await this.#started)?.exchange.sendHello();
      })
      .on("launch", (task) => this.#onLaunch(task))
      .on("kill", async ({ taskId, graceMs }) => {
        if (taskId === this.#taskId) await this.#stop("TASK_KILLED", "The task was killed", graceMs);
        else (await this.#started)?.handlers.kill?.(taskId, graceMs);
      })
      .on("message", (data) => this.#onMessage(parseData<Configure | Addresses | ListPods>(data)))
      .on("shutdown", ({ reason }) => this.#stop("TASK_KILLED", `The executor shut down: ${reason}`))
      .on("disconnected", ({ reason }) => this.#logger.warn("disconnected from the agent", { reason }))
      .on("error", (error) => this.#logger.error("event handler failed", { reason: error.message }))
      .start();
  }

  async #onLaunch(task: TaskInfo): Promise<void> {
    const taskId = task.task_id.value;
    const isPod = parseData<TaskData>(task.data).kind === "pod";
    if (!isPod && this.#taskId === undefined && !this.#isStopping) {
      this.#taskId = taskId;
      void this.#executor.update(taskId, "TASK_STARTING");
      this.#started = this.#startHandlers(task).catch((error: unknown) => {
        void this.#stop("TASK_FAILED", errorMessage(error));
        return null;
      });
      return;
    }
    const started = isPod ? await this.#started : undefined;
    if (started?.handlers.launch !== undefined && !this.#isStopping) return started.handlers.launch(task);
    const message = isPod ? "The node is not running" : "The executor has a task of this kind already";
    await this.#executor.update(taskId, "TASK_FAILED", { message });
    // The agent started this executor for a pod whose node had just ended.
    if (this.#taskId === undefined) await this.#stop("TASK_FAILED", message);
  }

  async #startHandlers(task: TaskInfo): Promise<Started | null> {
    if (this.#subscribed === undefined) throw new Error("a task arrived before SUBSCRIBED");
    const { agent_info: agent, executor_info } = this.#subscribed;
    const { kind, spec } = parseData<ExecutorData>(executor_info.data);
    const { hostname } = agent;
    const environment = this.#environment;
    const privateDir = environment[PRIVATE_DIR_VARIABLE];
    if (privateDir === undefined)
      throw new Error(`Agent ${hostname} is too old to run Kubernetes. Upgrade it.`);
    const search = { sources: spec.programs, hostname, downloadDir: join(privateDir, "bin"), environment };
    this.#isResolvingPrograms = true;
    const programs = await resolvePrograms(this.#definition.programs, search);
    this.#isResolvingPrograms = false;
    if (this.#isStopping) return null;
    const pkiDir = join(privateDir, "pki");
    const executor = this.#executor;
    const handlers = await this.#definition.start({
      executor,
      spec,
      task,
      agent,
      privateDir,
      pkiDir,
      programs,
      address: environment.LIBPROCESS_IP ?? hostname,
      sandbox: this.#sandbox,
      supervisor: this.#supervisor,
      logger: this.#logger,
      report: (state, details) => {
        if (!this.#isStopping) void executor.update(task.task_id.value, state, details);
      },
      fail: (message) => void this.#stop("TASK_FAILED", message),
    });
    const exchange = new ConfigurationExchange({
      executor,
      directory: pkiDir,
      hello: () => ({ executor: kind, hostname, ...handlers.hello() }),
      apply: (configuration, changedFiles) => handlers.configure(configuration, changedFiles),
    });
    exchange.sendHello();
    return { handlers, exchange };
  }

  async #onMessage(message: Configure | Addresses | ListPods): Promise<void> {
    if (message.kind === "list-pods") return (await this.#started)?.handlers.reportPods?.();
    const exchange = (await this.#started)?.exchange;
    if (exchange === undefined) return;
    // A newer framework may send other kinds.
    if (message.kind !== "configure" && message.kind !== "addresses") return;
    try {
      await exchange.receive(message);
    } catch (error) {
      if (exchange.isConfigured) throw error;
      await this.#stop("TASK_FAILED", errorMessage(error));
    }
  }

  async #stop(state: TaskState, message: string, graceMs?: number): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#logger.info("executor stopping", { reason: message });
    try {
      // A kill does not wait for a download.
      const started = this.#isResolvingPrograms ? null : await this.#started;
      // A node evicts its pods for minutes, in which a drain may move the API servers too.
      await started?.handlers.stop(graceMs).finally(() => started.exchange.stop());
    } catch (error) {
      this.#logger.error("executor did not stop cleanly", { reason: errorMessage(error) });
    }
    await this.#supervisor.stopAll();
    if (this.#taskId !== undefined) await this.#executor.update(this.#taskId, state, { message });
    this.#executor.stop();
    this.#onEnded();
  }
}
