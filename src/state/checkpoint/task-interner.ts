// Interns the roles, states, agent ids and resources of restored tasks. A snapshot holds a copy per task, but a million
// tasks have few distinct values. Sharing them halves memory use and more than halves the objects that the garbage
// collector visits.

import { detachString } from "../../kernel/detach-string.ts";
import type { RoleName } from "../../kernel/ids.ts";
import { equal, type Resources } from "../../placement/resources/resources.ts";
import { shareUuid } from "../compact-statuses.ts";
import type { ClusterState, Framework, Task, TaskStateName, TaskStatus } from "../model.ts";

/** Size of the cache of recently seen resource lists. */
const RESOURCES_COMPARED_MAX = 16;

type Mutable<Value> = { -readonly [Name in keyof Value]: Value[Name] };

export class TaskInterner {
  readonly #strings = new Map<string, string>();
  /** Most recently used first. */
  readonly #resources: Resources[] = [];

  /** Replaces the fields of a freshly decoded task with shared, equal values, in place. */
  intern(task: Task, { agents }: ClusterState, framework: Framework): void {
    const writable: Mutable<Task> = task;
    writable.id = detachString(task.id);
    writable.frameworkId = framework.id;
    if (task.executorId !== null) writable.executorId = detachString(task.executorId);
    writable.agentId = agents.get(task.agentId)?.id ?? detachString(task.agentId);
    writable.role = this.#internString<RoleName>(task.role);
    writable.resources = this.#internResources(task.resources);
    writable.state = this.#internString<TaskStateName>(task.state);
    for (const status of task.statuses) this.#internStatus(status);
    if (task.unacknowledged !== null) this.#internStatus(task.unacknowledged);
    shareUuid(task);
  }

  #internStatus(status: TaskStatus): void {
    const writable: Mutable<TaskStatus> = status;
    writable.state = this.#internString<TaskStateName>(status.state);
    if (status.uuid !== null) writable.uuid = detachString(status.uuid);
  }

  #internString<Text extends string>(text: Text): Text {
    const known = this.#strings.get(text);
    if (known !== undefined) return known as Text;
    const writable = detachString(text);
    this.#strings.set(writable, writable);
    return writable;
  }

  #internResources(resources: Resources): Resources {
    const known = this.#resources;
    const at = known.findIndex((each) => equal(each, resources));
    const shared = known[at] ?? resources;
    if (at === 0) return shared;
    known.splice(at < 0 ? RESOURCES_COMPARED_MAX - 1 : at, 1);
    known.unshift(shared);
    return shared;
  }
}
