// The part of the admission check that the masters' state decides: whether tasks may run on an agent, and fit there.
// The agent itself checks the rest (src/api/admission).
import {
  availableOn,
  formatMillis,
  isInRoleSubtree,
  parseMeta,
  type Resources,
  scalarOf,
  sum,
} from "../../allocator/index.ts";
import { traitsOf } from "../../placement/resources/metadata.ts";
import { agentTotal } from "../agent-resources.ts";
import { launchProblemOf } from "../health/launches.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { unreservedDisk } from "../named-volumes/disk.ts";
import { findNamedVolume, isBeingRestored, liveUsers } from "../named-volumes/model.ts";
import { isWhitelisted } from "../scheduling/demand/fit.ts";
import { TaskPlacement } from "./placement.ts";
import { countPorts, fixedPortsOf, hasPort } from "./ports.ts";
import { isSameTask, type PlannedTask, tasksOfUsers } from "./tasks.ts";

export interface Launch {
  readonly tasks: readonly PlannedTask[];
  /** The tasks that stop first, which frees their resources. */
  readonly replaced?: readonly Task[];
  /** The size of the volumes that the agent has yet to reserve for the tasks. */
  readonly volumesMb?: number;
}

/** Evaluates one launch on any number of agents. Each check returns the reason for a refusal, or null. */
export class Fit {
  readonly placement: TaskPlacement;
  readonly #state: ClusterState;
  readonly #launch: Launch;

  constructor(state: ClusterState, launch: Launch) {
    this.placement = new TaskPlacement(state, launch.tasks);
    this.#state = state;
    this.#launch = launch;
  }

  check(agent: Agent): string | null {
    return checkActive(this.#state, agent) ?? this.placement.check(agent) ?? this.checkRoom(agent);
  }

  checkRoom(agent: Agent): string | null {
    const { tasks, replaced = [], volumesMb = 0 } = this.#launch;
    if (tasks.length === 0) return null;
    const state = this.#state;
    const released = replaced.filter(({ agentId, holdsResources }) => holdsResources && agentId === agent.id);
    const free = sum([freeOn(state, agent), resourcesOf(state, released, null)]).filter((resource) =>
      tasks.every(({ role }) => isUsable(resource, role)),
    );
    const expected = expectedOn(state, agent).filter(
      (other) => ![...tasks, ...replaced].some((task) => isSameTask(task, other)),
    );
    const needed = sum([resourcesOf(state, tasks, agent), volumesMb > 0 ? unreservedDisk(volumesMb) : []]);
    const promised = resourcesOf(state, expected, agent);
    const lack =
      findLackingScalar(needed, free, promised) ??
      findLackingPort(agent, { tasks, expected, free, count: countPorts(needed) });
    return lack === null ? null : `Agent ${agent.spec.hostname} has no room for the tasks: ${lack}`;
  }
}

export function checkActive(state: ClusterState, agent: Agent): string | null {
  const { hostname } = agent.spec;
  if (agent.connection.kind !== "connected") return `Agent ${hostname} is not connected`;
  const problem = launchProblemOf(state, agent.id);
  if (problem !== null) return `Agent ${hostname} ${problem}`;
  return agent.deactivation !== undefined || !isWhitelisted(state, agent.id)
    ? `Agent ${hostname} is deactivated, drained or not on the whitelist`
    : null;
}

/** Includes what is offered, because offers can be rescinded. */
function freeOn(state: ClusterState, agent: Agent): Resources {
  const offers = [...agent.offers.keys()].flatMap((id) => state.offers.get(id) ?? []);
  const offered = offers.filter(({ optimistic }) => optimistic !== true).map(({ resources }) => resources);
  return sum([availableOn(state.allocator, agent.id), ...offered]);
}

function isUsable({ meta }: Resources[number], role: PlannedTask["role"]): boolean {
  const { reservedTo, revocable } = traitsOf(meta);
  return !revocable && !isPersistent(meta) && (reservedTo === null || isInRoleSubtree(role, reservedTo));
}

function isPersistent(meta: string): boolean {
  return parseMeta(meta).disk?.persistence !== undefined;
}

/**
 * Includes the executor of a pod, which starts and ends with its tasks.
 * @param target includes other executors too, if their framework has none on this agent
 */
export function resourcesOf(
  state: ClusterState,
  tasks: readonly PlannedTask[],
  target: Agent | null,
): Resources {
  const executors = tasks.flatMap(({ frameworkId, agentId, executorId, group }) => {
    const all = state.frameworks.get(frameworkId)?.executors;
    const counts = group !== undefined || (target !== null && all?.has(target.id) !== true);
    return (counts && agentId && executorId && all?.get(agentId)?.get(executorId)) || [];
  });
  const resources = sum([...tasks, ...new Set(executors)].map((each) => each.resources));
  return resources.filter(({ meta }) => !isPersistent(meta) && !traitsOf(meta).revocable);
}

/** The tasks whose volumes are on their way to the agent, by a move or a restore. */
function expectedOn(state: ClusterState, agent: Agent): readonly PlannedTask[] {
  const moved = (agent.volumes ?? []).flatMap(({ move }) => {
    const volume = move?.side === "target" ? findNamedVolume(state, move) : undefined;
    if (volume === undefined) return [];
    return move?.phase === "copying" ? liveUsers(state, volume) : volume.users;
  });
  // The copy that a restore fills has no label.
  const mayRestore = agent.volumes?.some(({ named, move }) => named === undefined && move === undefined);
  const restored = (mayRestore ? [...state.namedVolumes.values()] : [])
    .filter((volume) => isBeingRestored(volume) && volume.restore?.place.agentId === agent.id)
    .flatMap(({ users }) => users);
  return tasksOfUsers(state, [...moved, ...restored]);
}

function findLackingScalar(needed: Resources, free: Resources, promised: Resources): string | null {
  for (const name of new Set(needed.map((each) => each.name))) {
    const [millis, left] = [scalarOf(needed, name), scalarOf(free, name) - scalarOf(promised, name)];
    if (millis > Math.max(0, left))
      return `they need ${formatAmount(name, millis)}, and it has ${formatAmount(name, Math.max(0, left))} free`;
  }
  return null;
}

export function formatAmount(name: string, millis: number): string {
  const unit = name === "mem" ? "MB of memory" : name === "disk" ? "MB of disk" : name;
  return `${formatMillis(millis)} ${unit}`;
}

interface PortNeeds {
  readonly tasks: readonly PlannedTask[];
  readonly expected: readonly PlannedTask[];
  readonly free: Resources;
  /** Fixed and dynamic ports together. */
  readonly count: number;
}

function findLackingPort(agent: Agent, { tasks, expected, free, count }: PortNeeds): string | null {
  const promised = fixedPortsOf(expected, agent);
  const port = fixedPortsOf(tasks, agent).find((each) => !hasPort(free, each) || promised.includes(each));
  if (port !== undefined)
    return hasPort(agentTotal(agent), port)
      ? `host port ${port} belongs to another task or role`
      : `it does not offer host port ${port}`;
  return countPorts(free) < count
    ? `they need ${count} host ports, and it has ${countPorts(free)} free`
    : null;
}
