// While no agent is connected, the masters cannot tell whether the machines are gone or they themselves are cut off, so
// they give up no agent. A pool decides that question by renting one machine: if its agent connects, the others are gone.

import type { Millis } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../model.ts";
import { forgetsAt } from "../departures.ts";
import { VANISHED_MS } from "../limits.ts";
import { poolOf } from "../queries.ts";
import type { Pool } from "../types.ts";
import { addMachine, need } from "./bins.ts";
import { keepReason } from "./keep-reason.ts";
import { isBackingOff } from "./machines.ts";
import type { Packing } from "./packing.ts";

/** Completes a packing. The machine may exceed the maximum by one, because deleting another first could stop work that still runs. */
export function keepWitness(state: ClusterState, packing: Packing, now: Millis): void {
  const waiting = poolsAwaitingWitness(state, now);
  if (waiting.size === 0) return;
  const [first] = packing.bins;
  if (first?.supply !== undefined) need(first, keepReason("witness"));
  if (state.absentAgents.size < state.agents.size || packing.supplies.some(({ bins }) => bins.length > 0))
    return;
  const supply = packing.supplies.find(
    ({ pool, size }) => waiting.has(pool) && size <= pool.settings.max && !isBackingOff(pool, now),
  );
  if (supply?.template !== undefined) addMachine(supply, supply.template);
}

/** The sized pools with an agent that is overdue to be marked unreachable, or is soon to be forgotten. */
function poolsAwaitingWitness(state: ClusterState, now: Millis): ReadonlySet<Pool> {
  const pools = new Set<Pool>();
  for (const [id, deadline] of state.absentAgents) {
    const agent = state.agents.get(id);
    const pool = agent && poolOf(state, agent.spec);
    if (agent === undefined || pool?.settings.machine === undefined || pools.has(pool)) continue;
    const from = agent.connection.kind === "disconnected" ? deadline : forgetsAt(state, agent) - VANISHED_MS;
    if (now >= from) pools.add(pool);
  }
  return pools;
}
