// Compact log encoding for consecutive launches. A batch stores the framework, agent and role once, equal resources
// once, and the id and encoded TaskInfo of each task. Decoding expands it into ordinary TaskLaunched events.

import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import type { AgentId, FrameworkId, RoleName, TaskId } from "../../kernel/ids.ts";
import { equal, type Resources } from "../../placement/resources/resources.ts";
import type { Event, TaskLaunched } from "../events.ts";

/** A batch of TaskLaunched events. */
interface LaunchBatch {
  readonly kind: "Launches";
  readonly frameworkId: FrameworkId;
  readonly agentId: AgentId;
  readonly role: RoleName;
  /** Deduplicated. */
  readonly resources: readonly Resources[];
  /** Three values per task: its id, its encoded TaskInfo and an index into `resources`. */
  readonly tasks: readonly (string | number)[];
}

const VALUES_PER_TASK = 3;
/** The field names and headers of a batch with one task. */
const BATCH_BYTES_MAX = 256;
/** Deduplication compares only this many of the most recent resource lists. */
const RESOURCES_COMPARED_MAX = 4;

/** Replaces each run of compatible launches with one batch, keeping the order. */
export function batchLaunches(events: readonly Event[]): readonly (Event | LaunchBatch)[] {
  if (!events.some(isCompact)) return events;
  const items: (Event | LaunchBatch)[] = [];
  for (let at = 0; at < events.length;) {
    const event = events[at] as Event;
    let end = at + 1;
    if (isCompact(event)) while (fitsBatch(event, events[end])) end++;
    items.push(isCompact(event) ? createBatch(event, events.slice(at, end) as CompactLaunch[]) : event);
    at = end;
  }
  return items;
}

export function isLaunchBatch(item: unknown): item is { readonly kind: "Launches" } {
  return typeof item === "object" && item !== null && "kind" in item && item.kind === "Launches";
}

/** Expands a batch into events. Returns null if it is corrupt. */
export function expandLaunchBatch(item: object): readonly TaskLaunched[] | null {
  const { frameworkId, agentId, role, resources, tasks } = item as LaunchBatch;
  if (!Array.isArray(resources) || !Array.isArray(tasks) || tasks.length % VALUES_PER_TASK !== 0) return null;
  const events: TaskLaunched[] = [];
  for (let at = 0; at < tasks.length; at += VALUES_PER_TASK) {
    const [taskId, wire, resourcesIndex] = [
      tasks[at] as TaskId,
      tasks[at + 1] as EncodedMessage,
      tasks[at + 2] as number,
    ];
    const used = resources[resourcesIndex] as Resources | undefined;
    if (typeof taskId !== "string" || typeof wire !== "string" || !Array.isArray(used)) return null;
    events.push({
      kind: "TaskLaunched",
      frameworkId,
      taskId,
      agentId,
      role,
      resources: used,
      wire,
      executor: null,
    });
  }
  return events;
}

type CompactLaunch = TaskLaunched & { readonly wire: EncodedMessage; readonly executor: null };

/** An upper bound on what the launch adds to an entry, without its resources. */
export function maxLaunchBytes({ frameworkId, agentId, role, taskId, wire }: CompactLaunch): number {
  const characters = frameworkId.length + agentId.length + role.length + taskId.length + wire.length;
  return BATCH_BYTES_MAX + 3 * characters;
}

export function isCompact(event: Event): event is CompactLaunch {
  if (event.kind !== "TaskLaunched") return false;
  return (
    event.executor === null &&
    typeof event.wire === "string" &&
    event.priority === undefined &&
    event.terms === undefined
  );
}

function fitsBatch(first: TaskLaunched, next: Event | undefined): boolean {
  return (
    next !== undefined &&
    isCompact(next) &&
    next.agentId === first.agentId &&
    next.frameworkId === first.frameworkId &&
    next.role === first.role
  );
}

function createBatch(
  { frameworkId, agentId, role }: CompactLaunch,
  launches: readonly CompactLaunch[],
): LaunchBatch {
  const resources: Resources[] = [];
  const tasks: (string | number)[] = [];
  for (const { taskId, wire, resources: used } of launches)
    tasks.push(taskId, wire, indexOrAppend(resources, used));
  return { kind: "Launches", frameworkId, agentId, role, resources, tasks };
}

/** Returns the index of the resources in the list, appending them unless a recent item is equal. */
function indexOrAppend(list: Resources[], used: Resources): number {
  const oldest = Math.max(0, list.length - RESOURCES_COMPARED_MAX);
  for (let at = list.length - 1; at >= oldest; at--) {
    if (equal(list[at] as Resources, used)) return at;
  }
  return list.push(used) - 1;
}
