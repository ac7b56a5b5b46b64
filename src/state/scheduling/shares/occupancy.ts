// What occupies each agent, and until when. One instance serves one decision.
import { exclusiveOf, type Resources } from "../../../allocator/index.ts";
import type { AgentId, Millis, RoleName } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { isRevocable } from "../../../placement/resources/revocable.ts";
import { findExecutor } from "../../lookups.ts";
import type { ClusterState, Framework, Task } from "../../model.ts";
import { evictionOf } from "../demand/terms.ts";
import type { Preemption } from "../model.ts";
import { isTimed, runsServices, tasksWithTerms } from "./task-index.ts";

/** A task, an executor with tasks, or resources that a task is about to get. */
export interface Occupant {
  readonly framework: Framework;
  readonly role: RoleName;
  readonly resources: Resources;
  /** Null without a time limit. */
  readonly endsBy: Millis | null;
  /** In wall-clock time. Null if the task is yet to launch. */
  readonly launchedAt: Millis | null;
  readonly task?: Task;
  /** Whether it is killed when this hold needs its resources. */
  yieldsTo(holdId: number): boolean;
}

export type End = Pick<Occupant, "endsBy" | "yieldsTo">;

/** A task that has only revocable resources delays no hold. */
function isInTheWay({ resources, executorId }: Task): boolean {
  return executorId !== null || !resources.every(isRevocable);
}

export class Occupancy {
  readonly state: ClusterState;
  readonly now: Millis;
  /** The tasks read so far. */
  work = 0;
  readonly #victims: ReadonlySet<Task>;
  readonly #granted: Map<AgentId, Preemption[]>;
  readonly #known = new Map<AgentId, readonly Occupant[]>();
  readonly #knownEnding = new Map<AgentId, readonly Occupant[]>();
  readonly #isEndless = new Map<Framework, boolean>();

  /** @param victims tasks whose resources are promised to others already */
  constructor(state: ClusterState, now: Millis, victims: ReadonlySet<Task> = new Set()) {
    this.state = state;
    this.now = now;
    this.#victims = victims;
    this.#granted = Map.groupBy(state.preemption.active.values(), ({ agentId }) => agentId);
  }

  add(preemption: Preemption): void {
    const { agentId, victims } = preemption;
    this.#granted.set(agentId, [...(this.#granted.get(agentId) ?? []), preemption]);
    for (const each of [preemption, ...victims])
      for (const cache of [this.#known, this.#knownEnding]) cache.delete(each.agentId ?? agentId);
  }

  on(agentId: AgentId): readonly Occupant[] {
    return this.#list(agentId, false);
  }

  /** May leave out tasks that never end, which are most tasks in a cluster of services. */
  endingOn(agentId: AgentId): readonly Occupant[] {
    return this.#list(agentId, true);
  }

  /** Whether a task is about to start with a time limit, or as backfill. */
  hasTimedGrants(): boolean {
    return this.#granted
      .values()
      .some((own) => own.some(({ grant }) => (grant?.endsBy ?? grant?.backfillOf) != null));
  }

  hasGrantOn(agentId: AgentId): boolean {
    return this.#granted.has(agentId);
  }

  #list(agentId: AgentId, skipsEndless: boolean): readonly Occupant[] {
    return (skipsEndless ? this.#knownEnding : this.#known).getOrInsertComputed(agentId, () => {
      const occupants = this.#running(agentId, skipsEndless);
      if (this.#granted.has(agentId)) pushAll(occupants, this.#starting(agentId));
      return occupants;
    });
  }

  /** A task that has survived its kill and its time limit has broken that promise. */
  endOf(task: Task): End {
    const { deadline, kill } = task;
    const isStuck = kill !== null && deadline !== undefined && deadline.overrunAt < this.now;
    return {
      endsBy: deadline === undefined || isStuck ? null : deadline.endsBy,
      yieldsTo: (holdId) => evictionOf(task, holdId, this.now) !== null,
    };
  }

  #neverEnds(framework: Framework): boolean {
    return this.#isEndless.getOrInsertComputed(
      framework,
      () => runsServices(framework) && ![...tasksWithTerms(framework)].some(isTimed),
    );
  }

  #running(agentId: AgentId, skipsEndless: boolean): Occupant[] {
    const occupants: Occupant[] = [];
    for (const [frameworkId, taskIds] of this.state.agents.get(agentId)?.tasks ?? []) {
      const framework = this.state.frameworks.get(frameworkId);
      if (framework === undefined || (skipsEndless && this.#neverEnds(framework))) continue;
      this.work += taskIds.size;
      const tasks: Task[] = [];
      for (const id of taskIds.keys()) {
        const task = framework.tasks.get(id);
        if (task?.holdsResources === true && !this.#victims.has(task) && isInTheWay(task)) tasks.push(task);
      }
      for (const task of tasks) occupants.push(this.#ofTask(framework, task));
      if (framework.executors.has(agentId)) pushAll(occupants, this.#executors(framework, agentId, tasks));
    }
    return occupants;
  }

  #ofTask(framework: Framework, task: Task): Occupant {
    const { role, resources, launchedAt } = task;
    const { endsBy, yieldsTo } = this.endOf(task);
    return { framework, role, resources: exclusiveOf(resources), endsBy, launchedAt, task, yieldsTo };
  }

  /** An executor is expected to end with its last task. */
  *#executors(framework: Framework, agentId: AgentId, tasks: readonly Task[]): Generator<Occupant> {
    const endOf = ({ endsBy }: Occupant) => endsBy ?? Number.POSITIVE_INFINITY;
    for (const [id, own] of Map.groupBy(tasks, ({ executorId }) => executorId)) {
      const executor = id === null ? undefined : findExecutor(framework, agentId, id);
      if (executor?.holdsResources !== true) continue;
      const last = own
        .map((task) => this.#ofTask(framework, task))
        .reduce((a, b) => (endOf(b) > endOf(a) ? b : a));
      const endsBy = endOf(last) < this.now ? null : last.endsBy;
      yield { ...last, resources: exclusiveOf(executor.resources), endsBy, yieldsTo: () => false };
    }
  }

  *#starting(agentId: AgentId): Generator<Occupant> {
    for (const { frameworkId, role, held, grant } of this.#granted.get(agentId) ?? []) {
      const framework = this.state.frameworks.get(frameworkId);
      if (framework === undefined || held.length === 0) continue;
      const yieldsTo = (holdId: number) => holdId <= (grant?.backfillOf ?? -1);
      const endsBy = grant?.endsBy ?? null;
      yield { framework, role, resources: exclusiveOf(held), endsBy, launchedAt: null, yieldsTo };
    }
  }
}
