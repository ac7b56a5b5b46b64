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
import { MEASURED_AT_ONCE_MAX } from "../limits.ts";
import { type ContainerRecord, isTerminal } from "../records.ts";
import { containerStatus } from "../statuses.ts";
import { scalarOf } from "./amounts.ts";
import { executorInfoOf } from "./executor-info.ts";
import { type AgentFacts, isStandalone, tasksWithin } from "./facts.ts";
import { tasksOf } from "./lists.ts";

const BYTES_PER_MB = 1024 * 1024;

export type Usage = (id: ContainerId) => Promise<ResourceStatistics | null>;

export interface ShownContainer extends AgentResponseGetContainersContainer {
  readonly source: string;
}

export async function getContainers(
  facts: AgentFacts,
  asked: AgentCallGetContainers,
  usage: Usage,
): Promise<AgentResponseGetContainers> {
  const containers = await shownContainers(facts, asked, usage);
  return { containers: containers.map(({ source: _source, ...shown }) => shown) };
}

/** Lists the running executors, and nested and standalone containers if requested. */
export async function shownContainers(
  facts: AgentFacts,
  { show_nested, show_standalone }: AgentCallGetContainers,
  usage: Usage,
): Promise<readonly ShownContainer[]> {
  const isAsked = (container: ContainerRecord): boolean => {
    if (container.parent !== undefined) return show_nested === true;
    return !isStandalone(container) || show_standalone === true;
  };
  const running = [...facts.containers.values()].filter((each) => each.phase === "running" && isAsked(each));
  const shown: ShownContainer[] = [];
  for (let i = 0; i < running.length; i += MEASURED_AT_ONCE_MAX) {
    const some = running.slice(i, i + MEASURED_AT_ONCE_MAX);
    pushAll(shown, await Promise.all(some.map((container) => shownContainer(facts, container, usage))));
  }
  return shown;
}

async function shownContainer(
  facts: AgentFacts,
  container: ContainerRecord,
  usage: Usage,
): Promise<ShownContainer> {
  const { containerId, name } = container;
  const measured = await usageWithin(facts, container, usage);
  return {
    ...executorFields(facts, container),
    container_id: { value: name ?? containerId },
    container_status: containerStatus(facts, container, undefined),
    ...(measured === null
      ? {}
      : { resource_statistics: { ...measured, ...limitsOf(container, heldBy(facts, container)) } }),
  };
}

/** A pod has no process, so its usage is the sum over its containers. */
async function usageWithin(
  facts: AgentFacts,
  { containerId, pid }: ContainerRecord,
  usage: Usage,
): Promise<ResourceStatistics | null> {
  if (pid > 0) return usage(containerId).catch(() => null);
  const inner = [...(facts.childrenOf.get(containerId) ?? [])].flatMap(
    (id) => facts.containers.get(id) ?? [],
  );
  const measured = await Promise.all(inner.map((each) => usageWithin(facts, each, usage)));
  return measured.filter((each) => each !== null).reduce<ResourceStatistics | null>(sumOf, null);
}

/** Adds all numeric fields except the timestamp. */
function sumOf(sum: ResourceStatistics | null, other: ResourceStatistics): ResourceStatistics {
  const before = new Map<string, unknown>(Object.entries(sum ?? {}));
  const fields = Object.entries(other).map(([name, value]) => {
    const own = before.get(name);
    return [name, typeof value === "number" && typeof own === "number" ? own + value : value];
  });
  return { ...sum, ...Object.fromEntries(fields), timestamp: other.timestamp };
}

/** Only top-level framework containers have these fields. A nested container is identified by its parent. */
function executorFields(
  facts: AgentFacts,
  container: ContainerRecord,
): Pick<ShownContainer, "framework_id" | "executor_id" | "executor_name" | "source"> {
  if (container.parent !== undefined || isStandalone(container)) return { source: "" };
  const info = executorInfoOf(container, tasksOf(facts, container.containerId));
  return {
    framework_id: { value: container.frameworkId },
    executor_id: { value: container.executorId },
    executor_name: info.name ?? "",
    source: info.source ?? "",
  };
}

function heldBy(facts: AgentFacts, { containerId, executor }: ContainerRecord): readonly Resource[] {
  const live = tasksWithin(facts, containerId).filter(({ state }) => !isTerminal(state));
  return [...(executor?.resources ?? []), ...live.flatMap(({ info }) => info.resources ?? [])];
}

/** A soft limit is the guaranteed amount. The container may use more if it is available. */
function limitsOf({ spec, limits }: ContainerRecord, held: readonly Resource[]): Partial<ResourceStatistics> {
  const { cpuHard, cpuMillis, memoryBytes } = limits ?? spec.limits;
  return {
    cpus_soft_limit: scalarOf(held, "cpus"),
    ...(cpuHard ? { cpus_limit: cpuMillis / 1_000 } : {}),
    ...(memoryBytes === 0 ? {} : { mem_limit_bytes: memoryBytes }),
    mem_soft_limit_bytes: Math.round(scalarOf(held, "mem") * BYTES_PER_MB),
  };
}
