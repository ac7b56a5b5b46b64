// A typed client of the Mesos v1 executor API. It keeps tasks and status updates until the agent acknowledges them.
import { durationMs } from "../../../contract/durations.ts";
import type { MessageInit } from "../../../contract/message-init.ts";
import type {
  ExecutorEvent,
  ExecutorEventSubscribed,
  TaskInfo,
  TaskState,
  TaskStatus,
} from "../../../contract/types.ts";
import { Semaphore } from "../../../kernel/concurrency/semaphore.ts";
import { toError } from "../../../kernel/errors.ts";
import { resolvePlatform } from "../default-platform.ts";
import { FrameworkError } from "../errors.ts";
import type { Platform, PlatformClock } from "../platform.ts";
import { AgentConnection } from "./agent-connection.ts";
import { readExecutorEnvironment } from "./environment.ts";

/** Options of an `Executor`. */
export interface ExecutorOptions {
  /** The environment variables that the agent has set. Default: `process.env`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Enables HTTPS. Tepui's agents also accept plain HTTP from their executors, which is the default. */
  readonly tls?: Parameters<Platform["connect"]>[0];
  /** How long to wait for an agent that is down, in milliseconds. Default: the agent's `MESOS_RECOVERY_TIMEOUT`. */
  readonly recoveryTimeoutMs?: number;
  /** Replaces the clock, randomness or network, for tests. */
  readonly platform?: Partial<Platform>;
}

/** The events of an `Executor` and their payloads. */
export interface ExecutorEvents {
  /** The executor has subscribed. Emitted again after every reconnection. */
  subscribed: ExecutorEventSubscribed;
  /** The connection to the agent broke, and the SDK is resubscribing. */
  disconnected: { readonly reason: string };
  /** A task to start. Emitted once for each task of a task group. */
  launch: TaskInfo;
  /** A task to kill. `graceMs` comes from the KILL call, or else from the task's kill policy. */
  kill: { readonly taskId: string; readonly graceMs: number | undefined };
  /** A message from the scheduler. Delivery is not guaranteed. */
  message: Uint8Array;
  /** The executor must end its tasks and exit: the agent asked for it, rejected the executor or did not return. */
  shutdown: { readonly reason: string };
  /** An error thrown by a handler. Without an `error` handler it becomes an unhandled rejection. */
  error: Error;
}

/** The optional fields of a status update, such as `message`, `reason`, `healthy` and `data`. */
export type StatusDetails = MessageInit<Omit<TaskStatus, "task_id" | "state" | "source" | "uuid">>;

type Handler<Payload> = (payload: Payload) => void | Promise<void>;

interface PendingUpdate {
  readonly status: MessageInit<TaskStatus>;
  resolve(): void;
  reject(error: unknown): void;
}

/** A custom executor. Register event handlers with `on`, then call `start`. Asynchronous handlers may overlap. */
export class Executor {
  /** The executor's clock. */
  readonly clock: PlatformClock;
  private readonly random: Platform["random"];
  private readonly connection: AgentConnection;
  private readonly handlers = new Map<keyof ExecutorEvents, Handler<never>[]>();
  private readonly unacknowledgedTasks = new Map<string, TaskInfo>();
  /** By uuid, in the order of sending. */
  private readonly unacknowledgedUpdates = new Map<string, PendingUpdate>();
  /** The updates that the latest SUBSCRIBE carried. */
  private resent = new Set<string>();
  private readonly graceMsByTask = new Map<string, number>();
  private readonly inOrder = new Semaphore(1);
  private isSubscribed = false;
  private isStopped = false;

  /** @throws Error if the process was not started by an agent */
  constructor(options: ExecutorOptions = {}) {
    const environment = readExecutorEnvironment(options.environment ?? process.env);
    const { recoveryTimeoutMs = environment.recoveryTimeoutMs } = options;
    const platform = resolvePlatform(options.platform);
    this.clock = platform.clock;
    this.random = platform.random;
    this.connection = new AgentConnection({
      environment: { ...environment, recoveryTimeoutMs },
      clock: platform.clock,
      transport: platform.connect(options.tls ?? null),
      unacknowledged: () => {
        this.resent = new Set(this.unacknowledgedUpdates.keys());
        return {
          unacknowledged_tasks: [...this.unacknowledgedTasks.values()],
          unacknowledged_updates: [...this.unacknowledgedUpdates.values()].map(({ status }) => ({ status })),
        };
      },
      onEvent: (event) => this.dispatch(event),
      onBroken: (reason) => {
        this.isSubscribed = false;
        void this.emit("disconnected", { reason });
      },
      onGivenUp: (reason) => {
        this.stop();
        void this.emit("shutdown", { reason });
      },
    });
  }

  /** Registers an event handler, which may be asynchronous. */
  on<Name extends keyof ExecutorEvents>(name: Name, handler: Handler<ExecutorEvents[Name]>): this {
    this.handlers.set(name, [...(this.handlers.get(name) ?? []), handler]);
    return this;
  }

  /** Subscribes to the agent, and resubscribes whenever the connection breaks. */
  start(): void {
    void this.connection.subscribe();
  }

  /** Closes the connection. Await the last `update` first, or the agent reports the task as failed. */
  stop(): void {
    this.isStopped = true;
    this.connection.close();
    for (const { resolve } of this.unacknowledgedUpdates.values()) resolve();
    this.unacknowledgedUpdates.clear();
  }

  /**
   * Sends a status update. Updates arrive in order, also across a restart of the agent. Resolves when the agent has
   * stored the update, or when the executor stops.
   * @throws FrameworkError with code "refused" if the update is invalid
   */
  update(taskId: string, state: TaskState, details: StatusDetails = {}): Promise<void> {
    if (this.isStopped) return Promise.resolve();
    if (state === "TASK_STAGING")
      return Promise.reject(new FrameworkError("refused", "an executor cannot report TASK_STAGING"));
    if (!ACTIVE_STATES.has(state)) this.graceMsByTask.delete(taskId);
    const uuid = randomUuid(this.random);
    const status = {
      timestamp: this.clock.wallMs() / 1_000,
      ...details,
      ...({ task_id: { value: taskId }, state, source: "SOURCE_EXECUTOR", uuid } as const),
    };
    return new Promise((resolve, reject) => {
      this.unacknowledgedUpdates.set(hex(uuid), { status, resolve, reject });
      if (this.isSubscribed) void this.sendUpdate(hex(uuid));
    });
  }

  /** Sends a message to the scheduler. Delivery is not guaranteed. Returns whether the agent accepted the message. */
  async message(data: Uint8Array | string): Promise<boolean> {
    const bytes = typeof data === "string" ? Buffer.from(data) : data;
    try {
      await this.connection.call({ type: "MESSAGE", message: { data: bytes } });
      return true;
    } catch (error) {
      if (error instanceof FrameworkError && error.code !== "refused") return false;
      throw error;
    }
  }

  private sendUpdate(key: string): Promise<void> {
    const subscription = this.resent;
    return this.inOrder.run(async () => {
      const pending = this.unacknowledgedUpdates.get(key);
      // A later subscription sends the update itself.
      if (pending === undefined || subscription !== this.resent) return;
      try {
        await this.connection.call({ type: "UPDATE", update: { status: pending.status } });
      } catch (error) {
        if (error instanceof FrameworkError && error.code !== "refused") return;
        this.unacknowledgedUpdates.delete(key);
        pending.reject(error);
      }
    });
  }

  private dispatch({
    type,
    subscribed,
    launch,
    launch_group,
    kill,
    acknowledged,
    message,
  }: ExecutorEvent): void {
    if (subscribed !== undefined) this.onSubscribed(subscribed);
    if (launch !== undefined) this.onLaunch(launch.task);
    for (const task of launch_group?.task_group.tasks ?? []) this.onLaunch(task);
    if (kill !== undefined) {
      const taskId = kill.task_id.value;
      const period = kill.kill_policy?.grace_period;
      const graceMs = period === undefined ? this.graceMsByTask.get(taskId) : durationMs(period, 0);
      void this.emit("kill", { taskId, graceMs });
    }
    if (acknowledged !== undefined) {
      this.unacknowledgedTasks.delete(acknowledged.task_id.value);
      this.unacknowledgedUpdates.get(hex(acknowledged.uuid))?.resolve();
      this.unacknowledgedUpdates.delete(hex(acknowledged.uuid));
    }
    if (message !== undefined) void this.emit("message", message.data);
    if (type === "SHUTDOWN") void this.emit("shutdown", { reason: "the agent requested a shutdown" });
  }

  private onSubscribed(subscribed: ExecutorEventSubscribed): void {
    this.isSubscribed = true;
    for (const key of this.unacknowledgedUpdates.keys()) if (!this.resent.has(key)) void this.sendUpdate(key);
    void this.emit("subscribed", subscribed);
  }

  private onLaunch(task: TaskInfo): void {
    const period = task.kill_policy?.grace_period;
    if (period !== undefined) this.graceMsByTask.set(task.task_id.value, durationMs(period, 0));
    this.unacknowledgedTasks.set(task.task_id.value, task);
    void this.emit("launch", task);
  }

  private async emit<Name extends keyof ExecutorEvents>(
    name: Name,
    payload: ExecutorEvents[Name],
  ): Promise<void> {
    try {
      for (const handler of this.handlers.get(name) ?? [])
        await (handler as Handler<ExecutorEvents[Name]>)(payload);
    } catch (error) {
      if (name === "error" || !this.handlers.has("error")) throw error;
      await this.emit("error", toError(error));
    }
  }
}

const ACTIVE_STATES: ReadonlySet<TaskState> = new Set(["TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"]);

/** Agents accept only version 4 (RFC 9562). */
function randomUuid(random: Platform["random"]): Uint8Array {
  const bytes = Buffer.alloc(16);
  for (let offset = 0; offset < bytes.length; offset += 4) bytes.writeUInt32BE(random.uint32(), offset);
  bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
  bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
  return bytes;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}
