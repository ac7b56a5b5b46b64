// Keeps the runtime informed of the containers' memory requests and of the memory that the agent offers.

import { taskCgroupOf } from "../../contract/executor-labels.ts";
import type { Resource } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { taskLimits } from "../container-spec/resource-limits.ts";
import { MEMORY_GUARD_INTERVAL_MS } from "../limits.ts";
import { type ContainerLimits, type MemoryGuard, type RankedLimits, requestBytesOf } from "../runtime.ts";
import { type AgentState, tasksWithin } from "../views/agent-state.ts";
import { isTopLevel, requestsOf } from "./namespace-groups.ts";

/** @returns a function that stops it */
export function watchMemory(
  state: AgentState,
  guard: MemoryGuard,
  offered: readonly Resource[],
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): () => void {
  const offeredBytes = taskLimits({ resources: offered }).memoryBytes;
  let isStopped = false;
  let hasFailed = false;
  const round = async () => {
    try {
      await guard.rank(limitsByContainer(state));
      await guard.enforceReserve(offeredBytes);
      hasFailed = false;
    } catch (error) {
      if (!hasFailed && !isStopped)
        logger.warn("failed to update the OOM scores or the memory reserve", { error });
      hasFailed = true;
    }
    if (!isStopped) timer = clock.after(MEMORY_GUARD_INTERVAL_MS, () => void round());
  };
  let timer = clock.after(0, () => void round());
  return () => {
    isStopped = true;
    timer.cancel();
  };
}

function limitsByContainer(state: AgentState): ReadonlyMap<ContainerId, RankedLimits> {
  const found = new Map<ContainerId, RankedLimits>();
  for (const each of state.containers.values()) {
    if (!isTopLevel(each) || each.phase !== "running") continue;
    const limits = each.limits ?? each.spec.limits;
    found.set(each.containerId, {
      ...limits,
      softMemoryBytes: requestBytesOf(requestsOf(each)),
      ...(limits.delegates && { tasks: limitsByCgroup(state, each.containerId) }),
    });
  }
  return found;
}

function limitsByCgroup(state: AgentState, id: ContainerId): ReadonlyMap<string, ContainerLimits> {
  return new Map(tasksWithin(state, id).map(({ info }) => [taskCgroupOf(info), taskLimits(info)]));
}
