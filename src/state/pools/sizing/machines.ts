// Names a pool's machines, relates them to agents, and builds the events that change them.

import { POOL_MACHINE_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { backoffMs } from "../../../kernel/concurrency/backoff.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { hashText } from "../../../kernel/random.ts";
import { after } from "../../lookups.ts";
import type { Agent, AgentSpec, ClusterState } from "../../model.ts";
import { agentsOfPool, poolOf } from "../queries.ts";
import type { Pool } from "../types.ts";
import { MACHINE_UNLISTED_MS, POOL_BACKOFF_MS_MAX, POOL_BACKOFF_MS_MIN } from "./limits.ts";
import type { MachineCause, MachineStatus, PoolMachine, Sizing, SizingEvent } from "./types.ts";

const UNSIZED: Sizing = { machines: [], wanted: 0, missing: 0, spare: 0, unhelped: [] };
const CLUSTER_TAG_CHARACTERS = 8;

export function sizingOf({ sizing }: Pool): Sizing {
  return sizing ?? UNSIZED;
}

/** The machines that count toward the maximum. */
export function countedMachines(pool: Pool, now: Millis): readonly PoolMachine[] {
  return sizingOf(pool).machines.filter(({ unlistedAt = now }) => now < unlistedAt + MACHINE_UNLISTED_MS);
}

/** In the order in which they grow. */
export function sizedPools({ pools }: ClusterState): readonly Pool[] {
  return [...(pools?.values() ?? [])]
    .filter(({ settings }) => settings.machine !== undefined)
    .sort((a, b) => a.settings.order - b.settings.order);
}

export function shapeOf({ settings }: Pool): number {
  return hashText(JSON.stringify(settings.machine ?? null));
}

/** @param revision the number of an event. A restore skips the numbers that were lost, so no name is reused. */
export function machineName(state: ClusterState, pool: Pool, revision: number): string {
  return `${namePrefix(state, pool)}${revision}`;
}

function namePrefix({ clusterId }: ClusterState, { settings }: Pool): string {
  return `${settings.name}-${clusterId?.slice(0, CLUSTER_TAG_CHARACTERS)}-`;
}

/**
 * Tells what a name without a record is. The name is all that remains of an order that a restore has lost.
 * `foreign`: the leader has not issued it. `deleted`: the log has its whole life, with the decision to delete it.
 * `lost`: it is from before a restore.
 */
export function originOf(state: ClusterState, pool: Pool, name: string): "foreign" | "deleted" | "lost" {
  const revision = Number(name.slice(namePrefix(state, pool).length));
  const isIssued = Number.isInteger(revision) && revision > 0 && revision < state.eventCount;
  if (!isIssued || name !== machineName(state, pool, revision)) return "foreign";
  return revision < (state.restore?.revision ?? 0) ? "lost" : "deleted";
}

/** The key is undefined for the agents that joined by other means. A machine has two agents if it has lost its id. */
export function agentsByMachine(state: ClusterState, { settings }: Pool): Map<string | undefined, Agent[]> {
  return Map.groupBy(
    agentsOfPool(state, settings.name),
    ({ spec }) => spec.attributes[POOL_MACHINE_ATTRIBUTE],
  );
}

/** An agent on a machine that is about to be deleted would take work and lose it. */
export function checkOrderedMachine(state: ClusterState, spec: AgentSpec): string | null {
  const [pool, name] = [poolOf(state, spec), spec.attributes[POOL_MACHINE_ATTRIBUTE]];
  if (pool === undefined || name === undefined) return null;
  const machine = sizingOf(pool).machines.find((each) => each.name === name);
  const isWanted =
    machine === undefined
      ? originOf(state, pool, name) === "lost"
      : !["draining", "deleting"].includes(machine.phase);
  return isWanted
    ? null
    : `Pool "${pool.settings.name}" has no order for the machine ${name}, or is deleting it`;
}

export function changed(
  { settings }: Pool,
  machine: MachineStatus & Partial<PoolMachine>,
  cause: MachineCause,
  changes: Partial<MachineStatus> = {},
): SizingEvent {
  const { since: _since, orderedAt: _orderedAt, ...status } = machine;
  return { kind: "PoolMachineChanged", pool: settings.name, machine: { ...status, ...changes }, cause };
}

export function isBackingOff(pool: Pool, now: Millis): boolean {
  return (sizingOf(pool).backoff?.until ?? now) > now;
}

/** Machines that were ordered together fail together, which counts as one failure. */
export function backOff(pool: Pool, message: string, now: Millis): readonly SizingEvent[] {
  if (isBackingOff(pool, now)) return [];
  const failures = (sizingOf(pool).backoff?.failures ?? 0) + 1;
  const until = after(now, backoffMs(failures - 1, POOL_BACKOFF_MS_MIN, POOL_BACKOFF_MS_MAX));
  return [{ kind: "PoolBackedOff", pool: pool.settings.name, backoff: { failures, until, message } }];
}

/** Why the pool's orders are known not to be carried out. */
export function runnerObstacle(pool: Pool): string | undefined {
  const { runner, programError } = sizingOf(pool);
  if (runner?.isRunning === false) return noRunnerText(pool.settings.name);
  return programError && `tepui pool run ${pool.settings.name} fails: ${programError.message}`;
}

export function noRunnerText(name: string): string {
  return `no process takes its orders; start tepui pool run ${name}`;
}
