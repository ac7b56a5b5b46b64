// Sums the samples: for a query of the leader, and for the coarse resolution.
import { namespaceNameOf } from "../../access/namespaces.ts";
import {
  mapMetrics,
  type TaskUsage,
  type UsageMetrics,
  type UsageQueryFrame,
  type UsageResultFrame,
  type UsageScope,
  type Workload,
  workloadKey,
} from "../../contract/usage/frames.ts";
import {
  USAGE_COARSE_STEP_MS,
  USAGE_FINE_STEP_MS,
  USAGE_WORKLOADS_MAX,
} from "../../contract/usage/limits.ts";
import { getOrSet } from "../../kernel/lists.ts";
import { type SampledTask, type SampleLog, sampledTaskKey, type TaskSample } from "./sample-log.ts";

type WorkloadUsage = Workload & UsageMetrics<number>;

export function runQuery(log: SampleLog, query: UsageQueryFrame): UsageResultFrame {
  const { id, scope, window } = query;
  const { fromMs, stepMs, points } = window;
  const weight = (window.resolution === "fine" ? USAGE_FINE_STEP_MS : USAGE_COARSE_STEP_MS) / stepMs;
  const only = query.only === undefined ? undefined : new Set(query.only);
  const series = mapMetrics(() => new Array<number>(points).fill(0));
  const byKey = new Map<string, WorkloadUsage>();
  const latest = new Map<string, TaskUsage & { readonly taskId: string }>();
  const select = (task: SampledTask) => {
    const key = workloadKey(task);
    if (!isInScope(task, scope) || only?.has(key) === false) return undefined;
    const { taskId: _taskId, cpus: _cpus, mem: _mem, ...workload } = task;
    const total = getOrSet(byKey, key, () => ({ ...workload, ...mapMetrics(() => 0) }));
    return { task, total };
  };
  log.scan(fromMs, fromMs + points * stepMs, select, ({ task, total }, startMs, share, cpus, mem) => {
    const point = Math.floor((startMs - fromMs) / stepMs);
    total.cpusUsed += addAt(series.cpusUsed, point, cpus * weight) / points;
    total.memUsed += addAt(series.memUsed, point, mem * weight) / points;
    total.cpusAllocated += addAt(series.cpusAllocated, point, task.cpus * share * weight) / points;
    total.memAllocated += addAt(series.memAllocated, point, task.mem * share * weight) / points;
    const { taskId } = task;
    if (query.byTask !== true || startMs < (latest.get(taskId)?.fromMs ?? 0)) return;
    const [cpusAllocated, memAllocated] = [task.cpus * share, task.mem * share];
    latest.set(taskId, {
      taskId,
      fromMs: startMs,
      cpusUsed: cpus,
      memUsed: mem,
      cpusAllocated,
      memAllocated,
    });
  });
  const workloads = [...byKey.values()].filter((each) => each.cpusAllocated + each.memAllocated > 0);
  const tasks = query.byTask && { tasks: [...latest.values()].slice(-USAGE_WORKLOADS_MAX) };
  if (workloads.length <= USAGE_WORKLOADS_MAX)
    return { kind: "usage-result", id, series, workloads, ...tasks };
  // The leader authorizes by workload, so the series must not include any that is not listed.
  const largest = workloads.sort((a, b) => b.cpusUsed - a.cpusUsed).slice(0, USAGE_WORKLOADS_MAX);
  return runQuery(log, { ...query, only: largest.map(workloadKey) });
}

function addAt(values: number[], index: number, amount: number): number {
  values[index] = (values[index] ?? 0) + amount;
  return amount;
}

function isInScope(task: SampledTask, scope: UsageScope): boolean {
  const { namespace, service, job, framework = task.frameworkId, task: taskId = task.taskId } = scope;
  return (
    framework === task.frameworkId &&
    taskId === task.taskId &&
    (namespace === undefined || namespace === namespaceNameOf(task.role)) &&
    (service === undefined || (task.kind === "service" && task.name === service)) &&
    (job === undefined || (task.kind === "job" && task.name === job))
  );
}

/** Averages the fine samples of one coarse step. */
export function downsample(fine: SampleLog, startMs: number): readonly TaskSample[] {
  const weight = USAGE_FINE_STEP_MS / USAGE_COARSE_STEP_MS;
  const sums = new Map<string, { task: SampledTask; share: number; cpus: number; mem: number }>();
  const select = (task: SampledTask) => {
    return getOrSet(sums, sampledTaskKey(task), () => ({ task, share: 0, cpus: 0, mem: 0 }));
  };
  fine.scan(startMs, startMs + USAGE_COARSE_STEP_MS, select, (sum, _startMs, share, cpus, mem) => {
    sum.share += share * weight;
    sum.cpus += cpus * weight;
    sum.mem += mem * weight;
  });
  return [...sums.values()].filter(({ share }) => share > 0);
}
