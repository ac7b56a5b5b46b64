// Batches the tasks sent to an agent in one event-loop tick. Tasks of the same framework and role share a frame.
import { RUN_TASKS_BYTES_MAX, type ToAgent } from "../../contract/agent-protocol.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import { frameworkInfo, type RunMessage, toAgentMessage } from "./messages.ts";

export class LaunchBatcher {
  private readonly tasksMax: number;
  private readonly send: (frame: ToAgent) => void;
  private first: RunMessage | null = null;
  private tasks: EncodedMessage[] = [];
  private bytes = 0;

  /**
   * @param tasksMax the number of tasks that the agent accepts per frame; 0 if it does not support batches
   * @param send writes a frame; call `flush` before sending any other frame, to preserve the order
   */
  constructor(tasksMax: number, send: (frame: ToAgent) => void) {
    this.tasksMax = tasksMax;
    this.send = send;
  }

  add(message: RunMessage): void {
    const { task } = message;
    if (typeof task !== "string" || this.tasksMax < 2 || task.length > RUN_TASKS_BYTES_MAX) {
      this.flush();
      this.send(toAgentMessage(message));
      return;
    }
    if (!this.fitsBatch(message, task)) this.flush();
    if (this.first === null) {
      this.first = message;
      void Promise.resolve().then(() => this.flush());
    }
    this.tasks.push(task);
    this.bytes += task.length;
  }

  /** Sends the current batch. */
  flush(): void {
    const { first, tasks } = this;
    if (first === null) return;
    this.first = null;
    this.tasks = [];
    this.bytes = 0;
    this.send({ kind: "run-tasks", framework: frameworkInfo(first), role: first.role, tasks });
  }

  private fitsBatch({ frameworkId, framework, role }: RunMessage, task: EncodedMessage): boolean {
    const { first } = this;
    if (first === null) return true;
    return (
      first.frameworkId === frameworkId &&
      first.framework === framework &&
      first.role === role &&
      this.tasks.length < this.tasksMax &&
      this.bytes + task.length <= RUN_TASKS_BYTES_MAX
    );
  }
}
