// The events of the leader's decisions about the sizes of pools.

import { assertDefined } from "../../../kernel/assert.ts";
import { type EventKinds, preserveNothing } from "../../event-kinds/event-kind.ts";
import type { EventOf } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import { putPool } from "../events.ts";
import { sizingOf } from "./machines.ts";
import { MACHINE_STATES_SINCE, type MachineCause, type Sizing } from "./types.ts";

const COMMON = { since: 16, preserve: preserveNothing };

export const MACHINE_CAUSES: Readonly<Record<MachineCause, string>> = {
  needed: "waiting work or the pool's minimum needs it",
  created: "the cloud has created it",
  "create-failed": "the cloud has failed to create it",
  found: "it exists without an order in the log",
  joined: "its agent has registered",
  "join-timeout": "its agent has not registered in time",
  data: "its data has changed",
  unneeded: "the pool can do without it",
  "jobs-finished": "it runs no more jobs",
  reactivated: "an operator has reactivated its agent",
  "drain-failed": "its drain has failed",
  "agent-gone": "its agent is gone",
  listed: "the cloud lists it again, or its agent has returned",
  unlisted: "the cloud does not list it",
  operator: "an operator has asked for that",
};

export const SIZING_EVENTS = {
  PoolMachineChanged: {
    ...COMMON,
    evolve: machineChanged,
    text: ({ machine, cause }) => `${machine.name} is ${machine.phase}: ${MACHINE_CAUSES[cause]}`,
    subjects: ({ machine, cause }) => (cause === "operator" ? [machine.name] : undefined),
    onWallClock: ({ machine, ...event }, toWall) => ({
      ...event,
      machine:
        machine.unlistedAt === undefined ? machine : { ...machine, unlistedAt: toWall(machine.unlistedAt) },
    }),
  },
  PoolMachineRemoved: {
    ...COMMON,
    evolve: machineRemoved,
    text: ({ name }) => `${name} no longer exists in the cloud`,
  },
  PoolSized: {
    ...COMMON,
    evolve: (state, { pool, size }) =>
      change(state, pool, ({ missingSince = state.time, ...rest }) => ({
        ...rest,
        ...size,
        ...(size.missing > 0 && { missingSince }),
      })),
    text: ({ pool, size }) =>
      `${pool} wants ${size.wanted} machines, of which ${size.missing} are to be ordered`,
  },
  PoolBackedOff: {
    ...COMMON,
    evolve: (state, { pool, backoff }) =>
      change(state, pool, ({ backoff: _, ...rest }) => (backoff === null ? rest : { ...rest, backoff })),
    text: ({ pool, backoff }) => `${pool}: ${backoff?.message ?? "machines join again"}`,
    onWallClock: ({ backoff, ...event }, toWall) => ({
      ...event,
      backoff: backoff && { ...backoff, until: toWall(backoff.until) },
    }),
  },
  PoolRunnerChanged: {
    ...COMMON,
    since: MACHINE_STATES_SINCE,
    evolve: (state, { pool, isRunning }) =>
      change(state, pool, (sizing) => ({ ...sizing, runner: { isRunning, since: state.time } })),
    text: ({ pool, isRunning }) => `tepui pool run ${pool} has ${isRunning ? "started" : "stopped"}`,
  },
  PoolProgramChanged: {
    ...COMMON,
    evolve: (state, { pool, error }) =>
      change(state, pool, ({ programError: _, ...rest }) =>
        error === null ? rest : { ...rest, programError: { message: error, since: state.time } },
      ),
    text: ({ pool, error }) => `${pool}: ${error ?? "the cloud's program works again"}`,
  },
} satisfies Partial<EventKinds>;

function change(state: ClusterState, name: string, update: (sizing: Sizing) => Sizing, pastMs = 0): void {
  const pool = assertDefined(state.pools?.get(name), "the pool is unknown");
  putPool(state, { ...pool, pastMachineMs: pool.pastMachineMs + pastMs, sizing: update(sizingOf(pool)) });
}

function machineChanged(state: ClusterState, { pool, machine }: EventOf<"PoolMachineChanged">): void {
  const { time } = state;
  change(state, pool, (sizing) => {
    const before = sizing.machines.find(({ name }) => name === machine.name);
    const since = before?.phase === machine.phase ? before.since : time;
    const after = { ...machine, since, orderedAt: before?.orderedAt ?? time };
    const machines = sizing.machines.map((each) => (each === before ? after : each));
    return { ...sizing, machines: before === undefined ? [...machines, after] : machines };
  });
}

function machineRemoved(state: ClusterState, { pool, name }: EventOf<"PoolMachineRemoved">): void {
  const machine = state.pools?.get(pool)?.sizing?.machines.find((each) => each.name === name);
  const pastMs = machine === undefined || machine.isUnconfirmed === true ? 0 : state.time - machine.orderedAt;
  const without = (sizing: Sizing) => sizing.machines.filter((each) => each.name !== name);
  change(state, pool, (sizing) => ({ ...sizing, machines: without(sizing) }), pastMs);
}
