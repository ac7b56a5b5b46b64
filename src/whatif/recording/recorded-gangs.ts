// Finds the tasks that started together as a gang. A framework launches them with one call per agent, and uses the gang's id
// again for the next attempt. In a replay, they must be requested at once, and two attempts must not merge.
import { formatResources } from "../../allocator/index.ts";
import { asMillis, type Millis } from "../../kernel/ids.ts";
import { minOf } from "../../kernel/lists.ts";
import { GANG_LAUNCH_MS_MAX } from "../limits.ts";
import type { Unknowns } from "../unknowns.ts";
import type { RecordedTask } from "./recorded-task.ts";

interface Attempt {
  readonly id: string;
  readonly at: Millis;
  readonly tasks: RecordedTask[];
  hasEnded: boolean;
}

export class RecordedGangs {
  /** By framework, role and id, oldest first. */
  readonly #attempts = new Map<string, Attempt[]>();
  readonly #byTask = new Map<RecordedTask, Attempt>();

  /** @param at the launch, or the request of a task that never ran */
  add(task: RecordedTask, at: Millis): void {
    const { gang, id } = task.demand;
    if (gang === undefined || id === undefined || this.#byTask.has(task)) return;
    const key = JSON.stringify([task.frameworkId, task.role, id]);
    const attempts = this.#attempts.getOrInsert(key, []);
    const last = attempts.at(-1);
    const isMember = last !== undefined && !last.hasEnded && Math.abs(at - last.at) <= GANG_LAUNCH_MS_MAX;
    const attempt: Attempt = isMember ? last : { id, at, tasks: [], hasEnded: false };
    if (!isMember) attempts.push(attempt);
    attempt.tasks.push(task);
    this.#byTask.set(task, attempt);
  }

  ended(task: RecordedTask): void {
    const attempt = this.#byTask.get(task);
    if (attempt !== undefined) attempt.hasEnded = true;
  }

  /** Gives the tasks of each attempt one request time, and a demand of their own. */
  finish(unknowns: Unknowns): void {
    for (const attempts of this.#attempts.values())
      for (const [number, { id, tasks }] of attempts.entries()) {
        // One demand describes only tasks that are alike.
        const parts = [...Map.groupBy(tasks, needsKey).values()];
        if (parts.length > 1) unknowns.add("mixed-gang", id);
        const gang = number === 0 ? id : `${id}#${number}`;
        for (const [at, part] of parts.entries()) unite(part, gang, at === 0 ? gang : `${gang}#part${at}`);
      }
  }
}

function needsKey({ demand: { resources, constraints, agentIds }, volumeId }: RecordedTask): string {
  return JSON.stringify([formatResources(resources), constraints, agentIds, volumeId]);
}

function unite(tasks: readonly RecordedTask[], gang: string, demandId: string): void {
  const requestedAt = asMillis(minOf(tasks.map((task) => task.requestedAt)));
  for (const task of tasks) {
    task.requestedAt = requestedAt;
    task.demand = { ...(tasks[0] ?? task).demand, id: demandId };
    if (task.terms !== undefined) task.terms = { ...task.terms, gang };
  }
}
