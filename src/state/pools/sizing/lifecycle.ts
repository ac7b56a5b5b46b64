// Moves a pool's machines through their states (states.ts) as their agents come and go, and as their deadlines pass.

import type { Millis } from "../../../kernel/ids.ts";
import type { Context } from "../../commands.ts";
import { accepted, type Decision, rejected } from "../../decide/decision.ts";
import type { Event } from "../../events.ts";
import { isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { dataOn, forgetEvents, hasWitness, lastingDataOn } from "../departures.ts";
import type { Pool } from "../types.ts";
import { MACHINE_CHANGES_MAX } from "./limits.ts";
import { agentsByMachine, backOff, changed, isBackingOff, originOf, sizingOf } from "./machines.ts";
import { type Life, livesOf, STATES } from "./states.ts";
import { MACHINE_STATES_SINCE, type MachineCause, type SizingEvent } from "./types.ts";

export function followAgents(state: ClusterState, pool: Pool, { now, wall }: Context): readonly Event[] {
  const lives = livesOf(state, pool);
  const events = [...lives.flatMap((life) => nextStep(life, now)), ...adoptions(state, pool)];
  if (events.length > 0) return withBackoff(pool, events.slice(0, MACHINE_CHANGES_MAX), now);
  // Without its agent, the machine takes its next step. An entry has room for the tasks of one agent.
  const [lost] = lives.find((life) => life.current === "unreachable" && isDue(life, now))?.agents ?? [];
  return lost !== undefined && hasWitness(state, now) ? forgetEvents(state, lost, wall) : [];
}

/** An agent may be removed at any time, so its machine's record says beforehand whether it has data. */
export function followData(state: ClusterState, pool: Pool): readonly SizingEvent[] {
  return livesOf(state, pool).flatMap(dataStep).slice(0, MACHINE_CHANGES_MAX);
}

function nextStep(life: Life, now: Millis): readonly SizingEvent[] {
  const { pool, machine } = life;
  const { phase, agentId } = machine;
  const [agent] = life.agents;
  if (phase === "deleting") return [];
  if (agent === undefined) {
    if (phase !== "kept" && agentId !== undefined) return [giveUp(life, "agent-gone")];
    return isDue(life, now) ? [giveUp(life, "join-timeout")] : [];
  }
  if (agent.id !== agentId || phase === "kept")
    return [changed(pool, machine, "joined", { phase: "open", agentId: agent.id, isUnconfirmed: false })];
  const isReactivated = phase !== "open" && agent.deactivation === undefined;
  return isReactivated ? [changed(pool, machine, "reactivated", { phase: "open" })] : dataStep(life);
}

function dataStep({ state, pool, machine, agents }: Life): readonly SizingEvent[] {
  if (agents.length === 0 || machine.phase === "deleting") return [];
  const hasData = agents.some(
    (agent) =>
      (dataOn(state, agent) ?? (isConnected(agent) ? undefined : lastingDataOn(state, pool, agent.id))) !==
      undefined,
  );
  return hasData === (machine.hasData ?? false) ? [] : [changed(pool, machine, "data", { hasData })];
}

function isDue(life: Life, now: Millis): boolean {
  const { deadline } = STATES[life.current];
  return deadline !== undefined && now >= deadline(life);
}

function giveUp(life: Life, cause: MachineCause): SizingEvent {
  return changed(life.pool, life.machine, cause, { phase: mayHoldData(life) ? "kept" : "deleting" });
}

function mayHoldData({ state, pool, machine: { name, agentId, hasData } }: Life): boolean {
  if (agentId !== undefined) return hasData === true || lastingDataOn(state, pool, agentId) !== undefined;
  // The part of the log that a restore has lost may have put volumes on the machine.
  return pool.settings.isEphemeral !== true && originOf(state, pool, name) === "lost";
}

/** Gives records to the machines whose orders a restore has lost, and whose agents have registered. */
function adoptions(state: ClusterState, pool: Pool): readonly SizingEvent[] {
  const known = new Set(sizingOf(pool).machines.map(({ name }) => name));
  return [...agentsByMachine(state, pool)].flatMap(([name, [agent]]) =>
    name === undefined || agent === undefined || known.has(name)
      ? []
      : changed(pool, { name, phase: "open", agentId: agent.id }, "found"),
  );
}

/** An ordered machine that does not join starts a backoff, and one that joins afterwards ends it. */
function withBackoff(pool: Pool, events: readonly SizingEvent[], now: Millis): readonly SizingEvent[] {
  const because = (cause: MachineCause) =>
    events.flatMap((each) => ("cause" in each && each.cause === cause ? each.machine : []));
  const late = because("join-timeout").find(({ shape }) => shape !== undefined);
  if (late !== undefined)
    return [...events, ...backOff(pool, `the machine ${late.name} did not join in time`, now)];
  const hasRecovered = sizingOf(pool).backoff && !isBackingOff(pool, now) && because("joined").length > 0;
  return hasRecovered
    ? [...events, { kind: "PoolBackedOff", pool: pool.settings.name, backoff: null }]
    : events;
}

/** The only way in which a machine that may hold data is deleted. */
export function decideDeleteMachine(state: ClusterState, pool: Pool, name: string): Decision {
  const life = livesOf(state, pool).find(({ machine }) => machine.name === name);
  if (life === undefined)
    return rejected("pool-unknown", `Pool "${pool.settings.name}" has not ordered such a machine`);
  const [agent] = life.agents;
  if (life.current === "deleting") return accepted([]);
  if (agent !== undefined) {
    const command = isConnected(agent) ? "drain --mark-gone" : "mark-gone";
    return rejected(
      "operation-conflict",
      `${name} has an agent; first run tepui agents ${command} ${agent.id}`,
    );
  }
  const cause = state.format >= MACHINE_STATES_SINCE ? "operator" : "unneeded";
  return accepted([changed(pool, life.machine, cause, { phase: "deleting" })]);
}
