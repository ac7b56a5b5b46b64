// Tells the tasks of canaries from stable ones, for `tepui service logs`. It asks the masters, because logs must work
// without a services process.
import { type CanaryStatus, isCanary } from "../../../frameworks/services/canary-status.ts";
import type { ClusterTask } from "../../client/tasks.ts";
import { fetchDiagnoses } from "../explain/diagnosis.ts";

export class TaskVersions {
  /** Stays true after a promotion or a rollback. */
  hasCanaries = false;
  readonly #id: string;
  readonly #masters: readonly string[];
  #canaries: CanaryStatus | undefined;
  #live: readonly string[] = [];
  #key = "";

  constructor(id: string, masters: readonly string[]) {
    this.#id = id;
    this.#masters = masters;
  }

  /** Sends a request only if a task has started or ended. */
  async learn(tasks: readonly ClusterTask[]): Promise<void> {
    const key = tasks.map(({ id, isOver }) => `${id} ${isOver}`).join();
    if (key === this.#key) return;
    this.#key = key;
    this.#live = tasks.flatMap(({ id, isOver }) => (isOver ? [] : id));
    this.#canaries = (await fetchDiagnoses(this.#masters, { search: this.#id }))[0]?.canaries;
    this.hasCanaries ||= this.#canaries !== undefined;
  }

  /** Undefined without canaries, and for an ended task that may have had any earlier version. */
  of(taskId: string): "canary" | "stable" | undefined {
    if (this.#canaries === undefined) return undefined;
    if (isCanary(this.#canaries, taskId)) return "canary";
    return this.#live.includes(taskId) ? "stable" : undefined;
  }
}
