// What the agent still says of tasks, executors and frameworks that are over: as much as Mesos' agent. Each is a record of its own
// beside those of what lives, and becomes durable in the batch that forgets it there. Their files are kept by other rules.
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

/** With the number of its record. */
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
  /** Tasks that are over, by the container that was theirs and is not forgotten yet. */
  readonly #tasks = new Map<ContainerId, Numbered<Task>[]>();
  readonly #executors = new Map<string, KeptExecutor[]>();
  /** The one that ended last is the last. */
  readonly #frameworks = new Map<string, Numbered<FrameworkInfo>>();
  readonly #ends = new Map<TaskState, number>();
  #executorsEnded = 0;

  /** @param save takes what is to be on disk from now on; null for what is not */
  constructor(save: (key: string, record: PastRecord | null) => void) {
    this.#save = save;
  }

  /** Its end has been acknowledged. @param executor the container that stands for it; null if it never had one */
  taskEnded(task: TaskRecord, executor: ContainerId | null, agentId: string): void {
    this.#ends.set(task.state, (this.#ends.get(task.state) ?? 0) + 1);
    if (executor !== null) this.#add({ kind: "task", containerId: executor, task: taskOf(task, agentId) });
  }

  /** And every task of it. @param container one that is in no other */
  containerEnded(container: ContainerRecord): void {
    if (kindOf(container) === "standalone") return;
    this.#executorsEnded += 1;
    const { containerId, frameworkId, sandbox } = container;
    const info = executorInfoOf(container, this.tasksOf(containerId));
    this.#add({ kind: "executor", frameworkId, executor: { containerId, info, sandbox } });
  }

  /** It has nothing on this agent any more; it may come back. */
  frameworkEnded(frameworkId: string, info: FrameworkInfo): void {
    this.frameworkBegun(frameworkId);
    this.#add({ kind: "framework", frameworkId, info });
  }

  /** A framework of which there is something on the agent is not over. */
  frameworkBegun(frameworkId: string): void {
    this.#forget(this.#frameworks.get(frameworkId));
    this.#frameworks.delete(frameworkId);
  }

  /** From the disk: in the order in which they were saved. */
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

  /** Since the agent's start: how many tasks came to each end. */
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
