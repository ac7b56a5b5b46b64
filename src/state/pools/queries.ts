// Finds an agent's pool and a pool's agents, and sums up a pool for the CLI, the web UI and the metrics.

import {
  EPHEMERAL_ATTRIBUTE,
  POOL_ATTRIBUTE,
  POOL_MACHINE_ATTRIBUTE,
  RESERVED_ATTRIBUTE,
} from "../../kernel/agents/pools.ts";
import type { Millis } from "../../kernel/ids.ts";
import type { TextAttribute } from "../../placement/attributes.ts";
import type { Agent, AgentSpec, ClusterState } from "../model.ts";
import { toWallTime } from "../wall-time.ts";
import type { Pool, PoolSettings } from "./types.ts";

const HOUR_MS = 3_600_000;

export function poolOf({ pools }: ClusterState, { attributes }: AgentSpec): Pool | undefined {
  const name = attributes[POOL_ATTRIBUTE];
  return name === undefined ? undefined : pools?.get(name);
}

export function isEphemeral(state: ClusterState, { spec }: Agent): boolean {
  return poolOf(state, spec)?.settings.isEphemeral === true;
}

export function isReserved(state: ClusterState, { spec }: Agent): boolean {
  return poolOf(state, spec)?.settings.isReserved === true;
}

/** The attributes by which src/placement applies the pool's settings to its agents. */
export function poolAttributesOf(settings: PoolSettings | undefined): readonly TextAttribute[] {
  return [
    ...(settings?.isReserved ? [{ name: RESERVED_ATTRIBUTE, text: settings.name }] : []),
    ...(settings?.isEphemeral ? [{ name: EPHEMERAL_ATTRIBUTE, text: settings.name }] : []),
  ];
}

export function agentsOfPool({ agents }: ClusterState, name: string): readonly Agent[] {
  return [...agents.values()].filter(({ spec }) => spec.attributes[POOL_ATTRIBUTE] === name);
}

/** The agents whose offers these settings would change. */
export function agentsWithOtherRules(state: ClusterState, settings: PoolSettings): readonly Agent[] {
  const { isEphemeral, isReserved } = state.pools?.get(settings.name)?.settings ?? {};
  const isSame = isEphemeral === settings.isEphemeral && isReserved === settings.isReserved;
  return isSame ? [] : agentsOfPool(state, settings.name);
}

export function unknownPoolText(name: string): string {
  return `Pool ${JSON.stringify(name.slice(0, 64))} does not exist; tepui pool create makes one, and tepui pool list shows them`;
}

export interface PoolFigures {
  /** The ordered machines in every phase, and the agents that joined by other means and are not unreachable. */
  readonly size: number;
  /** Null if the leader does not size the pool. */
  readonly wanted: number | null;
  readonly machineHours: number;
}

export function poolFigures(state: ClusterState, pool: Pool, now: Millis = state.time): PoolFigures {
  const { settings, sizing, pastMachineMs } = pool;
  const others = agentsOfPool(state, settings.name).filter(
    ({ spec }) => !(POOL_MACHINE_ATTRIBUTE in spec.attributes),
  );
  const ages = [
    // The cloud may never have had an unconfirmed machine, and hours that were counted are never taken back.
    ...(sizing?.machines ?? []).map(({ orderedAt, isUnconfirmed }) => (isUnconfirmed ? 0 : now - orderedAt)),
    ...others.map(({ registeredAt }) => toWallTime(state, now) - registeredAt),
  ];
  return {
    size: ages.length - others.filter(({ connection }) => connection.kind === "unreachable").length,
    wanted: settings.machine === undefined ? null : (sizing?.wanted ?? 0),
    machineHours: ages.reduce((sum, ms) => sum + Math.max(0, ms), pastMachineMs) / HOUR_MS,
  };
}
