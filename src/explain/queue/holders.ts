// Names the workloads that use what a waiting task lacks, as far as the user may view them.

import { isInRoleSubtree } from "../../allocator/index.ts";
import { type AgentId, asId, compareText, type RoleName } from "../../kernel/ids.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { obstacleOn } from "../../placement/obstacle.ts";
import type { WaitReason, WaitReasons } from "../../placement/reason.ts";
import { amountText } from "../../placement/refusal-text.ts";
import { regularScalarOf } from "../../placement/resources/revocable.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { agentOf, findTask, frameworkOf, taskOf } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { pairsOf } from "../../state/pairs.ts";
import { agentsUsedBy } from "../../state/scheduling/holds/plan.ts";
import { HOLDER_TASKS_READ_MAX } from "../../state/scheduling/limits.ts";
import { topOf } from "../../state/scheduling/shares/shares.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { candidatesOf, contextOf, type Work } from "./agent-reasons.ts";

const NAMED_MAX = 3;

/** Serves one response. */
export class Holders {
  readonly #state: ClusterState;
  readonly #whole: ClusterState;
  /** By resource and agents. Waiting work mostly lacks the same. */
  readonly #texts = new Map<string, string | undefined>();
  #read = 0;

  /** @param state may be filtered */
  constructor(state: ClusterState) {
    this.#state = state;
    this.#whole = unfilteredState(state);
  }

  /** Adds a detail to the deciding reason, if that is a lack of resources or of quota. */
  addTo([first, ...others]: WaitReasons, work: Work): WaitReasons {
    const text = first.isPermanent || this.#isExhausted() ? undefined : this.#textOf(first, work);
    return [text === undefined ? first : { ...first, details: [...first.details, text] }, ...others];
  }

  #isExhausted(): boolean {
    return this.#read >= HOLDER_TASKS_READ_MAX;
  }

  #textOf(reason: WaitReason, work: Work): string | undefined {
    if (reason.kind === "insufficient-resources") return this.#onSuitableAgents(reason.resource, work);
    if (reason.kind !== "quota" || reason.quota.kind !== "limit") return undefined;
    const role = asId<RoleName>(reason.quota.role);
    const tasks = this.#tasksOn(agentsUsedBy(this.#whole.allocator, topOf(role)));
    return this.#describe(
      `in role ${role}`,
      reason.resource,
      tasks.filter((task) => isInRoleSubtree(task.role, role)),
    );
  }

  #onSuitableAgents(resource: string, work: Work): string | undefined {
    const agentIds = [...this.#suitableAgents(work)];
    const key = `${resource} ${agentIds.join()}`;
    return this.#texts.getOrInsertComputed(key, () =>
      this.#describe("on the suitable agents", resource, this.#tasksOn(agentIds)),
    );
  }

  *#suitableAgents(work: Work): Iterable<AgentId> {
    for (const candidate of candidatesOf(this.#whole, work, true)) {
      this.#read++;
      if (!obstacleOn(work.needs, candidate, contextOf(this.#whole))) yield candidate.site.agentId;
    }
  }

  #tasksOn(agentIds: Iterable<AgentId>): readonly Task[] {
    const tasks: Task[] = [];
    for (const agentId of agentIds) {
      if (this.#isExhausted()) break;
      for (const [frameworkId, taskId] of pairsOf(agentOf(this.#whole, agentId).tasks)) {
        const task = taskOf(this.#whole, frameworkId, taskId);
        if (task.holdsResources) tasks.push(task);
        this.#read++;
      }
    }
    return tasks;
  }

  #describe(scope: string, resource: string, tasks: readonly Task[]): string | undefined {
    const amountOf = (some: readonly Task[]) =>
      some.reduce((all, { resources }) => all + regularScalarOf(resources, resource), 0);
    const users = tasks.filter((task) => amountOf([task]) > 0);
    const visible = users.filter(
      ({ frameworkId, id }) => findTask(this.#state, frameworkId, id) !== undefined,
    );
    const named = [...Map.groupBy(visible, (task) => this.#nameOf(task))]
      .map(([name, own]) => ({ name, count: own.length, millis: amountOf(own) }))
      .sort((a, b) => b.millis - a.millis || compareText(a.name, b.name))
      .slice(0, NAMED_MAX);
    const rest = named.reduce((left, { millis }) => left - millis, amountOf(visible));
    const hidden = amountOf(users) - amountOf(visible);
    const parts = [
      ...named.map(
        ({ name, count, millis }) =>
          `${name} (${amountText(resource, millis)} in ${formatCount(count, "task")})`,
      ),
      ...(rest > 0 ? [`smaller workloads (${amountText(resource, rest)})`] : []),
      ...(hidden > 0 ? [`tasks that you may not view (${amountText(resource, hidden)})`] : []),
    ];
    if (parts.length === 0) return undefined;
    return `in use ${scope}${this.#isExhausted() ? ", by a sample of the tasks" : ""}: ${parts.join(", ")}`;
  }

  #nameOf(task: Task): string {
    const framework = frameworkOf(this.#state, task.frameworkId);
    const workload = workloadOf(this.#whole, framework, task);
    return workload === undefined ? `framework ${framework.spec.name}` : `${workload.kind} ${workload.path}`;
  }
}
