// Checks that a restarted agent can recover the tasks that run on its machine. A wrong flag must not lose a task, so
// the agent reports the conflict and does not start.
import { realpath } from "node:fs/promises";
import { dirname } from "node:path";
import type { RunningWork } from "../agents/running-work.ts";
import {
  contains,
  format,
  makeResources,
  NO_RESOURCES,
  type Resources,
  without,
} from "../allocator/index.ts";
import { resourcesFromWire } from "../api/convert/resources.ts";
import type { Resource } from "../contract/types.ts";

export interface RestartSettings {
  /** The resources that the agent will advertise. */
  readonly resources: readonly Resource[];
  readonly port: number;
}

/** How many tasks an error message lists. */
const NAMED_MAX = 5;

/** Returns the reason why the agent cannot recover all running workloads, or null. */
export async function objectionTo(
  work: readonly RunningWork[],
  settings: RestartSettings,
): Promise<string | null> {
  const fault =
    reachFault(work) ?? (await folderFault(work)) ?? portFault(work, settings) ?? roomFault(work, settings);
  return fault === null ? null : `${fault}. Nothing was changed, and the tasks keep running`;
}

function reachFault(work: readonly RunningWork[]): string | null {
  const away = work.filter(({ isWithinReach }) => !isWithinReach);
  if (away.length === 0) return null;
  return (
    `${named(away)} runs in a container that this agent cannot reach: start the agent with the previous --runtime, ` +
    "--containerd-address and --containerd-namespace, or kill the task first"
  );
}

/**
 * Tasks write their output and exit status to their original sandbox. If the directory was copied, they belong to
 * another agent.
 */
async function folderFault(work: readonly RunningWork[]): Promise<string | null> {
  for (const { name, sandbox } of work) {
    const { launched, now } = sandbox;
    if (launched === now || (await isSame(launched, now))) continue;
    return (
      `the work directory is a copy, or was moved while ${name} was running in ${launched}: start the ` +
      "agent with the previous --work-dir, or start a new agent with an empty directory"
    );
  }
  return null;
}

async function isSame(one: string, other: string): Promise<boolean> {
  const [a, b] = await Promise.all([one, other].map((path) => realpath(dirname(path)).catch(() => null)));
  return a !== null && a === b;
}

/** Executors reconnect to the port that the agent had when they were launched. */
function portFault(work: readonly RunningWork[], { port }: RestartSettings): string | null {
  const lost = work.filter(({ agentEndpoint }) => agentEndpoint?.endsWith(`:${port}`) === false);
  const before = lost[0]?.agentEndpoint?.split(":").at(-1);
  if (before === undefined) return null;
  return `${named(lost)} expects the agent on port ${before}: start the agent with --port ${before}, or kill the task first`;
}

function roomFault(work: readonly RunningWork[], settings: RestartSettings): string | null {
  let left = ownResources(settings.resources);
  const misfits: string[] = [];
  for (const { name, resources } of work) {
    const needs = ownResources(resources);
    if (isWithin(left, needs)) left = without(left, needs);
    else
      misfits.push(`${name} needs ${format(needs)} but has ${format(sameNames(left, needs)) || "nothing"}`);
  }
  if (misfits.length === 0) return null;
  return (
    `the agent would have fewer resources than its tasks use: ${shortened(misfits).join("; ")}. Start it with at least ` +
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
function ownResources(list: readonly Resource[]): Resources {
  const own = list.filter(({ shared, revocable }) => shared === undefined && revocable === undefined);
  const read = resourcesFromWire(own.map(withoutOperations));
  return read.ok ? read.value : NO_RESOURCES;
}

function withoutOperations(resource: Resource): Resource {
  const { allocation_info: _to, disk, role, reservation, reservations = [], ...rest } = resource;
  const fixed = reservations.filter(({ type }) => type === "STATIC");
  const isFixedRole = role !== undefined && reservation === undefined;
  return {
    ...rest,
    ...(isFixedRole ? { role } : {}),
    ...(fixed.length === 0 ? {} : { reservations: fixed }),
    ...(disk?.source === undefined ? {} : { disk: { source: disk.source } }),
  };
}

function named(work: readonly RunningWork[]): string {
  return shortened(work.map(({ name }) => name)).join(", ");
}

function shortened(texts: readonly string[]): readonly string[] {
  const more = texts.length - NAMED_MAX;
  return more <= 0 ? texts : [...texts.slice(0, NAMED_MAX), `${more} more`];
}
