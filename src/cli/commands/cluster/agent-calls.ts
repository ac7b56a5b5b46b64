import type { Label, Resource } from "../../../contract/types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import type { DrainStatus } from "../../../kernel/agents/drain-run.ts";
import { declaredName, isCalled, NAME_ATTRIBUTE } from "../../../kernel/agents/name.ts";
import type { Gate } from "../../../kernel/agents/oversubscription.ts";
import { RejectedError } from "../../client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader } from "../../client/masters.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { printNotice } from "../../output/terminal.ts";

export const LIST_COMMAND = "tepui agents list";

/** The fields of the `/state` response that this command reads. */
export interface AgentsState {
  readonly frameworks: readonly { readonly tasks: readonly TaskRow[] }[];
  readonly slaves: readonly AgentRow[];
  readonly unreachable_slaves?: number;
}

interface TaskRow {
  readonly slave_id: string;
  readonly name?: string;
  readonly state?: string;
  readonly labels?: readonly Label[];
}

export interface AgentRow {
  readonly id: string;
  readonly pid?: string;
  readonly active: boolean;
  readonly deactivated: boolean;
  readonly reserved_resources_full?: Readonly<Record<string, readonly Resource[]>>;
  /** Added by `show` and `list` during a drain. */
  readonly drain?: DrainStatus;
  readonly hostname: string;
  readonly port: number;
  readonly resources?: { readonly gpus?: number };
  readonly used_resources?: { readonly gpus?: number; readonly cpus_revocable?: number };
  readonly oversubscription?: { readonly cpus: number; readonly mem: number; readonly gate: Gate };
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

export async function updateAgent(
  type: string,
  given: string,
  fields: object,
  flags: OperatorFlags,
): Promise<void> {
  const state = await withUnreachable(await fetchAgentsState(flags), flags);
  const id = resolveAgentId(given, state, ({ deactivated }) => type === "REACTIVATE_AGENT" && deactivated);
  const call = { type, [type.toLowerCase()]: { agent_id: { value: id }, ...fields } };
  const idempotent = type === "MARK_AGENT_GONE";
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent, checkWith: LIST_COMMAND });
  } catch (error) {
    if (!(error instanceof RejectedError && error.code === "agent-not-found")) throw error;
    throw new Error(`agent "${given}" not found; see ${LIST_COMMAND}`, { cause: error });
  }
}

/**
 * A name that matches no agent is treated as an ID.
 * @param isPreferred chooses among the agents that share the name
 * @throws Error if the name is ambiguous
 */
export function resolveAgentId(
  given: string,
  { slaves }: AgentsState,
  isPreferred = (_: AgentRow) => false,
): string {
  const text = given.trim();
  const exact = slaves.filter(
    (agent) =>
      agent.id === text ||
      isCalled(agent, text) ||
      formatAddress({ host: agent.hostname, port: agent.port }).toLowerCase() === text.toLowerCase(),
  );
  const named = exact.length > 0 ? exact : slaves.filter(({ id }) => id.endsWith(`-${text}`));
  const matches = named.some(isPreferred) ? named.filter(isPreferred) : named;
  if (matches.length < 2) return matches[0]?.id ?? given;
  const names = new Set(matches.flatMap((agent) => declaredName(agent) ?? []));
  const choices =
    names.size === matches.length
      ? `a name (${[...names].join(", ")})`
      : `an ID (${matches.map(({ id }) => id).join(", ")})`;
  throw new Error(`"${given}" matches ${matches.length} agents; use ${choices}`);
}

export async function fetchAgentsState(flags: OperatorFlags): Promise<AgentsState> {
  return (await queryLeader("/state", clusterTarget(flags))) as AgentsState;
}

export async function withUnreachable(state: AgentsState, flags: OperatorFlags): Promise<AgentsState> {
  if ((state.unreachable_slaves ?? 0) === 0) return state;
  const path = "/tepui/v1/history/agents?state=unreachable&limit=1000";
  const { rows } = await queryLeader(path, clusterTarget(flags)).catch((error: Error) => {
    printNotice(`cannot list ${state.unreachable_slaves} unreachable agents: ${error.message}`);
    return { rows: [] };
  });
  const unreachable = rows.map(
    ({ id, host, port, name }): AgentRow => ({
      id,
      hostname: host,
      port,
      ...(name !== undefined && { attributes: { [NAME_ATTRIBUTE]: name } }),
      active: false,
      deactivated: false,
      unreachable: true,
    }),
  );
  return { ...state, slaves: [...state.slaves, ...unreachable] };
}
