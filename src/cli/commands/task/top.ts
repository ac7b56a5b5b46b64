// `tepui top`: shows the resource usage of tasks, as measured by their agents.

import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import type { ResourceStatistics } from "../../../contract/types.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { queryAgent } from "../../client/agents.ts";
import { clusterTarget } from "../../client/masters.ts";
import { isPodTask } from "../../client/pod-tasks.ts";
import {
  type ClusterTask,
  displayName,
  fetchTasks,
  formatAgentAddress,
  matchesAll,
  servicePathOf,
} from "../../client/tasks.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { table, tableOf } from "../../output/table.ts";
import { captureOutput, type Line, print, printJson, redraw } from "../../output/terminal.ts";

const REFRESH_MS = 2_000;
/** CPU usage is the difference between two samples. */
const FIRST_SAMPLE_MS = 1_000;
const BYTES_PER_MIB = 1024 * 1024;

interface TopFlags extends OperatorFlags {
  readonly once?: boolean;
}

/** The fields of a GET_CONTAINERS entry that are used here. */
interface Container {
  readonly container_id: { readonly value: string };
  readonly resource_statistics?: ResourceStatistics;
}

export interface TaskUsage {
  readonly id: string;
  readonly name: string;
  readonly framework: string;
  readonly agent: string;
  /** Set if the agent has a name other than its hostname. */
  readonly agentName?: string;
  /** CPUs in use, such as 0.25. Null until there are two samples. */
  readonly cpus: number | null;
  readonly cpusWanted: number | null;
  readonly memoryBytes: number | null;
  readonly memoryWantedBytes: number | null;
  readonly memoryLimitBytes: number | null;
  readonly processes: number | null;
  /** Set if the agent measures the task's GPUs. */
  readonly gpus?: GpuUsage;
}

interface GpuUsage {
  readonly count: number;
  /** Their mean, from 0 to 1. */
  readonly utilization: number;
  readonly memoryBytes: number;
  readonly memoryTotalBytes: number;
}

interface Sample {
  readonly tasks: readonly ClusterTask[];
  /** Keyed by container id. */
  readonly statistics: ReadonlyMap<string, ResourceStatistics>;
  /** One error message for each agent that could not be queried. */
  readonly agentErrors: readonly string[];
}

export function topCommand(): Command {
  const command = new Command("top")
    .description("show the resource usage of tasks, sorted by CPU, until Ctrl-C")
    .argument(
      "[filter...]",
      "show only tasks that match all of these terms in their id, name, framework, agent, state or ports",
    )
    .addHelpText(
      "after",
      "\nTasks of one executor share a container, so each shows the usage of the whole container.",
    );
  return withSettings(command, [
    { flags: "--once", description: "print one sample and exit; implied if the output is not a terminal" },
    ...operatorSettings,
  ]).action(top);
}

async function top(terms: readonly string[], flags: TopFlags): Promise<void> {
  const isOnce = flags.once === true || flags.json === true || !process.stdout.isTTY;
  let before = await takeSample(terms, flags);
  await sleep(FIRST_SAMPLE_MS);
  for (;;) {
    const now = await takeSample(terms, flags);
    const usage = computeUsage(before, now);
    if (flags.json === true) printJson(usage);
    else {
      const lines = [...usageTable(usage), ...servicesTable(usage), ...now.agentErrors];
      if (isOnce) print(lines);
      else redraw(await captureOutput(async () => print(lines)));
    }
    if (isOnce) return;
    before = now;
    await sleep(REFRESH_MS);
  }
}

async function takeSample(terms: readonly string[], flags: TopFlags): Promise<Sample> {
  const all = await fetchTasks(clusterTarget(flags));
  const tasks = all.filter((task) => !task.isOver && matchesAll(terms, task));
  const statistics = new Map<string, ResourceStatistics>();
  const agentErrors: string[] = [];
  const agents = new Map(tasks.map((task) => [task.agent.address, task]));
  await Promise.all(
    [...agents].map(async ([address, task]) => {
      try {
        for (const each of await fetchContainers(address)) {
          if (each.resource_statistics) statistics.set(each.container_id.value, each.resource_statistics);
        }
      } catch (error) {
        agentErrors.push(`${formatAgentAddress(task)}: ${errorMessage(error)}`);
      }
    }),
  );
  return { tasks, statistics, agentErrors };
}

async function fetchContainers(address: string | null): Promise<readonly Container[]> {
  if (address === null) throw new Error("has left the cluster");
  const call = { type: "GET_CONTAINERS", get_containers: { show_nested: true } };
  const response = (await queryAgent(address, "/api/v1", call, true)) as {
    get_containers: { readonly containers?: readonly Container[] };
  };
  return response.get_containers.containers ?? [];
}

/** Sorted by CPU usage, highest first. */
export function computeUsage(
  before: Pick<Sample, "statistics">,
  now: Pick<Sample, "tasks" | "statistics">,
): readonly TaskUsage[] {
  const usage = now.tasks.map((task) => {
    const id = isPodTask(task) ? "" : (task.containers.at(-1) ?? "");
    const statistics = now.statistics.get(id);
    return {
      id: task.id,
      name: task.name,
      framework: task.framework.name,
      agent: formatAgentAddress(task),
      ...(task.agent.agentName && { agentName: task.agent.agentName }),
      cpus: cpusUsed(before.statistics.get(id), statistics),
      cpusWanted: statistics?.cpus_soft_limit ?? null,
      memoryBytes: statistics?.mem_working_set_bytes ?? statistics?.mem_rss_bytes ?? null,
      memoryWantedBytes: statistics?.mem_soft_limit_bytes ?? null,
      memoryLimitBytes: statistics?.mem_limit_bytes ?? null,
      processes: statistics?.processes ?? null,
      ...(statistics?.gpus_measured ? { gpus: gpuUsageOf(statistics) } : {}),
    };
  });
  return usage.sort((a, b) => (b.cpus ?? -1) - (a.cpus ?? -1));
}

function gpuUsageOf(statistics: ResourceStatistics): GpuUsage {
  const {
    gpus_used = 0,
    gpus_measured: count = 1,
    gpu_mem_used_bytes = 0,
    gpu_mem_total_bytes = 0,
  } = statistics;
  return {
    count,
    utilization: gpus_used / count,
    memoryBytes: gpu_mem_used_bytes,
    memoryTotalBytes: gpu_mem_total_bytes,
  };
}

function cpusUsed(
  before: ResourceStatistics | undefined,
  now: ResourceStatistics | undefined,
): number | null {
  if (before === undefined || now === undefined || now.timestamp <= before.timestamp) return null;
  const used = Math.max(0, cpuSeconds(now) - cpuSeconds(before));
  return Math.round((used / (now.timestamp - before.timestamp)) * 1_000) / 1_000;
}

function cpuSeconds({ cpus_user_time_secs = 0, cpus_system_time_secs = 0 }: ResourceStatistics): number {
  return cpus_user_time_secs + cpus_system_time_secs;
}

export function usageTable(usage: readonly TaskUsage[]): readonly Line[] {
  const hasGpus = usage.some(({ gpus }) => gpus !== undefined);
  return tableOf(usage, {
    ID: ({ id }) => id,
    NAME: (task) => displayName(task, task.framework),
    FRAMEWORK: ({ framework }) => framework,
    AGENT: ({ agentName, agent }) => agentName ?? agent,
    CPU: ({ cpus }) => (cpus === null ? "" : `${(cpus * 100).toFixed(1)}%`),
    CPUS: ({ cpusWanted }) => cpusWanted ?? "",
    "MEMORY (MIB)": ({ memoryBytes, memoryLimitBytes }) => formatMemory(memoryBytes, memoryLimitBytes),
    PROCESSES: ({ processes }) => processes ?? "",
    GPU: hasGpus && (({ gpus }) => (gpus ? `${Math.round(gpus.utilization * 100)}%` : "")),
    GPUS: hasGpus && (({ gpus }) => gpus?.count ?? ""),
    "GPU MEMORY (MIB)":
      hasGpus && (({ gpus }) => (gpus ? formatMemory(gpus.memoryBytes, gpus.memoryTotalBytes) : "")),
  });
}

function formatMemory(used: number | null, limit: number | null): string {
  return [used, limit].flatMap((bytes) => (bytes === null ? [] : mebibytes(bytes))).join(" / ");
}

/** Sums the measured tasks of each service. Empty if there are none. */
export function servicesTable(usage: readonly TaskUsage[]): readonly Line[] {
  const byService = Map.groupBy(
    usage.filter(({ cpus }) => cpus !== null),
    ({ id, framework }) => servicePathOf(id, framework),
  );
  const rows = [...byService].flatMap(([path, tasks]) => {
    if (path === undefined) return [];
    const sumOf = (field: "cpus" | "cpusWanted" | "memoryBytes" | "memoryWantedBytes") =>
      tasks.reduce((sum, task) => sum + (task[field] ?? 0), 0);
    const cpus = usedOfRequested(sumOf("cpus"), sumOf("cpusWanted"), (amount) => amount.toFixed(2));
    const memory = usedOfRequested(sumOf("memoryBytes"), sumOf("memoryWantedBytes"), mebibytes);
    return [[path, `${tasks.length}`, cpus, memory]];
  });
  return rows.length === 0
    ? []
    : ["", ...table(["SERVICE", "TASKS", "CPUS USED / REQUESTED", "MIB USED / REQUESTED"], rows)];
}

function usedOfRequested(used: number, requested: number, format: (amount: number) => string): string {
  if (requested === 0) return format(used);
  return `${format(used)} / ${format(requested)} (${Math.round((100 * used) / requested)}%)`;
}

function mebibytes(bytes: number): string {
  return (bytes / BYTES_PER_MIB).toFixed(1);
}
