// `tepui agents drain`: shows what can move, starts the drain, and follows it.

import { setTimeout as sleep } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import {
  DRAIN_POLL_MS,
  DRAIN_RESTART_WAIT_MS_MAX,
  DRAIN_SECONDS_MAX,
} from "../../../contract/drains/limits.ts";
import { batchSecondsOf, stillDownText, summarizeBatch } from "../../../contract/drains/terms.ts";
import type { DrainPreview } from "../../../kernel/agents/drain-plan.ts";
import {
  batchText,
  type DrainMove,
  type DrainRequestBody,
  namesOf,
} from "../../../kernel/agents/drain-run.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import {
  type AgentRow,
  fetchAgentsState,
  LIST_COMMAND,
  resolveAgentId,
  withUnreachable,
} from "./agent-calls.ts";
import { batchTasksOn, hasRestarted, layers } from "./drains/agent.ts";
import { batchWaitText, follow, STARTS_AFTER_DRAIN, timeoutError, waitPrinter } from "./drains/follow.ts";
import { drainPlanLines, fetchDrainPlan } from "./drains/services.ts";
import { previewDrain, startDrain } from "./drains/start.ts";

const NO_DATA: DrainPreview = { moves: [], stays: [], obstacles: [] };
/** The check of a move may pull images. After this time, the drain starts, and the leader continues the check. */
const CHECK_SECONDS_MAX = 30;
const DRY_RUN_CHECK_SECONDS_MAX = 600;

export type DrainFlags = FlagsOf<typeof drainSettings>;

export const drainSettings = [
  ...operatorSettings,
  {
    flags: "--max-grace <seconds>",
    description:
      "stop each task within this time, including its kill grace period, even a batch task or an instance that a service's minimum needs",
    parse: parseSeconds,
  },
  {
    flags: "--force",
    description:
      "stop the tasks now, without waiting for batch tasks, for replacements or for the minimum of a service",
  },
  {
    flags: "--stop-containers",
    description: "stop the long-running Docker containers that cannot move, such as those of Compose",
  },
  { flags: "--mark-gone", description: "mark the agent as permanently gone once it is drained" },
  {
    flags: "--wait [seconds]",
    description:
      "return when the agent is drained; with a time, stop the jobs and other batch tasks that need longer, then wait up to this long again; 0 stops them now and does not wait",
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
] as const satisfies readonly Setting[];

export async function drain(agentName: string, given: DrainFlags): Promise<void> {
  const state = await fetchAgentsState(given);
  // Once the masters have responded, an election must not end the wait.
  const flags = { ...given, timeout: Math.max(given.timeout, timeoutOf(given) ?? 0) };
  const row = state.slaves.find(({ id }) => id === resolveAgentId(agentName, state));
  if (flags.dryRun === true) return await dryRun(row, batchTasksOn(row?.id ?? "", state), agentName, flags);
  if (row !== undefined) await announce(row, agentName, flags);
  const body = requestOf(row?.id ?? (await unreachableId(agentName, flags)), flags);
  const { moves, deadlineMs } = await follow(
    await startDrain(body, flags),
    batchSecondsOf(body),
    timeoutOf(flags),
  );
  if (!flags.wait) return;
  await waitUntilDrained(body.agent, flags, deadlineMs);
  for (const move of moves) if (move.needsDrain) await waitForRestart(move, flags, deadlineMs);
}

/** Prints what the drain leaves behind. @throws Error if the leader would refuse it */
async function announce(row: AgentRow, agentName: string, flags: DrainFlags): Promise<void> {
  const { stays, obstacles, losses = [], budgets = [], refusal } = (await check(row, flags)) ?? NO_DATA;
  const services = await fetchDrainPlan(row.id, flags);
  for (const line of [...stays, ...losses, ...drainPlanLines(services, agentName, flags)]) printNotice(line);
  if (refusal !== undefined) throw new Error([...(obstacles.length > 0 ? [] : budgets), refusal].join("\n"));
}

async function dryRun(
  row: AgentRow | undefined,
  batchTasks: readonly string[],
  agentName: string,
  flags: DrainFlags,
): Promise<void> {
  if (row === undefined)
    throw new Error(`agent "${agentName}" not found or unreachable; see ${LIST_COMMAND}`);
  const preview = await check(row, flags);
  const services = await fetchDrainPlan(row.id, flags);
  const { refusal, ...plan } = preview ?? { ...NO_DATA, stays: [NOT_CHECKED] };
  if (flags.json === true) printJson({ ...plan, batchTasks, ...services });
  else
    print([
      ...batchPlanLines(batchTasks, batchSecondsOf(requestOf(row.id, flags))),
      ...dataPlanLines(plan),
      ...drainPlanLines(services, agentName, flags),
      "Any other tasks on the agent would be stopped.",
    ]);
  if (refusal !== undefined) throw new Error(refusal);
}

async function unreachableId(agentName: string, flags: OperatorFlags): Promise<string> {
  const state = await withUnreachable(await fetchAgentsState(flags), flags);
  const id = resolveAgentId(agentName, state);
  // The user may be unable to list an unreachable agent.
  if (state.slaves.some((each) => each.id === id) || (state.unreachable_slaves ?? 0) > 0) return id;
  throw new Error(`agent "${agentName}" not found; see ${LIST_COMMAND}`);
}

function requestOf(agent: string, flags: DrainFlags): DrainRequestBody {
  const { maxGrace, force = false, markGone = false, keepVolumes = false, stopContainers = false } = flags;
  const body = {
    agent,
    ...(typeof flags.wait === "number" && { waitSeconds: flags.wait }),
    ...(maxGrace !== undefined && { maxGraceSeconds: maxGrace }),
    force,
    markGone,
    keepVolumes,
    stopContainers,
  };
  // A leader of 0.16 stops the batch tasks at once if the field is absent.
  return { ...body, waitSeconds: batchSecondsOf(body) };
}

function timeoutOf({ wait }: DrainFlags): number | undefined {
  return wait === true || wait === 0 ? undefined : wait;
}

/** Repeats the leader's check until it has a result. Undefined if the user may not drain the agent. */
async function check(row: AgentRow, flags: DrainFlags): Promise<DrainPreview | undefined> {
  const timeout = timeoutOf(flags) ?? (flags.dryRun ? DRY_RUN_CHECK_SECONDS_MAX : undefined);
  const deadlineMs = performance.now() + (timeout ?? CHECK_SECONDS_MAX) * 1_000;
  const printWait = waitPrinter();
  for (; ; await sleep(DRAIN_POLL_MS)) {
    const preview = await previewDrain(requestOf(row.id, flags), flags);
    if (preview === undefined) return undefined;
    const isOverdue = performance.now() > deadlineMs;
    if (preview.waitsFor === undefined || (isOverdue && timeout === undefined))
      return { ...preview, stays: [...preview.stays, ...(await layers(row))] };
    if (isOverdue) throw timeoutError(preview.waitsFor);
    printWait(preview.waitsFor);
  }
}

const NO_VOLUMES =
  "The agent has no volumes. Data in its host directories, such as Kubernetes' hostPath and local volumes, stays on it.";
const NOT_CHECKED = "The agent's volumes were not checked, because you may not drain it.";

function dataPlanLines(plan: DrainPreview): readonly string[] {
  const lines = [
    ...plan.moves.map(
      (move) =>
        `Would move ${namesOf(move)} to ${shownName(move)}${move.needsDrain ? `; ${STARTS_AFTER_DRAIN}` : ""}.`,
    ),
    ...plan.stays,
  ];
  return [
    ...(lines.length === 0 ? [NO_VOLUMES] : lines),
    ...(plan.moves.length > 0 ? ["The tasks of a volume restart when it moves."] : []),
    ...(plan.losses ?? []),
    ...(plan.budgets ?? []),
  ];
}

function batchPlanLines(names: readonly string[], seconds: number): readonly string[] {
  if (names.length === 0) return [];
  const tasks = batchText(summarizeBatch(names));
  return [seconds > 0 ? `Would wait ${batchWaitText(tasks, seconds)}.` : `Would stop ${tasks}.`];
}

async function waitForRestart(move: DrainMove, flags: OperatorFlags, deadlineMs: number): Promise<void> {
  const untilMs = Math.min(performance.now() + DRAIN_RESTART_WAIT_MS_MAX, deadlineMs);
  for (; !(await hasRestarted(move, flags)); await sleep(DRAIN_POLL_MS))
    if (performance.now() >= untilMs) throw new Error(stillDownText(move));
}

async function waitUntilDrained(agentId: string, flags: OperatorFlags, deadlineMs: number): Promise<void> {
  for (;;) {
    const agent = (await fetchAgentsState(flags)).slaves.find(({ id }) => id === agentId);
    if (agent === undefined || agent.drain_info?.state === "DRAINED") return;
    if (!agent.deactivated) throw new Error(`the drain was canceled; see ${LIST_COMMAND}`);
    if (performance.now() > deadlineMs) {
      const plan = await fetchDrainPlan(agentId, flags);
      for (const { text } of plan?.workloads ?? []) printNotice(text);
      throw new Error(
        `timed out waiting for agent ${agentId} to drain; check with ${LIST_COMMAND}, or run the command again to keep waiting`,
      );
    }
    await sleep(DRAIN_POLL_MS);
  }
}

/** @throws InvalidArgumentError */
export function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (/^\d+(\.\d{1,3})?$/.test(text) && seconds <= DRAIN_SECONDS_MAX) return seconds;
  throw new InvalidArgumentError("It must be a number of seconds with at most three decimals.");
}
