// The completed tasks, executors and frameworks that the agent still lists, with the same limits as Mesos. Each is
// checkpointed in the same batch that deletes its live record. Sandboxes have their own retention rules.
import type { FrameworkInfo, Task, TaskState } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { EXECUTORS_REMEMBERED_MAX, FRAMEWORKS_REMEMBERED_MAX, TASKS_REMEMBERED_MAX } from "../limits.ts";
import {
  type ContainerRecord,
  kindOf,
  type PastExecutorFacts,
  type PastRecord,
  pastKey,
  type TaskRecord,
} from "../records.ts";
import { executorInfoOf } from "./executor-info.ts";
import { taskOf } from "./tasks.ts";

export interface PastExecutor extends PastExecutorFacts {
  /** Oldest first. */
  readonly tasks: readonly Task[];
}

export interface PastFramework {
  readonly info: FrameworkInfo;
  /** Oldest first. */
  readonly executors: readonly PastExecutor[];
}

/** A value with its checkpoint record's sequence number. */
interface Numbered<T> {
  readonly number: number;
  readonly value: T;
}

interface KeptExecutor extends Numbered<PastExecutorFacts> {
  readonly tasks: readonly Numbered<Task>[];
}

export class History {
  readonly #save: (key: string, record: PastRecord | null) => void;
  #next = 1;
  /** Completed tasks of containers that still have a live record. */
  readonly #tasks = new Map<ContainerId, Numbered<Task>[]>();
  readonly #executors = new Map<string, KeptExecutor[]>();
  /** In order of completion. */
  readonly #frameworks = new Map<string, Numbered<FrameworkInfo>>();
  readonly #ends = new Map<TaskState, number>();
  #executorsEnded = 0;

  /** @param save checkpoints a record, or deletes it if given null */
  constructor(save: (key: string, record: PastRecord | null) => void) {
    this.#save = save;
  }

  /**
   * Records a task whose terminal update has been acknowledged.
   * @param executor the task's top-level container; null if it never had one
   */
  taskEnded(task: TaskRecord, executor: ContainerId | null, agentId: string): void {
    this.#ends.set(task.state, (this.#ends.get(task.state) ?? 0) + 1);
    if (executor !== null) this.#add({ kind: "task", containerId: executor, task: taskOf(task, agentId) });
  }

  /** Records a top-level container after it and all its tasks have completed. */
  containerEnded(container: ContainerRecord): void {
    if (kindOf(container) === "standalone") return;
    this.#executorsEnded += 1;
    const { containerId, frameworkId, sandbox } = container;
    const info = executorInfoOf(container, this.tasksOf(containerId));
    this.#add({ kind: "executor", frameworkId, executor: { containerId, info, sandbox } });
  }

  /** Records a framework that has no tasks or executors left on this agent. It may become active again. */
  frameworkEnded(frameworkId: string, info: FrameworkInfo): void {
    this.frameworkBegun(frameworkId);
    this.#add({ kind: "framework", frameworkId, info });
  }

  /** Removes a framework from the completed list because it is active again. */
  frameworkBegun(frameworkId: string): void {
    this.#forget(this.#frameworks.get(frameworkId));
    this.#frameworks.delete(frameworkId);
  }

  /** Loads a checkpointed record. Records must be loaded in the order in which they were saved. */
  restore(number: number, record: PastRecord): void {
    this.#next = Math.max(this.#next, number + 1);
    if (record.kind === "task") this.#keepTask(record.containerId, { number, value: record.task });
    else if (record.kind === "executor") {
      this.#keepExecutor(record.frameworkId, { number, value: record.executor });
    } else this.#keepFramework(record.frameworkId, { number, value: record.info });
  }

  tasksOf(containerId: ContainerId): readonly Task[] {
    return valuesOf(this.#tasks.get(containerId) ?? []);
  }

  executorsOf(frameworkId: string): readonly PastExecutor[] {
    const executors = this.#executors.get(frameworkId) ?? [];
    return executors.map(({ value, tasks }) => ({ ...value, tasks: valuesOf(tasks) }));
  }

  frameworks(): readonly PastFramework[] {
    return [...this.#frameworks].map(([id, { value }]) => ({ info: value, executors: this.executorsOf(id) }));
  }

  /** Returns the number of tasks that completed in this state since the agent started. */
  endsOf(state: TaskState): number {
    return this.#ends.get(state) ?? 0;
  }

  get executorsEnded(): number {
    return this.#executorsEnded;
  }

  #add(record: PastRecord): void {
    const number = this.#next;
    this.#save(pastKey(number), record);
    this.restore(number, record);
  }

  #forget(gone: Numbered<unknown> | undefined): void {
    if (gone !== undefined) this.#save(pastKey(gone.number), null);
  }

  #keepTask(containerId: ContainerId, task: Numbered<Task>): void {
    const siblings = this.#tasks.get(containerId) ?? [];
    this.#tasks.set(containerId, siblings);
    siblings.push(task);
    if (siblings.length > TASKS_REMEMBERED_MAX) this.#forget(siblings.shift());
  }

  #keepExecutor(frameworkId: string, executor: Numbered<PastExecutorFacts>): void {
    const { containerId } = executor.value;
    const tasks = this.#tasks.get(containerId) ?? [];
    this.#tasks.delete(containerId);
    const siblings = this.#executors.get(frameworkId) ?? [];
    this.#executors.set(frameworkId, siblings);
    siblings.push({ ...executor, tasks });
    if (siblings.length > EXECUTORS_REMEMBERED_MAX) this.#forgetExecutors(siblings.splice(0, 1));
  }

  #keepFramework(frameworkId: string, framework: Numbered<FrameworkInfo>): void {
    this.#frameworks.set(frameworkId, framework);
    const [oldest] = this.#frameworks;
    if (oldest === undefined || this.#frameworks.size <= FRAMEWORKS_REMEMBERED_MAX) return;
    const [id, kept] = oldest;
    this.#frameworks.delete(id);
    this.#forget(kept);
    this.#forgetExecutors(this.#executors.get(id) ?? []);
    this.#executors.delete(id);
  }

  #forgetExecutors(executors: readonly KeptExecutor[]): void {
    for (const executor of executors) for (const gone of [executor, ...executor.tasks]) this.#forget(gone);
  }
}

function valuesOf<T>(list: readonly Numbered<T>[]): readonly T[] {
  return list.map(({ value }) => value);
}
