// Counts tasks by state, for /state-summary.
import type { AgentId } from "../../../kernel/ids.ts";
import type { Task } from "../../../state/model.ts";

/** The task states that are counted, in Mesos' order. */
const COUNTED_STATES = [
  "TASK_STAGING",
  "TASK_STARTING",
  "TASK_RUNNING",
  "TASK_KILLING",
  "TASK_FINISHED",
  "TASK_KILLED",
  "TASK_FAILED",
  "TASK_LOST",
  "TASK_ERROR",
  "TASK_UNREACHABLE",
] as const;

type Counts = Readonly<Record<string, number>>;

/**
 * The task counts of one agent or framework, and the ids of the frameworks or agents that those tasks also belong to.
 */
export class TaskCounts<RelatedId extends string> {
  readonly #counts = new Map<string, number>(COUNTED_STATES.map((state) => [state, 0]));
  readonly relatedIds = new Set<RelatedId>();

  add(state: string, relatedId: RelatedId): void {
    const before = this.#counts.get(state);
    if (before !== undefined) this.#counts.set(state, before + 1);
    this.relatedIds.add(relatedId);
  }

  counts(): Counts {
    return Object.fromEntries(this.#counts);
  }
}

export function countByState(tasks: readonly Task[]): Counts {
  const counts = new TaskCounts<AgentId>();
  for (const { state, agentId } of tasks) counts.add(state, agentId);
  return counts.counts();
}
