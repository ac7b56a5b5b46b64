// The agents and machines on which one plan can put tasks, with the room that the plan has left on each.

import { type Resources, scalarOf } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { isConnected } from "../../lookups.ts";
import type { Agent, ClusterState } from "../../model.ts";
import type { Ledger } from "../../scheduling/shares/ledger.ts";
import type { Pool } from "../types.ts";
import type { KeepReason } from "./keep-reason.ts";
import { MACHINE_SETTLE_MS } from "./limits.ts";
import { agentsByMachine, countedMachines, isBackingOff, sizedPools, sizingOf } from "./machines.ts";
import { type Template, templateOf } from "./template.ts";
import type { PoolMachine } from "./types.ts";

/** In the order in which a plan uses them. A closed machine goes before a booting one, because it can start at once. */
const STAGES = ["open", "closed", "booting", "new"] as const;

export interface Bin {
  readonly stage: (typeof STAGES)[number];
  /** Omitted for an agent outside the sized pools. */
  readonly supply?: Supply;
  readonly machine?: PoolMachine;
  readonly agent?: Agent;
  /** The pool's template stands in for an agent that is missing or has only just registered. */
  readonly template?: Template | undefined;
  room: Resources;
  /** The plan has put a task on it, or the pool's minimum needs it. */
  isNeeded: boolean;
  /** Omitted if waiting work without a name needs it. */
  neededFor?: KeepReason;
  /** Only gangs that wait for other machines need it. If it were open, they would start in the gaps of busy machines. */
  isEarly?: boolean;
}

/** One pool in one plan. */
export interface Supply {
  readonly pool: Pool;
  readonly template: Template | undefined;
  readonly bins: Bin[];
  /** The machines that count toward the maximum, and the agents that joined by other means. */
  readonly size: number;
  /** How many more machines the plan may add. */
  available: number;
  readonly unhelped: Set<number>;
}

export function suppliesOf(ledger: Ledger, now: Millis, ignoresBackoff = false): readonly Supply[] {
  return sizedPools(ledger.state).map((pool) => supplyOf(ledger, pool, now, ignoresBackoff));
}

function supplyOf(ledger: Ledger, pool: Pool, now: Millis, ignoresBackoff: boolean): Supply {
  const { state } = ledger;
  const { machines } = sizingOf(pool);
  const others = agentsByMachine(state, pool).get(undefined) ?? [];
  const template = templateOf(state, pool);
  const size = countedMachines(pool, now).length + others.length;
  const mayGrow = template !== undefined && (ignoresBackoff || !isBackingOff(pool, now));
  const available = mayGrow ? Math.max(0, pool.settings.max - size) : 0;
  const supply: Supply = { pool, template, bins: [], size, available, unhelped: new Set() };
  for (const agent of others.filter(isOpen)) supply.bins.push({ ...openBin(ledger, agent), supply });
  for (const machine of machines) {
    const bin = binOf(ledger, template, machine, now);
    if (bin !== undefined) supply.bins.push({ ...bin, supply, machine });
  }
  return supply;
}

function binOf(
  ledger: Ledger,
  template: Template | undefined,
  machine: PoolMachine,
  now: Millis,
): Bin | undefined {
  const { phase, agentId, since } = machine;
  if (phase === "creating" || phase === "booting")
    return template && { stage: "booting", template, room: template.room, isNeeded: false };
  const agent = agentId && ledger.state.agents.get(agentId);
  if (agent === undefined || !isConnected(agent)) return undefined;
  if (phase === "open" && isOpen(agent))
    return { ...openBin(ledger, agent), template: now < since + MACHINE_SETTLE_MS ? template : undefined };
  // Whoever else drains the agent has a reason that reopening would overrule.
  const isReopenable = (phase === "closed" || phase === "idle") && !isDrainedByOthers(agent);
  return isReopenable ? { ...openBin(ledger, agent), stage: "closed" } : undefined;
}

function isDrainedByOthers({ deactivation, drainRun }: Agent): boolean {
  return deactivation?.drain != null || (drainRun !== undefined && drainRun.step !== "failed");
}

function isOpen(agent: Agent): boolean {
  return isConnected(agent) && agent.deactivation === undefined;
}

function openBin(ledger: Ledger, agent: Agent): Bin {
  return { stage: "open", agent, room: ledger.room(agent.id), isNeeded: false };
}

export function need(bin: Bin, reason: KeepReason): void {
  bin.isNeeded = true;
  bin.neededFor ??= reason;
}

export function addMachine(supply: Supply, template: Template): Bin {
  const bin: Bin = { stage: "new", supply, template, room: template.room, isNeeded: true };
  supply.available--;
  supply.bins.push(bin);
  return bin;
}

/** Within a stage, the agents that cost nothing come first, then the pools in order, and the fullest machines of each. */
export function allBins(ledger: Ledger, supplies: readonly Supply[]): Bin[] {
  const pooled = supplies.flatMap(({ bins }) =>
    bins.toSorted((a, b) => loadOf(ledger.state, b) - loadOf(ledger.state, a)),
  );
  const known = new Set(pooled.map(({ agent }) => agent));
  const others = [...ledger.state.agents.values()].filter((agent) => isOpen(agent) && !known.has(agent));
  return [...others.map((agent) => openBin(ledger, agent)), ...pooled].sort(
    (a, b) => STAGES.indexOf(a.stage) - STAGES.indexOf(b.stage),
  );
}

/** The largest part of a CPU, memory or GPU total that is in use. */
export function loadOf(state: ClusterState, { agent, room }: Bin): number {
  const total = agent && state.allocator.agents.get(agent.id)?.total;
  const used = (name: string) => 1 - (scalarOf(room, name) + 1) / (scalarOf(total ?? room, name) + 1);
  return Math.max(used("cpus"), used("mem"), used("gpus"));
}
