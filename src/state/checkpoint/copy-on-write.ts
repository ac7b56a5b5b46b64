// Saves before-images of the parts of the state that an event is about to change. Each part is copied at most once, and
// not at all if the walk has already read it.
import type { FrameworkId, TaskId } from "../../kernel/ids.ts";
import type { Agent, ClusterState, Executor, Framework, Offer, Task } from "../model.ts";
import { deletePair, setPair } from "../pairs.ts";
import { AllocatorCopyOnWrite } from "./allocator-copy-on-write.ts";
import { type BeforeImages, SECTIONS } from "./before-images.ts";
import {
  copyAgent,
  copyExecutor,
  copyFramework,
  copyStore,
  copyTask,
  entriesOf,
  executorsOf,
  itemsOf,
  keyPairsOf,
  keysOf,
  valuesOf,
} from "./copy.ts";

export class CopyOnWrite {
  readonly state: ClusterState;
  readonly allocator: AllocatorCopyOnWrite;
  readonly #images: BeforeImages;
  /** The live tasks that were launched after the walk started. */
  readonly #newTasks = new Map<Framework, Map<TaskId, true>>();

  constructor(state: ClusterState, images: BeforeImages) {
    this.state = state;
    this.#images = images;
    this.allocator = new AllocatorCopyOnWrite(state.allocator, images);
  }

  /** Call before a framework is added or removed. */
  frameworks(): void {
    this.#images.preserveList(SECTIONS.frameworks, this.state.frameworks, valuesOf);
    this.#images.preserveList(SECTIONS.completed, this.state.completedFrameworks, valuesOf);
  }

  /** Call before completed tasks or frameworks are removed. */
  endedWork(): void {
    this.frameworks();
    for (const framework of this.state.frameworks.values())
      if (!this.#images.isRead(SECTIONS.tasks, framework))
        this.#images.preserveList(SECTIONS.tasks, framework.completedTasks, itemsOf);
  }

  absentFrameworks(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.absentFrameworks, entriesOf);
  }

  absentAgents(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.absentAgents, entriesOf);
  }

  operations(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.operations, valuesOf);
  }

  tokens(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.tokens, valuesOf);
  }

  certificates(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.certificates, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.revokedCertificates, valuesOf);
  }

  network(): void {
    const { agents, addresses, networks } = this.state.network;
    for (const map of [agents, addresses, networks])
      this.#images.preserveList<ReadonlyMap<string, unknown>, unknown>(SECTIONS.lists, map, valuesOf);
  }

  /** Call before the store is created, changed or removed. */
  store(id: string): void {
    const { stores } = this.state;
    this.#images.preserveList(SECTIONS.stores, stores.all, valuesOf);
    this.#images.preserveList(SECTIONS.stores, stores.recent, entriesOf);
    const store = stores.all.get(id);
    if (store === undefined) return;
    this.#images.preserveObject(SECTIONS.stores, store, copyStore);
    this.#images.preserveList(SECTIONS.stores, store.entries, valuesOf);
  }

  conditions(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.conditions, valuesOf);
  }

  imageCatalogs(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.images, valuesOf);
  }

  namedVolumes(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.namedVolumes, valuesOf);
  }

  preemption(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.statements, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.active, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.launchBackoffs, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.holds, valuesOf);
  }

  restarts(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.restartHolds, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.preemption.crashLoops, valuesOf);
  }

  weights(): void {
    this.#images.preserveList(SECTIONS.lists, this.state.weights, entriesOf);
  }

  /** Call before an agent is added or removed. */
  agents(): void {
    this.#images.preserveList(SECTIONS.agents, this.state.agents, valuesOf);
    this.#images.preserveList(SECTIONS.lists, this.state.goneAgents, entriesOf);
  }

  /** Preserves the framework's fields but not the contents of its Maps. */
  framework(framework: Framework): void {
    this.#images.preserveObject(SECTIONS.frameworks, framework, copyFramework);
  }

  agent(agent: Agent): void {
    this.#images.preserveObject(SECTIONS.agents, agent, copyAgent);
  }

  /** The walk never reads a new task, so a copy of it would stay in memory until the end, long after the task. */
  launched(framework: Framework, taskId: TaskId): void {
    if (!this.#images.isRead(SECTIONS.tasks, framework)) setPair(this.#newTasks, framework, taskId, true);
  }

  /** @param task a live or unreachable task */
  task(framework: Framework, task: Task): void {
    if (this.#images.isRead(SECTIONS.tasks, framework) || this.#newTasks.get(framework)?.has(task.id)) return;
    this.#images.preserveObject(SECTIONS.tasks, task, copyTask);
  }

  /** Call before tasks are added to the framework. */
  tasksOf(framework: Framework): void {
    if (this.#images.isRead(SECTIONS.tasks, framework)) return;
    this.#images.preserveList(SECTIONS.tasks, framework.tasks, valuesOf);
  }

  unreachableTasksOf(framework: Framework): void {
    if (this.#images.isRead(SECTIONS.tasks, framework)) return;
    this.#images.preserveList(SECTIONS.tasks, framework.unreachableTasks, valuesOf);
  }

  /** Call before the task completes and releases its resources. */
  completed(framework: Framework, task: Task): void {
    this.released(task);
    this.tasksOf(framework);
    this.unreachableTasksOf(framework);
    const agent = this.state.agents.get(task.agentId);
    if (agent !== undefined) this.tasksOn(agent);
    if (this.#images.isRead(SECTIONS.tasks, framework)) return;
    this.#images.preserveList(SECTIONS.tasks, framework.completedTasks, itemsOf);
    this.task(framework, task);
    deletePair(this.#newTasks, framework, task.id);
  }

  /** Call before the task releases or reacquires its resources. */
  released(task: Task): void {
    this.allocator.allocation(task.frameworkId, task.role, task.agentId);
  }

  tasksOn(agent: Agent): void {
    this.#images.preserveList(SECTIONS.agents, agent.tasks, keyPairsOf);
  }

  /** Call before an executor of the framework is added to or removed from the agent. */
  executors(framework: Framework, agent: Agent | undefined): void {
    if (agent !== undefined) this.#images.preserveList(SECTIONS.agents, agent.executors, keyPairsOf);
    if (this.#images.isRead(SECTIONS.tasks, framework)) return;
    this.#images.preserveList(SECTIONS.tasks, framework.executors, executorsOf);
  }

  /** Call before the executor releases or reacquires its resources. */
  executor(framework: Framework, executor: Executor): void {
    this.allocator.allocation(framework.id, executor.role, executor.agentId);
    if (this.#images.isRead(SECTIONS.tasks, framework)) return;
    this.#images.preserveObject(SECTIONS.tasks, executor, copyExecutor);
  }

  /** Call before the offer is added or removed. */
  offer({ frameworkId, agentId, role }: Offer): void {
    this.#images.preserveList(SECTIONS.lists, this.state.offers, valuesOf);
    const framework = this.state.frameworks.get(frameworkId);
    if (framework !== undefined) this.#images.preserveList(SECTIONS.frameworks, framework.offers, keysOf);
    const agent = this.state.agents.get(agentId);
    if (agent !== undefined) this.#images.preserveList(SECTIONS.agents, agent.offers, keysOf);
    this.allocator.allocation(frameworkId, role, agentId);
  }

  offersOf(frameworkId: FrameworkId): void {
    for (const offerId of this.state.frameworks.get(frameworkId)?.offers.keys() ?? []) {
      const offer = this.state.offers.get(offerId);
      if (offer !== undefined) this.offer(offer);
    }
  }
}
