// Decides the sizes of the pools. The leader does so periodically, but orders machines only when `pool run` asks for
// orders. A pool without that process therefore only reports its wanted size.

import type { CloudOrders, CloudReport } from "../../../kernel/agents/pools.ts";
import type { Millis } from "../../../kernel/ids.ts";
import type { Context } from "../../commands.ts";
import { accepted, type Decision, partiallyAccepted, rejected } from "../../decide/decision.ts";
import type { Event } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import { isRestoring } from "../../restore/model.ts";
import { toWallTime } from "../../wall-time.ts";
import { unknownPoolText } from "../queries.ts";
import type { Pool } from "../types.ts";
import type { Supply } from "./bins.ts";
import { reportEvents } from "./cloud-report.ts";
import { decideDeleteMachine, followAgents, followData } from "./lifecycle.ts";
import { MACHINE_CHANGES_MAX, SIZING_ELECTION_PAUSE_MS, UNHELPED_DEMANDS_MAX } from "./limits.ts";
import { changed, isBackingOff, machineName, shapeOf, sizedPools, sizingOf } from "./machines.ts";
import { Packing } from "./packing.ts";
import { fillToMinimum, resizeAll } from "./resize.ts";
import { tenantsOf } from "./tenants.ts";
import { MACHINE_STATES_SINCE, type PoolSize, type SizingCommand } from "./types.ts";
import { keepWitness } from "./witness.ts";

export function decideSizing(state: ClusterState, command: SizingCommand, context: Context): Decision {
  if (command.kind === "size-pools") return decideSizes(state, command, context);
  const pool = state.pools?.get(command.pool);
  if (pool === undefined) return rejected("pool-unknown", unknownPoolText(command.pool));
  if (command.kind === "delete-pool-machine") return decideDeleteMachine(state, pool, command.name);
  return accepted([
    ...syncEvents(state, pool, command.report, context.now),
    ...runnerEvents(state, pool, true),
  ]);
}

function decideSizes(
  state: ClusterState,
  { isFollowUp, silentPools = [] }: Extract<SizingCommand, { kind: "size-pools" }>,
  context: Context,
): Decision {
  const pools = isFollowUp ? [] : sizedPools(state);
  if (isPaused(state, context.now)) return accepted(pools.flatMap((pool) => followData(state, pool)));
  const followed = pools.flatMap((pool) => [
    ...followAgents(state, pool, context),
    ...(silentPools.includes(pool.settings.name) ? runnerEvents(state, pool, false) : []),
  ]);
  if (followed.length > 0) return partiallyAccepted(followed, { kind: "size-pools", isFollowUp: true });
  return accepted(resizeEvents(state, context));
}

function runnerEvents(state: ClusterState, pool: Pool, isRunning: boolean): readonly Event[] {
  const isChanged = isRunning !== (sizingOf(pool).runner?.isRunning ?? false);
  return isChanged && state.format >= MACHINE_STATES_SINCE
    ? [{ kind: "PoolRunnerChanged", pool: pool.settings.name, isRunning }]
    : [];
}

/** The leader does not know yet which agents run, or what waits. */
export function isPaused(state: ClusterState, now: Millis): boolean {
  const { leader } = state;
  const isNew =
    leader !== null && Math.abs(toWallTime(state, now) - leader.electedAt) < SIZING_ELECTION_PAUSE_MS;
  return isRestoring(state) || isNew;
}

export function plan(state: ClusterState, now: Millis, ignoresBackoff = false): Packing {
  const packing = new Packing(state, now, ignoresBackoff);
  for (const supply of packing.supplies) fillToMinimum(state, supply);
  keepWitness(state, packing, now);
  return packing;
}

function resizeEvents(state: ClusterState, context: Context): readonly Event[] {
  const { now } = context;
  const packing = plan(state, now);
  const isBlocked = ({ pool }: Supply) => isBackingOff(pool, now);
  // A backoff changes what a pool orders, and not what it wants.
  const unhindered = packing.supplies.some(isBlocked)
    ? resizeAll(plan(state, now, true), { now }, false)
    : [];
  const resizes = resizeAll(packing, context);
  return packing.supplies.toReversed().flatMap((supply, at) => {
    const { pool, bins, unhelped } = supply;
    const agents = bins.filter(({ agent }) => agent !== undefined).length;
    const size = {
      wanted: (isBlocked(supply) ? unhindered : resizes)[at]?.wanted ?? 0,
      missing: missingOf(supply),
      spare: isBlocked(supply) ? 0 : Math.max(0, pool.settings.max - agents),
      unhelped: [...unhelped].slice(0, UNHELPED_DEMANDS_MAX),
    };
    return [...(resizes[at]?.events ?? []), ...sized(pool, size)];
  });
}

function missingOf(supply: Supply | undefined): number {
  return supply?.bins.filter(({ stage }) => stage === "new").length ?? 0;
}

function sized(pool: Pool, changes: Partial<PoolSize>): readonly Event[] {
  const { wanted, missing, spare, unhelped } = sizingOf(pool);
  const before = { wanted, missing, spare, unhelped };
  const size = { ...before, ...changes };
  const isSame = JSON.stringify(size) === JSON.stringify(before);
  return isSame ? [] : [{ kind: "PoolSized", pool: pool.settings.name, size }];
}

/** Orders follow in a later call than a report, so that a failure holds them back and a found machine counts. */
function syncEvents(state: ClusterState, pool: Pool, report: CloudReport, now: Millis): readonly Event[] {
  const reported = reportEvents(state, pool, report, now);
  // Only a list shows the machines that a restore has lost, and they count toward the maximum.
  const mayOrder = report.list !== undefined && !isPaused(state, now) && sizingOf(pool).missing > 0;
  return reported.length > 0 || !mayOrder ? reported : orderEvents(state, pool, now);
}

function orderEvents(state: ClusterState, pool: Pool, now: Millis): readonly Event[] {
  if (sizedPools(state).some((each) => isMovingServices(state, each))) return [];
  const missing = missingOf(plan(state, now).supplies.find((supply) => supply.pool === pool));
  const orders = Array.from({ length: Math.min(missing, MACHINE_CHANGES_MAX) }, (_, at) => {
    const name = machineName(state, pool, state.eventCount + at);
    return changed(pool, { name, phase: "creating", shape: shapeOf(pool), isUnconfirmed: true }, "needed");
  });
  return [...orders, ...sized(pool, { missing: missing - orders.length })];
}

/** The next plan reopens such a machine rather than renting another. */
function isMovingServices(state: ClusterState, pool: Pool): boolean {
  return sizingOf(pool).machines.some(({ phase, agentId }) => {
    const agent = phase === "draining" && agentId !== undefined ? state.agents.get(agentId) : undefined;
    return agent?.connection.kind === "connected" && tenantsOf(state, agent, "movable").length > 0;
  });
}

/** What `pool run` has to do. It repeats an order until the state no longer has it. */
export function ordersOf(pool: Pool): CloudOrders {
  const { machines, missing } = sizingOf(pool);
  const named = (phase: string) => machines.flatMap((each) => (each.phase === phase ? each.name : []));
  return { create: named("creating"), delete: named("deleting"), needsList: missing > 0 };
}
