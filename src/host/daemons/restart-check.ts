// Checks that a restarted agent can recover the tasks that run on its machine. A wrong flag must not lose a task, so
// the agent reports the conflict and does not start.
import { realpath } from "node:fs/promises";
import { dirname } from "node:path";
import type { RunningWorkload } from "../../agents/running-workloads.ts";
import {
  contains,
  formatResources,
  makeResources,
  NO_RESOURCES,
  type Resources,
  without,
} from "../../allocator/index.ts";
import { resourcesFromWire } from "../../api/convert/resources.ts";
import type { Resource } from "../../contract/types.ts";

export interface RestartSettings {
  /** The resources that the agent will advertise. */
  readonly resources: readonly Resource[];
  readonly port: number;
}

/** How many tasks an error message lists. */
const LISTED_TASKS_MAX = 5;

/** Returns the reason why the agent cannot recover all running workloads, or null. */
export async function findRestartConflict(
  workloads: readonly RunningWorkload[],
  settings: RestartSettings,
): Promise<string | null> {
  const conflict =
    runtimeConflict(workloads) ??
    (await workDirConflict(workloads)) ??
    portConflict(workloads, settings) ??
    resourceConflict(workloads, settings);
  return conflict === null ? null : `${conflict}. Nothing was changed, and the tasks keep running`;
}

function runtimeConflict(workloads: readonly RunningWorkload[]): string | null {
  const unreachable = workloads.filter(({ isManagedByRuntime }) => !isManagedByRuntime);
  if (unreachable.length === 0) return null;
  return (
    `${listNames(unreachable)} runs in a container that this agent cannot reach: start the agent with the previous --runtime, ` +
    "--containerd-address and --containerd-namespace, or kill the task first"
  );
}

/**
 * Tasks write their output and exit status to their original sandbox. If the directory was copied, they belong to
 * another agent.
 */
async function workDirConflict(workloads: readonly RunningWorkload[]): Promise<string | null> {
  for (const { name, sandbox } of workloads) {
    const { launched, now } = sandbox;
    if (launched === now || (await isSame(launched, now))) continue;
    return (
      `the work directory is a copy, or was moved while ${name} was running in ${launched}: start the ` +
      "agent with the previous --work-dir, or start a new agent with an empty directory"
    );
  }
  return null;
}

async function isSame(path1: string, path2: string): Promise<boolean> {
  const [a, b] = await Promise.all([path1, path2].map((path) => realpath(dirname(path)).catch(() => null)));
  return a !== null && a === b;
}

/** Executors reconnect to the port that the agent had when they were launched. */
function portConflict(workloads: readonly RunningWorkload[], { port }: RestartSettings): string | null {
  const affected = workloads.filter(({ agentEndpoint }) => agentEndpoint?.endsWith(`:${port}`) === false);
  const previousPort = affected[0]?.agentEndpoint?.split(":").at(-1);
  if (previousPort === undefined) return null;
  return `${listNames(affected)} expects the agent on port ${previousPort}: start the agent with --port ${previousPort}, or kill the task first`;
}

function resourceConflict(workloads: readonly RunningWorkload[], settings: RestartSettings): string | null {
  let remaining = baseResources(settings.resources);
  const shortfalls: string[] = [];
  for (const { name, resources } of workloads) {
    const needs = baseResources(resources);
    if (isWithin(remaining, needs)) remaining = without(remaining, needs);
    else
      shortfalls.push(
        `${name} needs ${formatResources(needs)} but has ${formatResources(sameNames(remaining, needs)) || "nothing"}`,
      );
  }
  if (shortfalls.length === 0) return null;
  return (
    `the agent would have fewer resources than its tasks use: ${truncateList(shortfalls).join("; ")}. Start it with at least ` +
    "the previous --resources, or kill the task first"
  );
}

/** Resources of the same name must have the same type to be comparable. */
function isWithin(all: Resources, some: Resources): boolean {
  return makeResources([...all, ...some]).ok && contains(all, some);
}

function sameNames(all: Resources, some: Resources): Resources {
  return all.filter(({ name }) => some.some((each) => each.name === name));
}

/**
 * Strips dynamic reservations and volumes, which the master tracks. Omits shared volumes, which several tasks can use
 * at once, and revocable resources, which are not part of the agent's total.
 */
function baseResources(list: readonly Resource[]): Resources {
  const own = list.filter(({ shared, revocable }) => shared === undefined && revocable === undefined);
  const read = resourcesFromWire(own.map(withoutOperations));
  return read.ok ? read.value : NO_RESOURCES;
}

function withoutOperations(resource: Resource): Resource {
  const { allocation_info: _to, disk, role, reservation, reservations = [], ...rest } = resource;
  const staticReservations = reservations.filter(({ type }) => type === "STATIC");
  const hasStaticRole = role !== undefined && reservation === undefined;
  return {
    ...rest,
    ...(hasStaticRole ? { role } : {}),
    ...(staticReservations.length === 0 ? {} : { reservations: staticReservations }),
    ...(disk?.source === undefined ? {} : { disk: { source: disk.source } }),
  };
}

function listNames(workloads: readonly RunningWorkload[]): string {
  return truncateList(workloads.map(({ name }) => name)).join(", ");
}

function truncateList(texts: readonly string[]): readonly string[] {
  const more = texts.length - LISTED_TASKS_MAX;
  return more <= 0 ? texts : [...texts.slice(0, LISTED_TASKS_MAX), `${more} more`];
}
