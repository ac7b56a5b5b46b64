// The states of an ordered machine, each with its deadline, its problem, and the reason why the machine is paid for.
//
//   creating ─► booting ─► open ◄─► closed ─► idle ─► draining ─► deleting ─► (no record)
//                           ▲                                        ▲
//                           └─► disconnected ─► unreachable ─► kept ─┘
//
// lifecycle.ts follows the agents and applies the deadlines, cloud-report.ts follows the cloud, and resize.ts follows the
// demand. A machine that never joins or loses its agent ends as `deleting` or, if it may hold data, as `kept`. Only a machine
// in `deleting` is deleted, and only such a machine loses its record.

import type { Millis } from "../../../kernel/ids.ts";
import { isConnected } from "../../lookups.ts";
import type { Agent, ClusterState } from "../../model.ts";
import { forgetsAt, mayVanish, obstacleToForgetting } from "../departures.ts";
import { VANISHED_MS } from "../limits.ts";
import type { Pool } from "../types.ts";
import {
  MACHINE_BOOT_MS_DEFAULT,
  MACHINE_CLOSED_PROBLEM_MS,
  MACHINE_CREATE_MS_MAX,
  MACHINE_DRAIN_MS_MAX,
  MACHINE_IDLE_MS_DEFAULT,
  POOL_PROBLEM_MS,
} from "./limits.ts";
import { agentsByMachine, runnerObstacle, sizingOf } from "./machines.ts";
import { tenantsOf } from "./tenants.ts";
import type { MachinePhase, PoolMachine } from "./types.ts";

/** The absence of a machine's agent takes precedence over the recorded phase, to which the machine returns with its agent. */
export type MachineState = MachinePhase | "disconnected" | "unreachable";

export interface Life {
  readonly state: ClusterState;
  readonly pool: Pool;
  readonly machine: PoolMachine;
  readonly current: MachineState;
  /** A machine has two if it has lost its id. The connected one comes first. */
  readonly agents: readonly Agent[];
  /** The start of the state, in cluster time. `pool run` works in order, so an order waits only while no earlier one advances. */
  readonly since: Millis;
}

interface Rule {
  /** When the leader gives the machine up. Omitted where only the demand, the cloud or an operator can end the state. */
  readonly deadline?: (life: Life) => number;
  /** How long the state may last before it is a problem. */
  readonly patienceMs: (life: Life) => number;
  /** Follows "Pool NAME". @param names of all machines that have this problem */
  readonly problem: (names: string, life: Life) => string;
  /** Omitted where the plan tells what keeps the machine. */
  readonly reason?: (life: Life) => string;
}

const NEVER = Number.POSITIVE_INFINITY;

export const STATES: Readonly<Record<MachineState, Rule>> = {
  creating: {
    deadline: ({ since }) => since + MACHINE_CREATE_MS_MAX,
    patienceMs: () => MACHINE_CREATE_MS_MAX / 3,
    problem: (names, life) => `has not created ${names}; ${checkRunner(life)}`,
    reason: ({ pool }) => runnerObstacle(pool) ?? "the cloud has yet to create it",
  },
  booting: {
    deadline: (life) => life.since + bootMsOf(life),
    patienceMs: (life) => bootMsOf(life) + POOL_PROBLEM_MS,
    problem: (names) => `still waits for the agent of ${names}.`,
    reason: () => "its agent has yet to register",
  },
  open: {
    patienceMs: ({ machine }) => ((machine.failedDrains ?? 0) > 1 ? 0 : NEVER),
    problem: (names, { machine }) => `cannot return ${names}. ${machine.drainFailure}`,
  },
  closed: {
    patienceMs: (life) => (hasEndlessJob(life) ? MACHINE_CLOSED_PROBLEM_MS : NEVER),
    problem: (names) => `has waited for a day to return ${names}, where a job has no time limit.`,
  },
  idle: {
    patienceMs: ({ pool }) => (pool.settings.idleMs ?? MACHINE_IDLE_MS_DEFAULT) + MACHINE_DRAIN_MS_MAX,
    problem: (names, { pool }) =>
      `has not begun to drain ${names}; see tepui pool show ${pool.settings.name}.`,
  },
  draining: {
    patienceMs: () => MACHINE_DRAIN_MS_MAX + POOL_PROBLEM_MS,
    problem: (names) => `has not finished the drain of ${names}; see tepui agents list.`,
  },
  disconnected: {
    patienceMs: () => VANISHED_MS,
    problem: (names) => `has lost the connection to ${names}, and the masters delay their replacement.`,
    reason: () => "its agent may reconnect",
  },
  unreachable: {
    deadline: ({ state, agents: [agent] }) => (agent ? forgetsAt(state, agent) : NEVER),
    patienceMs: ({ state, agents: [agent] }) => (agent && mayVanish(state, agent) ? 2 * VANISHED_MS : 0),
    problem: (names, life) => {
      const obstacle = obstacleOf(life);
      return obstacle === undefined
        ? `cannot reach ${names}: it is deleted unless its agent returns in time.`
        : `cannot reach ${names}: it may hold ${obstacle}. Repair the machine, or run tepui agents mark-gone.`;
    },
    reason: (life) => {
      const obstacle = obstacleOf(life);
      return obstacle === undefined ? "its agent may still return" : `it may hold ${obstacle}`;
    },
  },
  kept: {
    patienceMs: () => 0,
    problem: (names, life) =>
      `keeps ${names} without an agent: ${keptReason(life)}. Repair the machine, or run tepui pool delete-machine ${life.pool.settings.name} MACHINE.`,
    reason: keptReason,
  },
  deleting: {
    patienceMs: () => POOL_PROBLEM_MS,
    problem: (names, life) => `has not deleted ${names}; ${checkRunner(life)}`,
    reason: () => "the cloud has yet to delete it",
  },
};

/** Oldest first. */
export function livesOf(state: ClusterState, pool: Pool): readonly Life[] {
  const byMachine = agentsByMachine(state, pool);
  let advancedAt = 0;
  return sizingOf(pool).machines.map((machine): Life => {
    const rank = (agent: Agent) => 2 * Number(isConnected(agent)) + Number(agent.id === machine.agentId);
    const agents = (byMachine.get(machine.name) ?? []).sort((a, b) => rank(b) - rank(a));
    const life = { state, pool, machine, agents, current: machine.phase, since: machine.since };
    const connection = agents[0]?.connection;
    if (machine.phase === "creating") return { ...life, since: Math.max(life.since, advancedAt) as Millis };
    advancedAt = Math.max(advancedAt, machine.since);
    if (machine.phase === "deleting" || connection === undefined || connection.kind === "connected")
      return life;
    return {
      ...life,
      current: connection.kind,
      since: (connection.since - state.wall + state.time) as Millis,
    };
  });
}

function bootMsOf({ pool }: Life): number {
  return pool.settings.bootMs ?? MACHINE_BOOT_MS_DEFAULT;
}

function hasEndlessJob({ state, agents: [agent] }: Life): boolean {
  const jobs = agent === undefined ? [] : tenantsOf(state, agent, "batch");
  return jobs.some(({ terms }) => terms?.timeLimitMs === undefined);
}

function checkRunner({ pool }: Life): string {
  return `check that tepui pool run ${pool.settings.name} is running, and read its log.`;
}

function obstacleOf({ state, agents: [agent] }: Life): string | undefined {
  return agent && obstacleToForgetting(state, agent);
}

function keptReason({ machine }: Life): string {
  return `it may hold data${machine.unlistedAt === undefined ? "" : ", although the cloud does not list it"}`;
}
