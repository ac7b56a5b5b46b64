// The events of the drains that the leader runs.

import {
  batchText,
  type DrainChange,
  isPreparing,
  namesOf,
  withChange,
} from "../../kernel/agents/drain-run.ts";
import { assertDefined } from "../../kernel/assert.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import { drainText, preserveAgent } from "../event-kinds/agents.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { EventOf } from "../events.ts";
import { agentOf } from "../lookups.ts";
import { machineKey, machineText } from "../machines.ts";
import type { ClusterState } from "../model.ts";

export const DRAIN_EVENTS = {
  DrainRequested: {
    since: 15,
    evolve: drainRequested,
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: ({ agentId, order, window }) =>
      `${agentId}${drainText(order.config)}${order.keepVolumes ? ", keeping its volumes" : ""}${window === undefined ? "" : ", for its maintenance window"}`,
    onWallClock: (event, toWall) => ({ ...event, deadline: toWall(event.deadline) }),
    subjects: ({ agentId }) => [agentId],
  },
  DrainAdvanced: {
    since: 15,
    evolve: (state, { agentId, change, moveId }) => {
      const agent = agentOf(state, agentId);
      const run = assertDefined(agent.drainRun, "DrainAdvanced without a drain");
      agent.drainRun = { ...withChange(run, change), ...(moveId && { moveId }) };
    },
    preserve: (cow, { agentId }) => preserveAgent(cow, agentId),
    text: ({ agentId, change }) => `${agentId} ${changeText(change)}`,
    onWallClock: ({ change, ...event }, toWall) => ({
      ...event,
      change: change.deadline === undefined ? change : { ...change, deadline: toWall(change.deadline) },
    }),
  },
  WindowDrainSet: {
    since: 15,
    evolve: windowDrainSet,
    preserve: preserveNothing,
    text: ({ machines, drain }) =>
      `${machines.map(machineText).join(", ")}: ${drain === null ? "none" : `${drain.leadMs / 1_000} s before the window`}`,
  },
} satisfies Partial<EventKinds>;

/** A repeated request takes over the moves of the drain in progress, and their deadline. */
function drainRequested(state: ClusterState, event: EventOf<"DrainRequested">, wall: WallMillis): void {
  const { id, order, hasDeactivated, deadline, window } = event;
  const agent = agentOf(state, event.agentId);
  const before = agent.drainRun !== undefined && isPreparing(agent.drainRun) ? agent.drainRun : undefined;
  agent.drainRun = {
    ...order,
    id,
    since: before?.since ?? wall,
    hasDeactivated: hasDeactivated || before?.hasDeactivated === true,
    step: before?.step ?? "batch-tasks",
    deadline: before?.step === "volumes" ? (before.deadline ?? deadline) : deadline,
    moves: before?.moves ?? [],
    ...(before?.moveId && { moveId: before.moveId }),
    ...(window !== undefined && { isForWindow: true }),
  };
  if (window !== undefined) agent.drainedFor = window;
}

function windowDrainSet({ maintenance }: ClusterState, { machines, drain }: EventOf<"WindowDrainSet">): void {
  for (const key of machines.map(machineKey)) {
    const { drain: _, ...machine } = assertDefined(maintenance.machines.get(key), "a drain needs a window");
    maintenance.machines.set(key, drain === null ? machine : { ...machine, drain });
  }
}

/** Follows "drain". @param target the name of the agent to which the volumes move */
export function changeText(
  { step, unfinished, move, failure = [] }: DrainChange,
  target = move?.hostname,
): string {
  if (step === "failed") return `failed: ${failure.join(" ")}`;
  if (step === "tasks") return "stops the remaining tasks";
  if (move?.phase === "moving") return `moves ${namesOf(move)} to ${target}`;
  if (move?.phase === "restarting") return `waits for the tasks of ${namesOf(move)} to run again`;
  if (move !== undefined) return `has moved ${namesOf(move)} to ${target}`;
  return unfinished === undefined ? "checks the volumes" : `no longer waits for ${batchText(unfinished)}`;
}
