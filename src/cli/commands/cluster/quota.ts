// `tepui quota`: manages the resource guarantees and limits of roles.

import { Command } from "commander";
import { FORCE_HINT, INVALID_QUOTA_CONFIG } from "../../../kernel/quota-messages.ts";
import { RejectedError } from "../../client/http.ts";
import { clusterTarget, operatorQuery, operatorUpdate, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Amounts, formatAmounts, parseAmounts } from "../../flags/resource-amounts.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";

const LIST_COMMAND = "tepui quota list";

const setSettings = [
  {
    flags: "--guarantee <amounts>",
    description: 'resources guaranteed to the role, such as "cpus:10;mem:4G"; plain sizes are in MB',
    defaultText: "none",
    parse: parseAmounts,
  },
  {
    flags: "--limit <amounts>",
    description: "maximum resources of the role and its descendants; omitted resources are unlimited",
    defaultText: "none",
    parse: parseAmounts,
  },
  {
    flags: "--force",
    description:
      "set the quota even if the guarantees exceed the cluster's capacity or the role already exceeds the limit",
  },
  ...operatorSettings,
] as const satisfies readonly Setting[];

type SetFlags = FlagsOf<typeof setSettings>;

/** A role's quota, with amounts keyed by resource name. */
export interface QuotaView {
  readonly role: string;
  readonly guarantees: Amounts;
  readonly limits: Amounts;
  /** Allocated to or reserved by the role and its descendants. Excludes offers. */
  readonly consumed: Amounts;
}

export function quotaCommand(): Command {
  const command = new Command("quota").description("manage the resource guarantees and limits of roles");
  withSettings(command.command("list"), [watchSetting, ...operatorSettings])
    .description("list quotas and their consumption")
    .action(withWatch(list));
  addShow(command, operatorSettings, {
    noun: "quota",
    description: "show a role's guarantees, limits and consumption",
    argument: ["<role>", "name of the role"],
    fetch: fetchQuotas,
    namesOf: ({ role }) => [role],
  });
  withSettings(command.command("set"), setSettings)
    .description("set or replace a role's quota; conflicting offers are rescinded")
    .argument("<role>", "role name; its guarantees must cover those of its descendants")
    .action(set);
  withSettings(command.command("remove"), operatorSettings)
    .description("remove a role's guarantees and limits; the limits of its ancestors still apply")
    .argument("<role>", "name of the role")
    .action(remove);
  return command;
}

async function list(flags: OperatorFlags): Promise<void> {
  const quotas = await fetchQuotas(flags);
  const none = "No role has a quota. Set one with tepui quota set ROLE --limit cpus:10";
  printResult(flags, quotas, quotas.length === 0 ? none : quotaTable(quotas));
}

async function set(role: string, flags: SetFlags): Promise<void> {
  const { guarantee, limit, force = false } = flags;
  if (guarantee === undefined && limit === undefined) {
    throw new Error("specify --guarantee or --limit; to remove a quota, use tepui quota remove");
  }
  const config = { role, guarantees: guarantee && toScalars(guarantee), limits: limit && toScalars(limit) };
  const call = { type: "UPDATE_QUOTA", update_quota: { force, quota_configs: [config] } };
  await sendUpdate(call, flags);
  await list(flags);
}

async function remove(role: string, flags: OperatorFlags): Promise<void> {
  await sendUpdate({ type: "REMOVE_QUOTA", remove_quota: { role } }, flags, `; see ${LIST_COMMAND}`);
  if (flags.json !== true) print(`Removed the quota of role ${role}.`);
  else await list(flags);
}

/** @param hint follows a rejection */
async function sendUpdate(call: object, flags: OperatorFlags, hint = ""): Promise<void> {
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent: false, checkWith: LIST_COMMAND });
  } catch (error) {
    if (error instanceof RejectedError)
      throw new Error(formatQuotaError(error.message) + hint, { cause: error });
    throw error;
  }
}

const ERROR_PREFIX = new RegExp(`^(${INVALID_QUOTA_CONFIG}|Failed to remove quota): `);

/** Rewrites the master's error message in terms of this command's flags. */
export function formatQuotaError(text: string): string {
  return text.replace(ERROR_PREFIX, "").replace(FORCE_HINT, "use --force to set it anyway");
}

/** @throws Error if a request fails */
export async function fetchQuotas(flags: OperatorFlags): Promise<readonly QuotaView[]> {
  const target = clusterTarget(flags);
  const response = (await operatorQuery({ type: "GET_QUOTA" }, target)) as QuotaResponse;
  const { roles } = (await queryLeader("/roles", target)) as RolesResponse;
  const consumed = new Map(roles.map(({ name, quota }) => [name, quota.consumed]));
  return (response.get_quota?.status?.configs ?? []).map(({ role, guarantees = {}, limits = {} }) => ({
    role,
    guarantees: toAmounts(guarantees),
    limits: toAmounts(limits),
    consumed: consumed.get(role) ?? {},
  }));
}

type Scalars = Readonly<Record<string, { readonly value: number }>>;

interface QuotaResponse {
  readonly get_quota?: {
    readonly status?: {
      readonly configs?: readonly {
        readonly role: string;
        readonly guarantees?: Scalars;
        readonly limits?: Scalars;
      }[];
    };
  };
}

interface RolesResponse {
  readonly roles: readonly { readonly name: string; readonly quota: { readonly consumed: Amounts } }[];
}

export function quotaTable(quotas: readonly QuotaView[]): readonly Line[] {
  const rows = quotas.map(({ role, guarantees, limits, consumed }) => [
    role,
    formatAmounts(guarantees),
    formatAmounts(limits),
    formatAmounts(consumed),
  ]);
  return table(["ROLE", "GUARANTEED", "LIMIT", "CONSUMED"], rows);
}

function toScalars(amounts: Amounts): Scalars {
  return Object.fromEntries(Object.entries(amounts).map(([name, value]) => [name, { value }]));
}

function toAmounts(scalars: Scalars): Amounts {
  return Object.fromEntries(Object.entries(scalars).map(([name, { value }]) => [name, value]));
}
