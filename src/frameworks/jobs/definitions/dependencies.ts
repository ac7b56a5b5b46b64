// The dependencies of jobs: whether they start runs, and the order that they give.
import type { JobDependency } from "./types.ts";

export function hasDisabledDependency(dependencies: readonly JobDependency[]): boolean {
  return dependencies.some(({ enabled }) => enabled === false);
}

/** Dependencies first. Of several jobs with one id, the last counts. */
export function sortByDependencies<
  Job extends { readonly id: string; readonly dependencies?: readonly JobDependency[] },
>(jobs: readonly Job[]): Job[] {
  const unvisited = new Map(jobs.map((job) => [job.id, job]));
  const sorted: Job[] = [];
  const visit = ({ id }: JobDependency): void => {
    const job = unvisited.get(id);
    if (job === undefined) return;
    unvisited.delete(id);
    for (const parent of job.dependencies ?? []) visit(parent);
    sorted.push(job);
  };
  for (const job of jobs) visit(job);
  return sorted;
}
