// Decides the changes of a pool's settings, and which agents a pool admits.

import { scalarOf } from "../../allocator/index.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { POOL_ATTRIBUTE, POOL_MACHINE_ATTRIBUTE, poolNameProblem } from "../../kernel/agents/pools.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { listNames } from "../../kernel/text/list-names.ts";
import { rescissionEvents } from "../decide/agents/removal.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import type { Agent, AgentSpec, ClusterState } from "../model.ts";
import {
  POOL_MACHINE_CHARACTERS_MAX,
  POOL_MACHINES_MAX,
  POOL_ORDER_MAX,
  POOL_TIMEOUT_MS_MAX,
  POOLS_MAX,
} from "./limits.ts";
import { agentsOfPool, agentsWithOtherRules, poolOf, unknownPoolText } from "./queries.ts";
import { checkOrderedMachine } from "./sizing/machines.ts";
import type { MachineShape, Pool, PoolCommand, PoolSettings } from "./types.ts";

export function decidePool(state: ClusterState, command: PoolCommand): Decision {
  if (command.kind === "remove-pool") return decideRemove(state, command.name);
  const { settings, expects } = command;
  const error = validate(settings);
  if (error !== null) return rejected("operation-invalid", error);
  const pool = state.pools?.get(settings.name);
  // A client may repeat its request.
  if (isDeepEqual(pool?.settings, settings)) return dropped();
  if (pool === undefined && expects === "existing")
    return rejected("pool-unknown", unknownPoolText(settings.name));
  if (pool !== undefined && expects === "new")
    return conflict(`Pool "${settings.name}" exists with other settings; change them with tepui pool update`);
  const obstacle = findObstacle(state, pool, settings);
  if (obstacle !== null) return conflict(obstacle);
  const rescinded = agentsWithOtherRules(state, settings).flatMap((agent) =>
    rescissionEvents(state, agent, "agent-changed"),
  );
  return accepted([...rescinded, { kind: "PoolConfigured", settings }]);
}

function validate({ name, min, max, order, machine, bootMs = 1, idleMs = 0 }: PoolSettings): string | null {
  if (!(bootMs > 0 && idleMs >= 0 && Math.max(bootMs, idleMs) <= POOL_TIMEOUT_MS_MAX))
    return "The boot timeout must be positive, the idle time must not be negative, and both must be at most a day";
  if (!(max >= 0 && max <= POOL_MACHINES_MAX))
    return `The maximum must be from 0 to ${POOL_MACHINES_MAX} (POOL_MACHINES_MAX)`;
  if (!(min >= 0 && min <= max)) return `The minimum ${min} must be from 0 to the maximum, ${max}`;
  if (!(order >= 0 && order <= POOL_ORDER_MAX)) return `The order must be from 0 to ${POOL_ORDER_MAX}`;
  if (machine === undefined && min > 0)
    return "A minimum needs a machine, because only then does the leader size the pool";
  return poolNameProblem(name) ?? (machine === undefined ? null : validateMachine(machine));
}

function validateMachine(machine: MachineShape): string | null {
  if (["cpus", "mem"].some((name) => scalarOf(machine.resources, name) === 0))
    return 'A machine needs cpus and mem, such as "cpus:8;mem:32G"';
  if (JSON.stringify(machine).length > POOL_MACHINE_CHARACTERS_MAX)
    return `A machine's resources and attributes may take ${POOL_MACHINE_CHARACTERS_MAX} characters (POOL_MACHINE_CHARACTERS_MAX)`;
  const own = Object.keys(machine.attributes).find((name) => name.startsWith(POOL_ATTRIBUTE));
  return own === undefined ? null : `Tepui sets the attribute ${own} itself`;
}

function findObstacle(state: ClusterState, pool: Pool | undefined, settings: PoolSettings): string | null {
  if (pool === undefined && (state.pools?.size ?? 0) >= POOLS_MAX)
    return `The cluster has ${POOLS_MAX} pools, which is the limit (POOLS_MAX)`;
  // Nothing would delete them.
  if (settings.machine === undefined && (pool?.sizing?.machines.length ?? 0) > 0)
    return `Pool "${settings.name}" has machines that the leader has ordered. Remove them first, with --min 0 --max 0`;
  const becomesEphemeral = settings.isEphemeral === true && pool?.settings.isEphemeral !== true;
  const volumes = becomesEphemeral ? agentsOfPool(state, settings.name).flatMap(localVolumesOf) : [];
  return volumes.length === 0
    ? null
    : `Pool "${settings.name}" cannot be ephemeral while it holds local volumes: ${listNames(volumes)}. Move or remove them first`;
}

/** Includes Mesos' persistent volumes, and the targets of moves and restores. */
function localVolumesOf({ volumes = [], spec }: Agent): readonly string[] {
  return volumes.map(({ named, move, id }) => `${(named ?? move)?.name ?? id} on ${agentName(spec)}`);
}

function decideRemove(state: ClusterState, name: string): Decision {
  const pool = state.pools?.get(name);
  if (pool === undefined) return rejected("pool-unknown", unknownPoolText(name));
  const ordered = pool.sizing?.machines.map((each) => each.name) ?? [];
  const names = ordered.length > 0 ? ordered : agentsOfPool(state, name).map(({ spec }) => spec.hostname);
  if (names.length === 0) return accepted([{ kind: "PoolRemoved", name }]);
  const remedy =
    ordered.length > 0
      ? `tepui pool update ${name} --min 0 --max 0`
      : "tepui agents drain --mark-gone, or tepui agents mark-gone";
  return conflict(
    `Pool "${name}" has ${formatCount(names.length, "machine")}: ${listNames(names)}. Remove them first, with ${remedy}`,
  );
}

/**
 * Returns why the agent may not register in the pool that it declares, or null. A member is always admitted again, because
 * it may run tasks. An unreachable agent does not count, so that a replacement can take its place.
 * @param known the agent's record, if it has registered before
 */
export function checkPoolAdmission(state: ClusterState, spec: AgentSpec, known?: Agent): string | null {
  const name = spec.attributes[POOL_ATTRIBUTE];
  if (name === undefined || name === known?.spec.attributes[POOL_ATTRIBUTE]) return null;
  // An ordered machine has counted toward the maximum since its order.
  if (POOL_MACHINE_ATTRIBUTE in spec.attributes && poolOf(state, spec))
    return checkOrderedMachine(state, spec);
  const settings = poolOf(state, spec)?.settings;
  if (settings === undefined) return unknownPoolText(name);
  const volumes = known !== undefined && settings.isEphemeral ? localVolumesOf(known) : [];
  if (volumes.length > 0)
    return `Pool "${name}" is ephemeral, and the agent holds local volumes: ${listNames(volumes)}. Start it without the pool, and move them`;
  return checkPoolRoom(state, settings);
}

export function checkPoolRoom(state: ClusterState, settings: PoolSettings): string | null {
  const { name } = settings;
  const members = agentsOfPool(state, name).filter(({ connection }) => connection.kind !== "unreachable");
  return members.length < settings.max
    ? null
    : `Pool "${name}" has reached its maximum of ${formatCount(settings.max, "machine")}; raise it with tepui pool update ${name} --max N`;
}

function conflict(message: string): Decision {
  return rejected("operation-conflict", message);
}
