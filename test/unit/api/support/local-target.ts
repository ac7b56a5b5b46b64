// An in-process target for the recorded exchanges: the API, a LocalMaster, and an agent that simulates the recorded
// tasks.

import { createApi } from "../../../../src/api/index.ts";
import type { ToAgent } from "../../../../src/contract/agent-protocol.ts";
import type {
  CheckStatusInfo,
  CommandInfo,
  FrameworkInfo,
  TaskInfo,
  TaskState,
  TaskStatus,
  TaskStatusReason,
} from "../../../../src/contract/types.ts";
import { withEnd } from "../../../../src/kernel/declarations/launch-failure.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { randomUuid, seededRandom } from "../../../../src/kernel/random.ts";
import { registeredAgent, type Target } from "../../../conformance/recorded/target.ts";
import { FakeAgent } from "./fake-agent.ts";
import { LocalMaster } from "./local-master.ts";
import { ManualClock } from "./manual-clock.ts";
import { createReadReplica } from "./read-replica.ts";

/** The interval at which the manual clock advances, and its speed relative to real time. */
const TICK_MS = 10;
const SPEEDUP = 10;

export async function startLocalTarget(): Promise<Target> {
  const clock = new ManualClock();
  const master = new LocalMaster(clock);
  const random = seededRandom("target");
  const api = createApi({
    master,
    clock,
    random,
    logger: silentLogger,
    advertised: { id: randomUuid(random), host: "127.0.0.1", port: 0, version: "0.1.0" },
    memberApiAddress: () => null,
    flags: { port: "5050" },
    // Serves all lists from the read replica, as in a large cluster.
    lists: createReadReplica(() => master, clock),
    limits: { readReplicaObjectsMin: 0 },
    // Any file will do.
    logFile: import.meta.filename,
  });
  master.attach(api);
  const { port } = await api.listen("127.0.0.1", 0);
  await master.start();
  let agent = new ScriptedAgent(port, clock);
  const running = setInterval(() => {
    clock.advance(TICK_MS * SPEEDUP);
    master.expire();
    master.allocate();
  }, TICK_MS);
  return {
    port,
    agentId: () => registeredAgent(port),
    async unregisterAgent() {
      agent.unregister();
      await agent.untilClosed();
    },
    async startAgent() {
      agent = new ScriptedAgent(port, clock);
      await registeredAgent(port);
    },
    async stop() {
      clearInterval(running);
      agent.close();
      await api.close();
    },
  };
}

interface Update {
  readonly state: TaskState;
  readonly message?: string;
  readonly reason?: TaskStatusReason;
  /** The results of the task's checks. */
  readonly checks?: Pick<TaskStatus, "healthy" | "check_status">;
}

const KILLED: Update = { state: "TASK_KILLED", message: "Command terminated with signal Terminated" };

const NOT_CHECKED: CheckStatusInfo = { type: "COMMAND", command: {} };
const CHECKED: Update = {
  state: "TASK_RUNNING",
  reason: "REASON_TASK_CHECK_STATUS_UPDATED",
  checks: { healthy: true, check_status: { type: "COMMAND", command: { exit_code: 7 } } },
};

/** Runs no tasks, but sends the status updates that a real agent would, one at a time. */
class ScriptedAgent extends FakeAgent {
  private readonly random = seededRandom("played");
  private readonly pending = new Map<string, Update[]>();
  private readonly frameworks = new Map<string, string>();
  /** The executor id of each task in a task group. */
  private readonly pods = new Map<string, string>();
  /** Tasks with a command check. All of their updates carry the check's type. */
  private readonly checked = new Set<string>();
  private ownId = "";

  constructor(port: number, clock: ManualClock) {
    super(port);
    this.register();
    this.onFrame = (frame) => {
      // Lists are sorted by launch time, so two launches must not share one tick.
      if (frame.kind === "run") clock.advance(1);
      this.handle(frame);
    };
  }

  /** Reports all tasks as killed and unregisters. */
  unregister(): void {
    for (const taskId of this.frameworks.keys()) {
      this.pending.set(taskId, [KILLED]);
      this.report(taskId);
    }
    this.send({ kind: "unregister" });
  }

  private handle(frame: ToAgent): void {
    if (frame.kind === "registered") this.ownId = frame.agentId;
    if (frame.kind === "run") this.run(frame.framework, frame.task);
    if (frame.kind === "run-group") {
      for (const task of frame.tasks) {
        this.pods.set(task.task_id.value, frame.executor.executor_id.value);
        this.run(frame.framework, task);
      }
    }
    if (frame.kind === "kill") {
      this.pending.set(frame.taskId, [{ state: "TASK_KILLING" }, KILLED]);
      this.report(frame.taskId);
    }
    if (frame.kind === "drain" && frame.order !== null) this.drain();
    if (frame.kind === "acknowledge") {
      this.report(frame.taskId);
      this.exitExecutorIfDone(frame.taskId);
    }
    if (frame.kind === "shutdown-framework") {
      for (const [taskId, frameworkId] of this.frameworks) {
        if (frameworkId === frame.frameworkId) this.frameworks.delete(taskId);
      }
    }
  }

  private run({ id }: FrameworkInfo, { task_id: { value: taskId }, command, check }: TaskInfo): void {
    this.frameworks.set(taskId, id?.value ?? "");
    if (check !== undefined) this.checked.add(taskId);
    else this.checked.delete(taskId);
    this.pending.set(taskId, [...updatesOf(command), ...(check === undefined ? [] : [CHECKED])]);
    this.report(taskId);
  }

  /** Reports the executor's exit when its last task has finished. */
  private exitExecutorIfDone(taskId: string): void {
    const executorId = this.pods.get(taskId);
    if (executorId === undefined || (this.pending.get(taskId)?.length ?? 0) > 0) return;
    this.pods.delete(taskId);
    if ([...this.pods.values()].includes(executorId)) return;
    const frameworkId = this.frameworks.get(taskId) ?? "";
    this.send({ kind: "executor-exited", frameworkId, executorId, waitStatus: 0 });
  }

  private drain(): void {
    const reason = "REASON_AGENT_DRAINING";
    for (const taskId of this.frameworks.keys()) {
      this.pending.set(taskId, [
        { state: "TASK_KILLING", reason },
        { ...KILLED, reason },
      ]);
      this.report(taskId);
    }
  }

  private report(taskId: string): void {
    const next = this.pending.get(taskId)?.shift();
    if (next === undefined) return;
    const uuid = Uint8Array.from(Buffer.from(randomUuid(this.random).replaceAll("-", ""), "hex"));
    const { state, message, reason } = next;
    const podId = this.pods.get(taskId);
    const frameworkId = this.frameworks.get(taskId) ?? "";
    const checks = next.checks ?? (this.checked.has(taskId) ? { check_status: NOT_CHECKED } : {});
    const fields = state === "TASK_FINISHED" ? withEnd(checks, { cause: "exited", exitCode: 0 }) : checks;
    this.status(frameworkId, taskId, this.ownId, state, uuid, message, reason, podId, fields);
  }
}

function updatesOf(command: CommandInfo | undefined): Update[] {
  const text = command?.value ?? "";
  if (text.startsWith("/no/such")) return [{ state: "TASK_FAILED", message: "No such file or directory" }];
  const running: Update[] = [{ state: "TASK_STARTING" }, { state: "TASK_RUNNING" }];
  if (text.startsWith("while true")) return running;
  const exit = /exit (\d+)/.exec(text)?.[1] ?? "0";
  const state = exit === "0" ? "TASK_FINISHED" : "TASK_FAILED";
  return [...running, { state, message: `Command exited with status ${exit}` }];
}
