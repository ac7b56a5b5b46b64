// `tepui agents`: lists agents and takes them out of service (deactivate, drain, mark gone).

import { setTimeout as sleep } from "node:timers/promises";
import { Command, InvalidArgumentError } from "commander";
import type { MaintenanceSchedule } from "../../../contract/types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../../kernel/agents/gpu-type.ts";
import { groupBy } from "../../../kernel/lists.ts";
import { RejectedError } from "../../client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader, sendToLeader } from "../../client/masters.ts";
import { namesOf } from "../../client/volume-moves.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printJson, printNotice } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";
import { delayedRemovalsNotice } from "./delayed-removals.ts";
import { batchPlanLines, batchTasksOn, type TasksState, waitForBatchTasks } from "./drain-batch.ts";
import {
  type DataPlan,
  type DrainedAgent,
  moveData,
  planData,
  STARTS_AFTER_DRAIN,
  waitForRestart,
} from "./drain-volumes.ts";
import { changeGpu, type GpuFlags, listGpus } from "./gpus.ts";
import { invite, inviteSettings } from "./invite.ts";
import { fetchNetworks } from "./network.ts";

const LIST_COMMAND = "tepui agents list";
const POLL_MS = 250;
const NO_DATA: DataPlan = { moves: [], stays: [], obstacles: [] };

/** The fields of the `/state` response that this command reads. */
export interface AgentsState extends TasksState {
  readonly slaves: readonly AgentRow[];
  readonly unreachable_slaves?: number;
}

export interface AgentRow extends DrainedAgent {
  readonly hostname: string;
  readonly port: number;
  readonly resources?: { readonly gpus?: number };
  readonly used_resources?: { readonly gpus?: number };
  readonly attributes?: Readonly<Record<string, string | number>>;
  readonly domain?: {
    readonly fault_domain?: Readonly<Record<"region" | "zone", { readonly name: string }>>;
  };
  /** Mesos omits unreachable agents from `/state`; `list` adds them. */
  readonly unreachable?: true;
  readonly drain_info?: {
    readonly state: string;
    readonly config: {
      readonly max_grace_period?: { readonly nanoseconds: number };
      readonly mark_gone?: boolean;
    };
  };
  readonly estimated_drain_start_time_seconds?: number;
}

interface DrainFlags extends OperatorFlags {
  readonly maxGrace?: number;
  readonly markGone?: boolean;
  readonly wait?: number;
  readonly keepVolumes?: boolean;
  readonly dryRun?: boolean;
}

const AGENT_ARGUMENT = "<agent>";
const AGENT_ARGUMENT_HELP =
  "agent ID or its last part (S3), host:port, or hostname if the host has only one agent";

const drainSettings: readonly Setting[] = [
  ...operatorSettings,
  {
    flags: "--max-grace <seconds>",
    description: "upper limit on each task's kill grace period, and on the wait for batch tasks",
    parse: parseSeconds,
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
    description: "only check the moves, and list the batch tasks and the data that would stay",
  },
];

export function agentsCommand(): Command {
  const command = new Command("agents").description("list, invite, deactivate and drain agents");
  addSubcommand(command, "list", "list agents with their state and number of tasks", [
    watchSetting,
    ...operatorSettings,
  ]).action(withWatch(list));
  withSettings(showCommand(command), operatorSettings);
  withSettings(
    command
      .command("invite")
      .description("print the command that joins a new agent to the cluster")
      .action(invite),
    inviteSettings,
  );
  addSubcommand(command, "deactivate", "stop offering an agent's resources; its tasks keep running")
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action((agentName: string, flags: OperatorFlags) =>
      updateAndList("DEACTIVATE_AGENT", agentName, {}, flags, true),
    );
  addSubcommand(command, "reactivate", "resume offering the resources of a deactivated or drained agent")
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action((agentName: string, flags: OperatorFlags) =>
      updateAndList("REACTIVATE_AGENT", agentName, {}, flags, false),
    );
  addSubcommand(
    command,
    "drain",
    "deactivate an agent, move its named volumes and kill its tasks, so that frameworks can reschedule them; " +
      "run it again to change the options of a drain in progress",
    drainSettings,
  )
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action(drain);
  addSubcommand(
    command,
    "mark-gone",
    "mark an agent as permanently gone; its tasks become TASK_GONE_BY_OPERATOR, and it is shut down if still connected",
  )
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action((agentName: string, flags: OperatorFlags) =>
      updateAndList("MARK_AGENT_GONE", agentName, {}, flags, true),
    );
  addSubcommand(
    command,
    "release",
    "unbind an agent ID from its certificate, so that a reinstalled host can reuse the ID",
  )
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action(release);
  addGpuCommands(command);
  return command;
}

function showCommand(group: Command): Command {
  return addShow(group, {
    noun: "agent",
    description: "show an agent's state, resources, attributes and tasks",
    argument: [AGENT_ARGUMENT, AGENT_ARGUMENT_HELP],
    fetch: fetchWithTasks,
    namesOf: ({ id, hostname }) => [id, hostname],
    resolve: (name, slaves) => resolveAgentId(name, { slaves, frameworks: [] }),
    fieldsOf: (agent) => ({
      id: agent.id,
      address: formatAddress({ host: agent.hostname, port: agent.port }),
      state: formatAgentState(agent, Date.now()),
      region: agent.domain?.fault_domain?.region.name,
      zone: agent.domain?.fault_domain?.zone.name,
      resources: agent.resources,
      allocated: agent.used_resources,
      attributes: agent.attributes,
      tasks: agent.tasks.length === 0 ? "none" : agent.tasks,
    }),
  });
}

async function fetchWithTasks(flags: OperatorFlags) {
  const { slaves, frameworks } = await withUnreachable(await fetchAgentsState(flags), flags);
  const byAgent = groupBy(
    frameworks.flatMap(({ tasks }) => tasks),
    ({ slave_id }) => slave_id,
  );
  return slaves.map((agent) => ({ ...agent, tasks: (byAgent.get(agent.id) ?? []).map(({ name }) => name) }));
}

function addGpuCommands(command: Command): void {
  addSubcommand(command, "gpus", "list an agent's GPUs, and why any are not offered")
    .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
    .action(async (agentName: string, flags: GpuFlags) => listGpus(await addressOf(agentName, flags), flags));
  const reason = { flags: "--reason <text>", description: "a note for the problem list" };
  const changes = [
    ["withdraw", "stop offering a GPU; a task that has it keeps running", [reason]],
    ["return", "resume offering a GPU that an operator has withdrawn", []],
  ] as const;
  for (const [action, description, settings] of changes)
    addSubcommand(command, `${action}-gpu`, description, [...operatorSettings, ...settings])
      .argument(AGENT_ARGUMENT, AGENT_ARGUMENT_HELP)
      .argument("<gpu>", "the GPU's number or ID, as listed by tepui agents gpus")
      .action(async (agentName: string, gpu: string, flags: GpuFlags) =>
        changeGpu(await addressOf(agentName, flags), action, gpu, flags),
      );
}

async function addressOf(agentName: string, flags: OperatorFlags): Promise<string> {
  const state = await fetchAgentsState(flags);
  const agentId = resolveAgentId(agentName, state);
  const pid = state.slaves.find(({ id }) => id === agentId)?.pid;
  if (pid === undefined)
    throw new Error(`agent "${agentName}" not found or unreachable; see ${LIST_COMMAND}`);
  return pid.replace(/^.*@/, "");
}

function addSubcommand(
  parent: Command,
  name: string,
  description: string,
  settings: readonly Setting[] = operatorSettings,
): Command {
  const command = parent.command(name).description(description);
  return withSettings(command, settings);
}

/** @throws InvalidArgumentError */
export function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (/^\d+(\.\d{1,3})?$/.test(text) && seconds <= 1e9) return seconds;
  throw new InvalidArgumentError("It must be a number of seconds with at most three decimals.");
}

async function list(flags: OperatorFlags): Promise<void> {
  const state = await withUnreachable(await fetchAgentsState(flags), flags);
  if (flags.json === true) printJson(state.slaves);
  else if (state.slaves.length === 0) print("No agents are registered.");
  else print(agentsTable(state, Date.now(), await networkStatuses(flags)));
  if (state.slaves.every(({ active, unreachable }) => active || unreachable)) return;
  const metrics = await sendToLeader(clusterTarget(flags), "GET", "/metrics").catch(() => "");
  const notice = delayedRemovalsNotice(metrics);
  if (notice !== undefined) printNotice(notice);
}

/** By agent id. Empty unless an agent has a subnet, and with older masters, which do not serve the route. */
async function networkStatuses(flags: OperatorFlags): Promise<ReadonlyMap<string, string>> {
  const { agents } = await fetchNetworks(flags).catch(() => ({ agents: [] }));
  if (agents.every(({ subnet }) => subnet === null)) return new Map();
  return new Map(agents.map(({ id, subnet, problem }) => [id, problem ?? subnet ?? ""]));
}

async function withUnreachable(state: AgentsState, flags: OperatorFlags): Promise<AgentsState> {
  if ((state.unreachable_slaves ?? 0) === 0) return state;
  const path = "/tepui/v1/history/agents?state=unreachable&limit=1000";
  const response = await queryLeader(path, clusterTarget(flags)).catch((error: Error) => {
    printNotice(`cannot list ${state.unreachable_slaves} unreachable agents: ${error.message}`);
    return { rows: [] };
  });
  const { rows } = response as { readonly rows: readonly { id: string; host: string; port: number }[] };
  const unreachable = rows.map(
    ({ id, host, port }): AgentRow => ({
      id,
      hostname: host,
      port,
      active: false,
      deactivated: false,
      unreachable: true,
    }),
  );
  return { ...state, slaves: [...state.slaves, ...unreachable] };
}

/** @param now milliseconds since the epoch */
export function agentsTable(
  { slaves, frameworks }: AgentsState,
  now: number,
  network: ReadonlyMap<string, string> = new Map(),
): readonly Line[] {
  const tasks = frameworks.flatMap((framework) => framework.tasks);
  const hasGpus = slaves.some((agent) => formatGpus(agent) !== "");
  const rows = slaves.map((agent) => [
    agent.id,
    formatAddress({ host: agent.hostname, port: agent.port }),
    formatAgentState(agent, now),
    String(tasks.filter(({ slave_id }) => slave_id === agent.id).length),
    ...(hasGpus ? [formatGpus(agent)] : []),
    ...(network.size === 0 ? [] : [network.get(agent.id) ?? ""]),
  ]);
  const optional = [...(hasGpus ? ["GPUS"] : []), ...(network.size === 0 ? [] : ["NETWORK"])];
  return table(["ID", "ADDRESS", "STATE", "TASKS", ...optional], rows);
}

/** Such as `3/8 a100-sxm4-80gb`, with the allocated GPUs first. Empty without GPUs. */
function formatGpus({ resources, used_resources: used, attributes }: AgentRow): string {
  if (!resources?.gpus) return "";
  return `${used?.gpus ?? 0}/${resources.gpus} ${attributes?.[GPU_TYPE_ATTRIBUTE] ?? ""}`.trim();
}

export function formatAgentState(agent: AgentRow, now: number): string {
  if (agent.unreachable === true) return "unreachable";
  const { drain_info: drain, estimated_drain_start_time_seconds: since = 0 } = agent;
  if (drain === undefined)
    return agent.deactivated ? "deactivated" : agent.active ? "active" : "disconnected";
  const seconds = Math.max(0, Math.round(now / 1_000 - since));
  const gone = drain.config.mark_gone === true ? ", then gone" : "";
  return drain.state === "DRAINED" ? "drained" : `draining for ${seconds} s${gone}`;
}

async function drain(agentName: string, given: DrainFlags): Promise<void> {
  const { maxGrace, markGone = false, wait } = given;
  const state = await fetchAgentsState(given);
  // Once the masters have responded, an election must not end the wait.
  const flags = { ...given, timeout: Math.max(given.timeout, wait ?? 0) };
  const agent = state.slaves.find(({ id }) => id === resolveAgentId(agentName, state));
  if (agent !== undefined) await requireUnscheduled(agent, flags);
  const plan = agent === undefined ? NO_DATA : await planData(agent, flags, deadlineOf(flags));
  const batchTasks = batchTasksOn(agent?.id ?? "", state);
  if (flags.dryRun === true) printPlan({ ...plan, batchTasks }, agent, agentName, flags);
  else for (const line of plan.stays) printNotice(line);
  if (plan.obstacles.length > 0) throw new Error(NOWHERE_TO_GO);
  if (flags.dryRun === true) return;
  const { restarts, deadlineMs } =
    agent !== undefined && (batchTasks.length > 0 || plan.moves.length > 0)
      ? await prepareDrain(agent, batchTasks.length > 0 ? undefined : plan, flags)
      : { restarts: [], deadlineMs: deadlineOf(flags) };
  const grace = maxGrace === undefined ? {} : { max_grace_period: toDuration(maxGrace) };
  const fields = { ...grace, ...(markGone ? { mark_gone: true } : {}) };
  const agentId = await updateAgent("DRAIN_AGENT", agentName, fields, flags, true);
  if (deadlineMs !== undefined) {
    await waitUntilDrained(agentId, flags, deadlineMs);
    for (const restart of restarts) await waitForRestart(restart, flags, deadlineMs);
  }
  await list(flags);
}

const NOWHERE_TO_GO =
  "the agent has volumes that cannot move, so nothing was stopped; --keep-volumes drains it and leaves all volumes on it";

const NO_VOLUMES =
  "The agent has no volumes. Data in its host directories, such as Kubernetes' hostPath and local volumes, stays on it.";

const DRAIN_EFFECT =
  "The tasks of a volume restart when it moves. The agent's other tasks would be stopped, and services replace them.";

function printPlan(
  plan: DataPlan & { readonly batchTasks: readonly string[] },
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
  if (flags.json === true) printJson(plan);
  else
    print([
      ...batchPlanLines(plan.batchTasks, batchSecondsOf(flags)),
      ...(lines.length === 0 ? [NO_VOLUMES] : lines),
      DRAIN_EFFECT,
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
      `agent ${hostname} is part of a maintenance schedule; remove it from the schedule to drain it`,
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

async function updateAndList(
  type: string,
  agentName: string,
  fields: object,
  flags: OperatorFlags,
  idempotent: boolean,
): Promise<void> {
  await updateAgent(type, agentName, fields, flags, idempotent);
  await list(flags);
}

async function updateAgent(
  type: string,
  agentName: string,
  fields: object,
  flags: OperatorFlags,
  idempotent: boolean,
): Promise<string> {
  const id = resolveAgentId(agentName, await withUnreachable(await fetchAgentsState(flags), flags));
  const call = { type, [type.toLowerCase()]: { agent_id: { value: id }, ...fields } };
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent, checkWith: LIST_COMMAND });
  } catch (error) {
    if (!(error instanceof RejectedError && error.code === "agent-not-found")) throw error;
    throw new Error(`agent "${agentName}" not found; see ${LIST_COMMAND}`, { cause: error });
  }
  return id;
}

/** A name that matches no agent is treated as an ID. @throws Error if the name is ambiguous */
export function resolveAgentId(agentName: string, { slaves }: AgentsState): string {
  const namesOf = ({ id, hostname: host, port }: AgentRow) => [id, host, formatAddress({ host, port })];
  const exact = slaves.filter((agent) => namesOf(agent).includes(agentName));
  const matches = exact.length > 0 ? exact : slaves.filter(({ id }) => id.endsWith(`-${agentName}`));
  if (matches.length < 2) return matches[0]?.id ?? agentName;
  throw new Error(
    `"${agentName}" matches ${matches.length} agents; use an ID (${matches.map(({ id }) => id).join(", ")})`,
  );
}

async function release(agentName: string, flags: OperatorFlags): Promise<void> {
  const id = resolveAgentId(agentName, await fetchAgentsState(flags));
  const query = new URLSearchParams({ agent: id });
  await sendToLeader(clusterTarget(flags), "DELETE", `/tepui/v1/agent-holder?${query}`);
  print(`Released ${id}. It will be bound to the next certificate that registers with this ID.`);
}

async function waitUntilDrained(agentId: string, flags: OperatorFlags, deadlineMs: number): Promise<void> {
  for (;;) {
    const agent = (await fetchAgentsState(flags)).slaves.find(({ id }) => id === agentId);
    if (agent === undefined || agent.drain_info?.state === "DRAINED") return;
    if (performance.now() > deadlineMs) {
      throw new Error(
        `timed out waiting for agent ${agentId} to drain; check with ${LIST_COMMAND}, or run the command again to keep waiting`,
      );
    }
    await sleep(POLL_MS);
  }
}

async function fetchAgentsState(flags: OperatorFlags): Promise<AgentsState> {
  return (await queryLeader("/state", clusterTarget(flags))) as AgentsState;
}
