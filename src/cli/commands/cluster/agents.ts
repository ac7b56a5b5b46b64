// `tepui agents`: lists agents and takes them out of service (deactivate, drain, mark gone).

import { Command } from "commander";
import { formatAddress } from "../../../kernel/address.ts";
import { isPreparing, waitText } from "../../../kernel/agents/drain-run.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../../kernel/agents/gpu-type.ts";
import { agentName, declaredName } from "../../../kernel/agents/name.ts";
import { GATE_TEXTS } from "../../../kernel/agents/oversubscription.ts";
import { callLeader, clusterTarget, sendToLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { tableOf } from "../../output/table.ts";
import { type Line, print, printJson, printNotice } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";
import {
  type AgentRow,
  type AgentsState,
  fetchAgentsState,
  LIST_COMMAND,
  resolveAgentId,
  updateAgent,
  withUnreachable,
} from "./agent-calls.ts";
import { delayedRemovalsNotice } from "./delayed-removals.ts";
import { type DrainFlags, drain, drainSettings } from "./drain.ts";
import { changeGpu, type GpuFlags, listGpus } from "./gpus.ts";
import { invite, inviteSettings } from "./invite.ts";
import { fetchNetworks } from "./network.ts";

const AGENT = ["<agent>", "agent name or ID, the ID's last part (S3), or host:port"] as const;

const DISK_CHOICES = [
  ["use-disk", true, "it continues as the agent, and all other copies are stale"],
  ["reject-disk", false, "it becomes a new agent, and its volumes stay on it unused"],
] as const;

export function agentsCommand(): Command {
  const command = new Command("agents").description("list, invite, deactivate and drain agents");
  withSettings(command.command("list"), [watchSetting, ...operatorSettings])
    .description("list agents with their state and number of tasks")
    .action(withWatch(list));
  addShowCommand(command);
  withSettings(command.command("invite"), inviteSettings)
    .description("print the command that joins a new agent to the cluster")
    .action(invite);
  addForAgent(command, "deactivate", "stop offering an agent's resources; its tasks keep running").action(
    updateAndList("DEACTIVATE_AGENT"),
  );
  addForAgent(
    command,
    "reactivate",
    "resume offering the resources of a deactivated or drained agent, or cancel its drain",
  ).action(updateAndList("REACTIVATE_AGENT", { cancel_drain: true }));
  addForAgent(
    command,
    "drain",
    "deactivate an agent, wait for its batch tasks, move its named volumes and services, and stop its other tasks; " +
      "run it again to change the options of a drain in progress",
    drainSettings,
  ).action(async (given: string, flags: DrainFlags) => {
    await drain(given, flags);
    if (flags.dryRun !== true) await list(flags);
  });
  addForAgent(
    command,
    "mark-gone",
    "mark an agent as permanently gone; its tasks become TASK_GONE_BY_OPERATOR, and it is shut down if still connected",
  ).action(updateAndList("MARK_AGENT_GONE"));
  addForAgent(
    command,
    "release",
    "unbind an agent ID from its certificate, so that a reinstalled host can reuse the ID",
  ).action(release);
  for (const [name, use, effect] of DISK_CHOICES)
    addForAgent(command, name, `decide about a disk that may be stale: ${effect}`)
      .argument("<disk>", "ID of the disk, from tepui doctor cluster")
      .action(async (given: string, disk: string, flags: OperatorFlags) => {
        const agent = resolveAgentId(given, await fetchAgentsState(flags));
        await callLeader(clusterTarget(flags), "POST /tepui/v1/agent-disk", { body: { agent, disk, use } });
        print(`Recorded the decision about disk ${disk}: ${effect}.`);
      });
  addGpuCommands(command);
  return command;
}

function addShowCommand(group: Command): void {
  addShow(group, operatorSettings, {
    noun: "agent",
    description: "show an agent's state, resources, attributes and tasks",
    argument: AGENT,
    fetch: fetchWithTasks,
    namesOf: (agent) => [agent.id, agentName(agent), agent.hostname],
    resolve: (name, slaves) => resolveAgentId(name, { slaves, frameworks: [] }),
    fieldsOf: (agent) => ({
      name: declaredName(agent),
      id: agent.id,
      address: formatAddress({ host: agent.hostname, port: agent.port }),
      state: formatAgentState(agent, Date.now()),
      waitsFor: agent.drain?.waitsFor && waitText(agent.drain.waitsFor),
      failedDrain: agent.drain?.failure?.join(" "),
      region: agent.domain?.fault_domain?.region.name,
      zone: agent.domain?.fault_domain?.zone.name,
      resources: agent.resources,
      allocated: agent.used_resources,
      revocable: formatRevocable(agent) || undefined,
      attributes: agent.attributes,
      tasks: agent.tasks.length === 0 ? "none" : agent.tasks,
    }),
  });
}

/** A user who may list agents need not have the right to list drains. */
async function fetchAgents(flags: OperatorFlags): Promise<AgentsState> {
  const state = await withUnreachable(await fetchAgentsState(flags), flags);
  const { drains } = await callLeader(clusterTarget(flags), "GET /tepui/v1/drains").catch(() => ({
    drains: [],
  }));
  const byAgent = new Map(drains.map((drain) => [drain.agentId, { drain }]));
  return { ...state, slaves: state.slaves.map((agent) => ({ ...agent, ...byAgent.get(agent.id) })) };
}

async function fetchWithTasks(flags: OperatorFlags) {
  const { slaves, frameworks } = await fetchAgents(flags);
  const byAgent = Map.groupBy(
    frameworks.flatMap(({ tasks }) => tasks),
    ({ slave_id }) => slave_id,
  );
  return slaves.map((agent) => ({ ...agent, tasks: (byAgent.get(agent.id) ?? []).map(({ name }) => name) }));
}

function addGpuCommands(command: Command): void {
  addForAgent(command, "gpus", "list an agent's GPUs, and why any are not offered").action(
    async (given: string, flags: GpuFlags) => listGpus(await addressOf(given, flags), flags),
  );
  const reason = { flags: "--reason <text>", description: "a note for the problem list" };
  const changes = [
    ["withdraw", "stop offering a GPU; a task that has it keeps running", [reason]],
    ["return", "resume offering a GPU that an operator has withdrawn", []],
  ] as const;
  for (const [action, description, settings] of changes)
    addForAgent(command, `${action}-gpu`, description, [...operatorSettings, ...settings])
      .argument("<gpu>", "the GPU's number or ID, as listed by tepui agents gpus")
      .action(async (given: string, gpu: string, flags: GpuFlags) =>
        changeGpu(await addressOf(given, flags), action, gpu, flags),
      );
}

async function addressOf(given: string, flags: OperatorFlags): Promise<string> {
  const state = await fetchAgentsState(flags);
  const agentId = resolveAgentId(given, state);
  const pid = state.slaves.find(({ id }) => id === agentId)?.pid;
  if (pid === undefined) throw new Error(`agent "${given}" not found or unreachable; see ${LIST_COMMAND}`);
  return pid.replace(/^.*@/, "");
}

function addForAgent(
  parent: Command,
  name: string,
  description: string,
  settings: readonly Setting[] = operatorSettings,
): Command {
  return withSettings(parent.command(name), settings)
    .description(description)
    .argument(...AGENT);
}

async function list(flags: OperatorFlags): Promise<void> {
  const state = await fetchAgents(flags);
  if (flags.json === true) printJson(state.slaves);
  else if (state.slaves.length === 0) print("No agents are registered.");
  else print(agentsTable(state, Date.now(), await networkStatuses(flags)));
  if (state.slaves.every(({ active, unreachable }) => active || unreachable)) return;
  const metrics = await sendToLeader(clusterTarget(flags), "GET", "/metrics").catch(() => "");
  const notice = delayedRemovalsNotice(metrics);
  if (notice !== undefined) printNotice(notice);
}

/** By agent id. Empty unless an agent has a subnet and the user may list the networks. */
async function networkStatuses(flags: OperatorFlags): Promise<ReadonlyMap<string, string>> {
  const { agents } = await fetchNetworks(flags).catch(() => ({ agents: [] }));
  if (agents.every(({ subnet }) => subnet === null)) return new Map();
  return new Map(agents.map(({ id, subnet, problem }) => [id, problem ?? subnet ?? ""]));
}

/** @param now milliseconds since the epoch */
export function agentsTable(
  { slaves, frameworks }: AgentsState,
  now: number,
  network: ReadonlyMap<string, string> = new Map(),
): readonly Line[] {
  const tasks = frameworks.flatMap((framework) => framework.tasks);
  return tableOf(slaves, {
    NAME: slaves.some(declaredName) && agentName,
    ID: ({ id }) => id,
    ADDRESS: ({ hostname, port }) => formatAddress({ host: hostname, port }),
    STATE: (agent) => formatAgentState(agent, now),
    TASKS: ({ id }) => tasks.filter(({ slave_id }) => slave_id === id).length,
    GPUS: slaves.some(formatGpus) && formatGpus,
    REVOCABLE: slaves.some(formatRevocable) && formatRevocable,
    NETWORK: network.size > 0 && (({ id }) => network.get(id) ?? ""),
  });
}

/** Such as `3/8 a100-sxm4-80gb`, with the allocated GPUs first. Empty without GPUs. */
function formatGpus({ resources, used_resources: used, attributes }: AgentRow): string {
  if (!resources?.gpus) return "";
  return `${used?.gpus ?? 0}/${resources.gpus} ${attributes?.[GPU_TYPE_ATTRIBUTE] ?? ""}`.trim();
}

/** Such as `1/4 CPUs, offered`, with the allocated CPUs first. Empty without oversubscription. */
function formatRevocable({ oversubscription, used_resources: used }: AgentRow): string {
  if (oversubscription === undefined) return "";
  return `${used?.cpus_revocable ?? 0}/${oversubscription.cpus} CPUs, ${GATE_TEXTS[oversubscription.gate]}`;
}

export function formatAgentState(agent: AgentRow, now: number): string {
  if (agent.unreachable === true) return "unreachable";
  const { drain_info: drain, estimated_drain_start_time_seconds: since = 0 } = agent;
  if (agent.drain !== undefined && isPreparing(agent.drain))
    return agent.drain.step === "volumes" ? "draining, moving volumes" : "draining, waiting for batch tasks";
  if (drain === undefined)
    return agent.deactivated ? "deactivated" : agent.active ? "active" : "disconnected";
  const seconds = Math.max(0, Math.round(now / 1_000 - since));
  const gone = drain.config.mark_gone === true ? ", then gone" : "";
  return drain.state === "DRAINED" ? "drained" : `draining for ${seconds} s${gone}`;
}

function updateAndList(type: string, fields: object = {}) {
  return async (given: string, flags: OperatorFlags): Promise<void> => {
    await updateAgent(type, given, fields, flags);
    await list(flags);
  };
}

async function release(given: string, flags: OperatorFlags): Promise<void> {
  const id = resolveAgentId(given, await fetchAgentsState(flags));
  await callLeader(clusterTarget(flags), "DELETE /tepui/v1/agent-holder", { query: { agent: id } });
  print(`Released ${id}. It will be bound to the next certificate that registers with this ID.`);
}
