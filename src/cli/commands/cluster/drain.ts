// `tepui agents drain`: checks what can move, waits for batch tasks, moves the volumes, and starts the drain.

import { setTimeout as sleep } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import type { MaintenanceSchedule } from "../../../contract/types.ts";
import type { DrainPlan } from "../../../kernel/agents/drain-plan.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { namesOf } from "../../client/volume-moves.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import type { Setting } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { type AgentRow, fetchAgentsState, LIST_COMMAND, resolveAgentId, updateAgent } from "./agent-calls.ts";
import { batchPlanLines, batchTasksOn, waitForBatchTasks } from "./drain-batch.ts";
import { drainPlanLines, fetchDrainPlan, requireNoStrandedContainers } from "./drain-services.ts";
import { type DataPlan, moveData, planData, STARTS_AFTER_DRAIN, waitForRestart } from "./drain-volumes.ts";

const POLL_MS = 250;
const NO_DATA: DataPlan = { moves: [], stays: [], obstacles: [] };

export interface DrainFlags extends OperatorFlags {
  readonly maxGrace?: number;
  readonly force?: boolean;
  readonly stopContainers?: boolean;
  readonly markGone?: boolean;
  readonly wait?: number;
  readonly keepVolumes?: boolean;
  readonly dryRun?: boolean;
}

export const drainSettings: readonly Setting[] = [
  ...operatorSettings,
  {
    flags: "--max-grace <seconds>",
    description:
      "deadline for each task, including its kill grace period, even if a service falls below its minimum",
    parse: parseSeconds,
  },
  {
    flags: "--force",
    description: "stop the instances of services now, without waiting for their replacements",
  },
  {
    flags: "--stop-containers",
    description: "stop the long-running Docker containers that cannot move, such as those of Compose",
  },
  { flags: "--mark-gone", description: "mark the agent as permanently gone once it is drained" },
  {
    flags: "--wait <seconds>",
    description:
      "give jobs and other batch tasks this long to finish, then wait up to this long for the drain",
    parse: parseSeconds,
  },
  {
    flags: "--keep-volumes",
    description: "leave the volumes on the agent and stop their tasks, as for a reboot",
  },
  {
    flags: "--dry-run",
    description: "only show what would move where, and what cannot move",
  },
];

export async function drain(agentName: string, given: DrainFlags): Promise<void> {
  const { maxGrace, markGone = false, wait } = given;
  const state = await fetchAgentsState(given);
  // Once the masters have responded, an election must not end the wait.
  const flags = { ...given, timeout: Math.max(given.timeout, wait ?? 0) };
  const agent = state.slaves.find(({ id }) => id === resolveAgentId(agentName, state));
  if (agent !== undefined) await requireUnscheduled(agent, flags);
  const plan = agent === undefined ? NO_DATA : await planData(agent, flags, deadlineOf(flags));
  const batchTasks = batchTasksOn(agent?.id ?? "", state);
  const services = agent && (await fetchDrainPlan(agent.id, flags));
  if (flags.dryRun === true) printPlan({ ...plan, batchTasks }, services, agent, agentName, flags);
  else for (const line of [...plan.stays, ...drainPlanLines(services, agentName, flags)]) printNotice(line);
  if (plan.obstacles.length > 0) throw new Error(NOWHERE_TO_GO);
  requireNoStrandedContainers(services, flags);
  if (flags.dryRun === true) return;
  const { restarts, deadlineMs } =
    agent !== undefined && (batchTasks.length > 0 || plan.moves.length > 0)
      ? await prepareDrain(agent, batchTasks.length > 0 ? undefined : plan, flags)
      : { restarts: [], deadlineMs: deadlineOf(flags) };
  const grace = maxGrace === undefined ? {} : { max_grace_period: toDuration(maxGrace) };
  const mode = flags.force === true ? { force: true } : { may_wait: true };
  const fields = { ...grace, ...mode, ...(markGone ? { mark_gone: true } : {}) };
  const agentId = await updateAgent("DRAIN_AGENT", agentName, fields, flags, true);
  if (deadlineMs !== undefined) {
    await waitUntilDrained(agentId, flags, deadlineMs);
    for (const restart of restarts) await waitForRestart(restart, flags, deadlineMs);
  }
}

const NOWHERE_TO_GO =
  "the agent has volumes that cannot move, so nothing was stopped; --keep-volumes drains it and leaves all volumes on it";

const NO_VOLUMES =
  "The agent has no volumes. Data in its host directories, such as Kubernetes' hostPath and local volumes, stays on it.";

function printPlan(
  plan: DataPlan & { readonly batchTasks: readonly string[] },
  services: DrainPlan | undefined,
  agent: AgentRow | undefined,
  agentName: string,
  flags: DrainFlags,
): void {
  if (agent === undefined)
    throw new Error(`agent "${agentName}" not found or unreachable; see ${LIST_COMMAND}`);
  const lines = [
    ...plan.moves.map(
      (move) =>
        `Would move ${namesOf(move)} to ${move.hostname}${move.needsDrain ? `; ${STARTS_AFTER_DRAIN}` : ""}.`,
    ),
    ...plan.stays,
  ];
  if (flags.json === true) printJson({ ...plan, ...services });
  else
    print([
      ...batchPlanLines(plan.batchTasks, batchSecondsOf(flags)),
      ...(lines.length === 0 ? [NO_VOLUMES] : lines),
      ...(plan.moves.length > 0 ? ["The tasks of a volume restart when it moves."] : []),
      ...drainPlanLines(services, agentName, flags),
      "Any other tasks on the agent would be stopped.",
    ]);
}

function deadlineOf({ wait }: DrainFlags): number | undefined {
  return wait === undefined ? undefined : performance.now() + wait * 1_000;
}

function batchSecondsOf({ wait = 0, maxGrace = wait }: DrainFlags): number {
  return Math.min(wait, maxGrace);
}

/** The masters would refuse DRAIN_AGENT only after the wait and the moves. */
async function requireUnscheduled({ hostname, pid = "" }: AgentRow, flags: OperatorFlags): Promise<void> {
  const { windows = [] } = (await queryLeader("/maintenance/schedule", clusterTarget(flags)).catch(
    () => ({}),
  )) as MaintenanceSchedule;
  const machines = windows.flatMap(({ machine_ids = [] }) => machine_ids);
  if (
    machines.some((id) => id.hostname?.toLowerCase() === hostname.toLowerCase() && pid.includes(`@${id.ip}:`))
  )
    throw new Error(
      `agent ${hostname} is part of a maintenance schedule; remove it from the schedule to drain it: tepui maintenance end ${hostname}`,
    );
}

/**
 * The agent is deactivated first, so that it gets no new tasks or volumes. Batch tasks come before the moves, which would
 * stop them or their databases. If a move fails, its tasks must start on the agent again.
 * @param known undefined if the agent has batch tasks, which may create and delete volumes
 */
async function prepareDrain(agent: AgentRow, known: DataPlan | undefined, flags: DrainFlags) {
  await updateAgent("DEACTIVATE_AGENT", agent.id, {}, flags, true);
  const fetchTasks = async () => batchTasksOn(agent.id, await fetchAgentsState(flags));
  if (agent.drain_info === undefined) await waitForBatchTasks(fetchTasks, batchSecondsOf(flags));
  const deadlineMs = deadlineOf(flags);
  try {
    const plan = known ?? (await planData(agent, flags, deadlineMs));
    for (const line of plan.obstacles) printNotice(line);
    if (plan.obstacles.length > 0) throw new Error(NOWHERE_TO_GO);
    return { restarts: await moveData(plan, flags, deadlineMs), deadlineMs };
  } catch (error) {
    const undoes = !agent.deactivated && performance.now() < (deadlineMs ?? Infinity);
    if (undoes) await updateAgent("REACTIVATE_AGENT", agent.id, {}, flags, false).catch(() => undefined);
    printNotice("the agent was not drained; --keep-volumes drains it without moving its volumes");
    throw error;
  }
}

/** Converts to a google.protobuf.Duration. */
export function toDuration(seconds: number): { readonly seconds: number; readonly nanos: number } {
  const whole = Math.floor(seconds);
  return { seconds: whole, nanos: Math.round((seconds - whole) * 1_000) * 1_000_000 };
}

async function waitUntilDrained(agentId: string, flags: OperatorFlags, deadlineMs: number): Promise<void> {
  for (;;) {
    const agent = (await fetchAgentsState(flags)).slaves.find(({ id }) => id === agentId);
    if (agent === undefined || agent.drain_info?.state === "DRAINED") return;
    if (performance.now() > deadlineMs) {
      const plan = await fetchDrainPlan(agentId, flags);
      for (const { text } of plan?.workloads ?? []) printNotice(text);
      throw new Error(
        `timed out waiting for agent ${agentId} to drain; check with ${LIST_COMMAND}, or run the command again to keep waiting`,
      );
    }
    await sleep(POLL_MS);
  }
}

/** @throws InvalidArgumentError */
export function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (/^\d+(\.\d{1,3})?$/.test(text) && seconds <= 1e9) return seconds;
  throw new InvalidArgumentError("It must be a number of seconds with at most three decimals.");
}
