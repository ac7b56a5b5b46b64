// Interns the roles, states, agent ids and resources of restored tasks. A snapshot holds a copy per task, but a million
// tasks have few distinct values. Sharing them halves memory use and more than halves the objects that the garbage
// collector visits.
import { equal, type Resources } from "../../allocator/resources.ts";
import type { RoleName } from "../../kernel/ids.ts";
import { ownText } from "../../kernel/own-text.ts";
import type { ClusterState, Framework, Task, TaskStateName, TaskStatus } from "../model.ts";
import { shareUuid } from "../own-bytes.ts";

/** Size of the cache of recently seen resource lists. */
const RESOURCES_COMPARED_MAX = 16;

type Changeable<Value> = { -readonly [Name in keyof Value]: Value[Name] };

export class CommonParts {
  readonly #texts = new Map<string, string>();
  /** Most recently used first. */
  readonly #resources: Resources[] = [];

  /** Replaces the fields of a freshly decoded task with shared, equal values, in place. */
  addTo(task: Task, { agents }: ClusterState, framework: Framework): void {
    const own: Changeable<Task> = task;
    own.id = ownText(task.id);
    own.frameworkId = framework.id;
    if (task.executorId !== null) own.executorId = ownText(task.executorId);
    own.agentId = agents.get(task.agentId)?.id ?? ownText(task.agentId);
    own.role = this.#text<RoleName>(task.role);
    own.resources = this.#equalResources(task.resources);
    own.state = this.#text<TaskStateName>(task.state);
    for (const status of task.statuses) this.#addToStatus(status);
    if (task.unacknowledged !== null) this.#addToStatus(task.unacknowledged);
    shareUuid(task);
  }

  #addToStatus(status: TaskStatus): void {
    const own: Changeable<TaskStatus> = status;
    own.state = this.#text<TaskStateName>(status.state);
    if (status.uuid !== null) own.uuid = ownText(status.uuid);
  }

  #text<Text extends string>(text: Text): Text {
    const known = this.#texts.get(text);
    if (known !== undefined) return known as Text;
    const own = ownText(text);
    this.#texts.set(own, own);
    return own;
  }

  #equalResources(resources: Resources): Resources {
    const known = this.#resources;
    const at = known.findIndex((each) => equal(each, resources));
    const met = known[at] ?? resources;
    if (at === 0) return met;
    known.splice(at < 0 ? RESOURCES_COMPARED_MAX - 1 : at, 1);
    known.unshift(met);
    return met;
  }
}
