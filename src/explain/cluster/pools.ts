// A pool as the API, the CLI and the web UI show it.

import { formatResources } from "../../allocator/index.ts";
import { POOL_MACHINE_ATTRIBUTE, type PoolInfo, type PoolMachineInfo } from "../../kernel/agents/pools.ts";
import { asMillis, type Millis } from "../../kernel/ids.ts";
import { exclusionOf } from "../../state/drains/queries.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { agentsOfPool, poolFigures } from "../../state/pools/queries.ts";
import type { KeepReason } from "../../state/pools/sizing/keep-reason.ts";
import { MACHINE_BOOT_MS_DEFAULT, MACHINE_IDLE_MS_DEFAULT } from "../../state/pools/sizing/limits.ts";
import { sizedPools, sizingOf } from "../../state/pools/sizing/machines.ts";
import { type Life, livesOf, STATES } from "../../state/pools/sizing/states.ts";
import { MACHINE_STATES_SINCE } from "../../state/pools/sizing/types.ts";
import type { Pool } from "../../state/pools/types.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { keepReasonsOf } from "../health/kept-machines.ts";
import { sizingProblems } from "../health/pool-problems.ts";

/** By the machine's name. */
type KeepReasonTexts = ReadonlyMap<string, string>;

/** @param wallMs the current time, which may be long after the latest entry of an idle cluster */
export function poolInfos(
  state: ClusterState,
  wallMs: number,
  keepReasons: KeepReasonTexts = keepReasonTexts(state, wallMs),
): readonly PoolInfo[] {
  return [...(state.pools?.values() ?? [])].map((pool) => poolInfo(state, pool, wallMs, keepReasons));
}

/** Runs the plan. Only a user who sees the whole state learns the names of the work and the volumes. */
function keepReasonTexts(state: ClusterState, wallMs: number): KeepReasonTexts {
  if (sizedPools(state).every((pool) => sizingOf(pool).machines.length === 0)) return new Map();
  const whole = unfilteredState(state);
  const textOf = ({ text, subject }: KeepReason) =>
    subject !== undefined && whole === state ? `${text} (${subject})` : text;
  return new Map(
    [...keepReasonsOf(whole, clusterTime(state, wallMs))].map(([name, each]) => [name, textOf(each)]),
  );
}

function clusterTime({ time, wall }: ClusterState, wallMs: number): Millis {
  return asMillis(time + Math.max(0, wallMs - wall));
}

export function poolInfo(
  state: ClusterState,
  pool: Pool,
  wallMs: number,
  keepReasons: KeepReasonTexts = keepReasonTexts(state, wallMs),
): PoolInfo {
  const ordered = livesOf(unfilteredState(state), pool).map((life) => orderedMachine(life, keepReasons));
  const { name, min, max, order, machine, isEphemeral, isReserved } = pool.settings;
  const others = agentsOfPool(state, name).filter(({ spec }) => !(POOL_MACHINE_ATTRIBUTE in spec.attributes));
  return {
    name,
    ...poolFigures(state, pool, clusterTime(state, wallMs)),
    min,
    max,
    order,
    bootSeconds: (pool.settings.bootMs ?? MACHINE_BOOT_MS_DEFAULT) / 1_000,
    idleSeconds: (pool.settings.idleMs ?? MACHINE_IDLE_MS_DEFAULT) / 1_000,
    ephemeral: isEphemeral === true,
    reserved: isReserved === true,
    machine: machine === undefined ? null : formatResources(machine.resources),
    attributes: machine?.attributes ?? {},
    hasRunner:
      machine === undefined || state.format < MACHINE_STATES_SINCE
        ? null
        : pool.sizing?.runner?.isRunning === true,
    machines: [...ordered, ...others.map(machineOfAgent)],
    problems: sizingProblems(state, pool, wallMs),
  };
}

function orderedMachine(life: Life, keepReasons: KeepReasonTexts): PoolMachineInfo {
  const { state, current, machine, since } = life;
  const { name, agentId = null } = machine;
  const reason =
    STATES[current].reason?.(life) ?? keepReasons.get(name) ?? "the leader is about to change its phase";
  return {
    name,
    phase: current,
    since: toWallTime(state, current === "creating" ? machine.since : since),
    agentId,
    reason,
  };
}

function machineOfAgent(agent: Agent): PoolMachineInfo {
  const { id: agentId, spec, connection, deactivation, registeredAt } = agent;
  const common = { name: spec.hostname, agentId, reason: null };
  if (connection.kind !== "connected") return { ...common, phase: connection.kind, since: connection.since };
  return deactivation === undefined
    ? { ...common, phase: "open", since: registeredAt }
    : { ...common, phase: exclusionOf(agent), since: deactivation.since };
}
