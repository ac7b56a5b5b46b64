// `tepui logs NAME` for a service or a job with several tasks.
import { JOBS_FRAMEWORK } from "../../client/jobs.ts";
import { type ClusterTask, matchTasks, servicePathOf } from "../../client/tasks.ts";
import { inRunOrder, tasksOfRun } from "../job/logs.ts";
import { type CopyFlags, copyLogs } from "../service/logs.ts";

/** Other frameworks may give unrelated tasks the same name. */
function workloadOf({ id, name, framework }: ClusterTask): string | undefined {
  return framework.name === JOBS_FRAMEWORK ? name : servicePathOf(id, framework.name);
}

/** Follows until all tasks have exited. @returns false, and prints nothing, unless the matches are of one workload */
export async function copyWorkloadLogs(
  query: string,
  matches: readonly ClusterTask[],
  flags: CopyFlags,
): Promise<boolean> {
  const [workload, ...others] = new Set(matches.map(workloadOf));
  if (workload === undefined || others.length > 0) return false;
  const selected = new Set(currentTasks(workload, matches).map(({ id }) => id));
  let isActive = true;
  const select = (all: readonly ClusterTask[]) => {
    const listed = new Set(all.map(({ id }) => id));
    const dropped = matches.filter(({ id, isOver }) => isOver && !listed.has(id));
    const own = [...all, ...dropped.toReversed()].filter((task) => workloadOf(task) === workload);
    for (const { id, isOver } of matchTasks(query, own)) if (!isOver) selected.add(id);
    const tasks = own.filter(({ id }) => selected.has(id));
    isActive = tasks.some(({ isOver }) => !isOver);
    return tasks[0]?.framework.name === JOBS_FRAMEWORK ? inRunOrder(workload, tasks) : tasks.toReversed();
  };
  const follow = () => flags.follow === true && isActive;
  await copyLogs(select, `task "${query}" not found; see tepui ps -a`, { ...flags, follow });
  return true;
}

/** If nothing runs: the latest run of a job, or the latest task of a service. */
function currentTasks(workload: string, matches: readonly ClusterTask[]): readonly ClusterTask[] {
  if (matches.some(({ isOver }) => !isOver)) return matches;
  const ofRun = tasksOfRun(workload, undefined, matches);
  return ofRun.length > 0 ? ofRun : matches.slice(0, 1);
}
