// `tepui agents`: lists agents and takes them out of service (deactivate, drain, mark gone).
import { setTimeout as sleep } from "node:timers/promises";
import { Command, InvalidArgumentError } from "commander";
import { addressText } from "../kernel/address.ts";
import { RejectedError } from "./client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader, sendToLeader } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { invite, inviteSettings } from "./invite.ts";
import { type Setting, withSettings } from "./settings.ts";
import { table } from "./table.ts";
import { type Line, print, printJson, tell } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

const LOOK = "tepui agents list";
const POLL_MS = 250;

/** The fields of the `/state` response that this command reads. */
export interface AgentsState {
  readonly slaves: readonly AgentRow[];
  readonly unreachable_slaves?: number;
  readonly frameworks: readonly { readonly tasks: readonly { readonly slave_id: string }[] }[];
}

export interface AgentRow {
  readonly id: string;
  readonly hostname: string;
  readonly port: number;
  readonly active: boolean;
  /** Mesos omits unreachable agents from `/state`; `list` adds them. */
  readonly unreachable?: true;
  readonly deactivated: boolean;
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
}

const WHICH = "<agent>";
const WHICH_TEXT = "agent ID or its last part (S3), host:port, or hostname if the host has only one agent";

const drainSettings: readonly Setting[] = [
  ...operatorSettings,
  {
    flags: "--max-grace <seconds>",
    description: "upper limit on each task's kill grace period",
    parse: parseSeconds,
  },
  { flags: "--mark-gone", description: "mark the agent as permanently gone once it is drained" },
  {
    flags: "--wait <seconds>",
    description: "wait up to this long for the drain to finish",
    parse: parseSeconds,
  },
];

export function agentsCommand(): Command {
  const command = new Command("agents").description("list, invite, deactivate and drain agents");
  add(command, "list", "list agents with their state and number of tasks", [
    watchSetting,
    ...operatorSettings,
  ]).action(watched(list));
  withSettings(
    command
      .command("invite")
      .description("print the command that joins a new agent to the cluster")
      .action(invite),
    inviteSettings,
  );
  add(command, "deactivate", "stop offering an agent's resources; its tasks keep running")
    .argument(WHICH, WHICH_TEXT)
    .action((which: string, flags: OperatorFlags) => order("DEACTIVATE_AGENT", which, {}, flags, true));
  add(command, "reactivate", "resume offering the resources of a deactivated or drained agent")
    .argument(WHICH, WHICH_TEXT)
    .action((which: string, flags: OperatorFlags) => order("REACTIVATE_AGENT", which, {}, flags, false));
  add(
    command,
    "drain",
    "deactivate an agent and kill its tasks, so that frameworks can reschedule them; run it again to change " +
      "the options of a drain in progress",
    drainSettings,
  )
    .argument(WHICH, WHICH_TEXT)
    .action(drain);
  add(
    command,
    "mark-gone",
    "mark an agent as permanently gone; its tasks become TASK_GONE_BY_OPERATOR, and it is shut down if still connected",
  )
    .alias("gone")
    .argument(WHICH, WHICH_TEXT)
    .action((which: string, flags: OperatorFlags) => order("MARK_AGENT_GONE", which, {}, flags, true));
  add(
    command,
    "release",
    "unbind an agent ID from its certificate, so that a reinstalled host can reuse the ID",
  )
    .argument(WHICH, WHICH_TEXT)
    .action(release);
  return command;
}

function add(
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
  const state = await withUnreachable(await agentsState(flags), flags);
  if (flags.json === true) printJson(state.slaves);
  else print(state.slaves.length === 0 ? "No agents are registered." : agentsTable(state, Date.now()));
}

async function withUnreachable(state: AgentsState, flags: OperatorFlags): Promise<AgentsState> {
  if ((state.unreachable_slaves ?? 0) === 0) return state;
  const path = "/tepui/v1/history/agents?state=unreachable&limit=1000";
  const response = await queryLeader(path, clusterTarget(flags)).catch((error: Error) => {
    tell(`cannot list ${state.unreachable_slaves} unreachable agents: ${error.message}`);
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
export function agentsTable({ slaves, frameworks }: AgentsState, now: number): readonly Line[] {
  const tasks = frameworks.flatMap((framework) => framework.tasks);
  const rows = slaves.map((agent) => [
    agent.id,
    addressText({ host: agent.hostname, port: agent.port }),
    stateText(agent, now),
    String(tasks.filter(({ slave_id }) => slave_id === agent.id).length),
  ]);
  return table(["ID", "ADDRESS", "STATE", "TASKS"], rows);
}

export function stateText(agent: AgentRow, now: number): string {
  if (agent.unreachable === true) return "unreachable";
  const { drain_info: drain, estimated_drain_start_time_seconds: since = 0 } = agent;
  if (drain === undefined)
    return agent.deactivated ? "deactivated" : agent.active ? "active" : "disconnected";
  const seconds = Math.max(0, Math.round(now / 1_000 - since));
  const gone = drain.config.mark_gone === true ? ", then gone" : "";
  return drain.state === "DRAINED" ? "drained" : `draining for ${seconds} s${gone}`;
}

async function drain(which: string, flags: DrainFlags): Promise<void> {
  const { maxGrace, markGone = false, wait } = flags;
  const grace = maxGrace === undefined ? {} : { max_grace_period: durationOf(maxGrace) };
  const more = { ...grace, ...(markGone ? { mark_gone: true } : {}) };
  const agentId = await carryOut("DRAIN_AGENT", which, more, flags, true);
  if (wait !== undefined) await drained(agentId, flags, performance.now() + wait * 1_000);
  await list(flags);
}

/** Converts to a google.protobuf.Duration. */
export function durationOf(seconds: number): { readonly seconds: number; readonly nanos: number } {
  const whole = Math.floor(seconds);
  return { seconds: whole, nanos: Math.round((seconds - whole) * 1_000) * 1_000_000 };
}

async function order(
  type: string,
  which: string,
  more: object,
  flags: OperatorFlags,
  idempotent: boolean,
): Promise<void> {
  await carryOut(type, which, more, flags, idempotent);
  await list(flags);
}

async function carryOut(
  type: string,
  which: string,
  more: object,
  flags: OperatorFlags,
  idempotent: boolean,
): Promise<string> {
  const id = idOf(which, await withUnreachable(await agentsState(flags), flags));
  const call = { type, [type.toLowerCase()]: { agent_id: { value: id }, ...more } };
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent, checkWith: LOOK });
  } catch (error) {
    if (!(error instanceof RejectedError && error.code === "agent-not-found")) throw error;
    throw new Error(`agent "${which}" not found; see ${LOOK}`, { cause: error });
  }
  return id;
}

/** A name that matches no agent is treated as an ID. @throws Error if the name is ambiguous */
export function idOf(which: string, { slaves }: AgentsState): string {
  const namesOf = ({ id, hostname: host, port }: AgentRow) => [id, host, addressText({ host, port })];
  const called = slaves.filter((agent) => namesOf(agent).includes(which));
  const named = called.length > 0 ? called : slaves.filter(({ id }) => id.endsWith(`-${which}`));
  if (named.length < 2) return named[0]?.id ?? which;
  throw new Error(
    `"${which}" matches ${named.length} agents; use an ID (${named.map(({ id }) => id).join(", ")})`,
  );
}

async function release(which: string, flags: OperatorFlags): Promise<void> {
  const id = idOf(which, await agentsState(flags));
  const query = new URLSearchParams({ agent: id });
  await sendToLeader(clusterTarget(flags), "DELETE", `/tepui/v1/agent-holder?${query}`);
  print(`Released ${id}. It will be bound to the next certificate that registers with this ID.`);
}

async function drained(agentId: string, flags: OperatorFlags, deadlineMs: number): Promise<void> {
  for (;;) {
    const agent = (await agentsState(flags)).slaves.find(({ id }) => id === agentId);
    if (agent === undefined || agent.drain_info?.state === "DRAINED") return;
    if (performance.now() > deadlineMs) {
      throw new Error(
        `timed out waiting for agent ${agentId} to drain; check with ${LOOK}, or run the command again to keep waiting`,
      );
    }
    await sleep(POLL_MS);
  }
}

async function agentsState(flags: OperatorFlags): Promise<AgentsState> {
  return (await queryLeader("/state", clusterTarget(flags))) as AgentsState;
}
