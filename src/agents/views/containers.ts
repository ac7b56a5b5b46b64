// Lists the agent's containers with their resource usage, which is measured on demand.
import type {
  AgentCallGetContainers,
  AgentResponseGetContainers,
  AgentResponseGetContainersContainer,
  Resource,
  ResourceStatistics,
} from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { type ContainerRecord, isTerminal } from "../checkpoints/records.ts";
import { MEASUREMENTS_IN_FLIGHT_MAX } from "../limits.ts";
import { containerStatus } from "../supervisor/statuses.ts";
import { type AgentState, isStandalone, tasksWithin } from "./agent-state.ts";
import { executorInfoOf } from "./executor-info.ts";
import { sumScalar } from "./resources.ts";
import { tasksOf } from "./v1-state.ts";

const BYTES_PER_MB = 1024 * 1024;

export type Usage = (id: ContainerId) => Promise<ResourceStatistics | null>;

export interface ContainerView extends AgentResponseGetContainersContainer {
  readonly source: string;
}

export async function getContainers(
  agentState: AgentState,
  request: AgentCallGetContainers,
  usage: Usage,
): Promise<AgentResponseGetContainers> {
  const containers = await containerViews(agentState, request, usage);
  return { containers: containers.map(({ source: _source, ...view }) => view) };
}

/** Lists the running executors, and nested and standalone containers if requested. */
export async function containerViews(
  agentState: AgentState,
  { show_nested, show_standalone }: AgentCallGetContainers,
  usage: Usage,
): Promise<readonly ContainerView[]> {
  const isRequested = (container: ContainerRecord): boolean => {
    if (container.parent !== undefined) return show_nested === true;
    return !isStandalone(container) || show_standalone === true;
  };
  const running = [...agentState.containers.values()].filter(
    (candidate) => candidate.phase === "running" && isRequested(candidate),
  );
  const views: ContainerView[] = [];
  for (let i = 0; i < running.length; i += MEASUREMENTS_IN_FLIGHT_MAX) {
    const batch = running.slice(i, i + MEASUREMENTS_IN_FLIGHT_MAX);
    pushAll(views, await Promise.all(batch.map((container) => containerView(agentState, container, usage))));
  }
  return views;
}

async function containerView(
  agentState: AgentState,
  container: ContainerRecord,
  usage: Usage,
): Promise<ContainerView> {
  const { containerId, name } = container;
  const measured = await usageWithin(agentState, container, usage);
  return {
    ...executorFields(agentState, container),
    container_id: { value: name ?? containerId },
    container_status: containerStatus(agentState, container, undefined),
    ...(measured === null
      ? {}
      : {
          resource_statistics: {
            ...measured,
            ...limitsOf(container, allocatedResources(agentState, container)),
          },
        }),
  };
}

/** A pod has no process, so its usage is the sum over its containers. */
async function usageWithin(
  agentState: AgentState,
  { containerId, pid }: ContainerRecord,
  usage: Usage,
): Promise<ResourceStatistics | null> {
  if (pid > 0) return usage(containerId).catch(() => null);
  const inner = [...(agentState.childrenOf.get(containerId) ?? [])].flatMap(
    (id) => agentState.containers.get(id) ?? [],
  );
  const measured = await Promise.all(inner.map((candidate) => usageWithin(agentState, candidate, usage)));
  return measured
    .filter((candidate) => candidate !== null)
    .reduce<ResourceStatistics | null>(addStatistics, null);
}

/** Adds all numeric fields except the timestamp. */
function addStatistics(sum: ResourceStatistics | null, other: ResourceStatistics): ResourceStatistics {
  const before = new Map<string, unknown>(Object.entries(sum ?? {}));
  const fields = Object.entries(other).map(([name, value]) => {
    const own = before.get(name);
    return [name, typeof value === "number" && typeof own === "number" ? own + value : value];
  });
  return { ...sum, ...Object.fromEntries(fields), timestamp: other.timestamp };
}

/** Only top-level framework containers have these fields. A nested container is identified by its parent. */
function executorFields(
  agentState: AgentState,
  container: ContainerRecord,
): Pick<ContainerView, "framework_id" | "executor_id" | "executor_name" | "source"> {
  if (container.parent !== undefined || isStandalone(container)) return { source: "" };
  const info = executorInfoOf(container, tasksOf(agentState, container.containerId));
  return {
    framework_id: { value: container.frameworkId },
    executor_id: { value: container.executorId },
    executor_name: info.name ?? "",
    source: info.source ?? "",
  };
}

function allocatedResources(
  agentState: AgentState,
  { containerId, executor }: ContainerRecord,
): readonly Resource[] {
  const live = tasksWithin(agentState, containerId).filter(({ state }) => !isTerminal(state));
  return [...(executor?.resources ?? []), ...live.flatMap(({ info }) => info.resources ?? [])];
}

/** A soft limit is the guaranteed amount. The container may use more if it is available. */
function limitsOf(
  { spec, limits }: ContainerRecord,
  allocated: readonly Resource[],
): Partial<ResourceStatistics> {
  const { cpuHard, cpuMillis, memoryBytes } = limits ?? spec.limits;
  return {
    cpus_soft_limit: sumScalar(allocated, "cpus"),
    ...(cpuHard ? { cpus_limit: cpuMillis / 1_000 } : {}),
    ...(memoryBytes === 0 ? {} : { mem_limit_bytes: memoryBytes }),
    mem_soft_limit_bytes: Math.round(sumScalar(allocated, "mem") * BYTES_PER_MB),
  };
}
