// Consecutive launches that differ only in their task can be allocated together. Updating the allocator once for each
// of them would be a third of the work of applying them.
import { allocateTo, multiply, type Resources } from "../../allocator/index.ts";
import type { Event, TaskLaunched } from "../events.ts";
import type { ClusterState } from "../model.ts";
import { hasDemand } from "../scheduling/log/evolve.ts";

/** Fewer launches take no fewer steps when they are allocated together. */
const EQUAL_LAUNCHES_MIN = 3;

/** Returns the launches from this index on that can be allocated together, or null. */
export function equalLaunchesAt(
  state: ClusterState,
  events: readonly Event[],
  at: number,
): readonly TaskLaunched[] | null {
  const first = events[at];
  if (!isSimpleLaunch(first) || hasDemand(state, first.frameworkId) || !arePlainScalars(first.resources))
    return null;
  let end = at + 1;
  while (isEqualLaunch(first, events[end])) end++;
  return end - at < EQUAL_LAUNCHES_MIN ? null : (events.slice(at, end) as TaskLaunched[]);
}

/**
 * Leaves the allocator as `count` such launches would. The last one is separate, because an agent's offer filters are
 * not evaluated again once nothing is free on it.
 */
export function allocateEqualLaunches(
  { allocator }: ClusterState,
  { frameworkId, role, agentId, resources }: TaskLaunched,
  count: number,
): void {
  allocateTo(allocator, frameworkId, role, agentId, multiply(resources, count - 1), count - 1);
  allocateTo(allocator, frameworkId, role, agentId, resources);
}

function isSimpleLaunch(event: Event | undefined): event is TaskLaunched {
  return event?.kind === "TaskLaunched" && event.executor === null && event.askedBy === undefined;
}

/** Compares resources by identity: the API's parser and the log's decoder both share equal ones. */
function isEqualLaunch(first: TaskLaunched, event: Event | undefined): boolean {
  return (
    isSimpleLaunch(event) &&
    event.resources === first.resources &&
    event.agentId === first.agentId &&
    event.frameworkId === first.frameworkId &&
    event.role === first.role
  );
}

function arePlainScalars(resources: Resources): boolean {
  return resources.every(({ meta, value }) => meta === "" && value.kind === "scalar");
}
