// GET_QUOTA, UPDATE_QUOTA and the deprecated SET_QUOTA and REMOVE_QUOTA, with Mesos' error messages. The legacy
// `/quota` uses them too.

import { formatMillis, toMillis } from "../../allocator/index.ts";
import { NAME_CHARACTERS_MAX } from "../../allocator/limits.ts";
import { validateRole } from "../../contract/role-names.ts";
import type {
  MasterCallUpdateQuota,
  QuotaConfig,
  QuotaInfo,
  QuotaRequest,
  QuotaStatus,
  ValueScalar,
} from "../../contract/types.ts";
import { asId, compareText, type RoleName } from "../../kernel/ids.ts";
import { INVALID_QUOTA_CONFIG } from "../../kernel/quota-messages.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { sortedAmounts } from "../../kernel/sorted-amounts.ts";
import type { Outcome } from "../../master/types.ts";
import type { QuotaAmounts } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import { badRequest, empty, type Reply, text } from "../http/reply.ts";
import { QUOTA_AMOUNTS_MAX, QUOTAS_PER_CALL_MAX } from "../limits.ts";

type Amounts = QuotaAmounts["limits"];
type Scalars = Readonly<Record<string, ValueScalar>>;

/**
 * Returns all quotas sorted by role, including emptied ones, both as configs and in the older format without limits.
 */
export function quotaStatus({ allocator }: ClusterState): QuotaStatus {
  const configs = [...allocator.quotas.keys()].sort(compareText).map((role) => {
    const quota = allocator.roles.get(role)?.quota;
    return configOf(role, sortedAmounts(quota?.guarantees ?? []), sortedAmounts(quota?.limits ?? []));
  });
  return configs.length === 0 ? {} : { infos: configs.map(infoOf), configs };
}

function configOf(role: RoleName, guarantees: Amounts, limits: Amounts): QuotaConfig {
  return {
    role,
    ...(guarantees.length === 0 ? {} : { guarantees: scalarsOf(guarantees) }),
    ...(limits.length === 0 ? {} : { limits: scalarsOf(limits) }),
  };
}

function infoOf({ role, guarantees }: QuotaConfig): QuotaInfo {
  if (guarantees === undefined) return { role };
  const guarantee = Object.entries(guarantees).map(
    ([name, scalar]) => ({ name, type: "SCALAR", scalar }) as const,
  );
  return { role, guarantee };
}

/** @param target path and query, for redirects */
export async function updateQuota(
  context: ApiContext,
  { force = false, quota_configs = [] }: MasterCallUpdateQuota,
  target: string,
): Promise<Reply> {
  const quotas = parseConfigs(quota_configs);
  if (!quotas.ok) return badRequest(`${INVALID_QUOTA_CONFIG}: ${quotas.error}`);
  const outcome = await context.master.submit({ kind: "update-quotas", quotas: quotas.value, force });
  return replyToQuotaOutcome(context, outcome, target, (error) =>
    badRequest(`${INVALID_QUOTA_CONFIG}: ${error}`),
  );
}

/** The deprecated SET_QUOTA: the role must not have a quota yet, and the guarantee is also the limit. */
export async function setQuota(
  context: ApiContext,
  { role = "", guarantee = [], force = false }: QuotaRequest,
  target: string,
): Promise<Reply> {
  const invalid = (error: string) => badRequest(`Failed to validate set quota request: ${error}`);
  const error = validateRequest(role, guarantee);
  if (error !== null) return invalid(error);
  const guarantees = parseAmounts(
    Object.fromEntries(guarantee.map(({ name, scalar }) => [name, scalar ?? { value: 0 }])),
  );
  if (!guarantees.ok) return invalid(`QuotaInfo contains an invalid amount: ${guarantees.error}`);
  const outcome = await context.master.submit({
    kind: "set-quota",
    role: asId<RoleName>(role),
    guarantees: guarantees.value.filter(isNotZero),
    force,
  });
  return replyToQuotaOutcome(context, outcome, target, (rejection, exceedsCapacity) =>
    exceedsCapacity
      ? text(409, `Heuristic capacity check for set quota request failed: ${rejection}`)
      : invalid(rejection),
  );
}

/**
 * Returns the prefix of the error for a failed quota removal, which includes the path for the legacy endpoint.
 * @param target path and query
 */
export function removeQuotaErrorPrefix(target: string): string {
  const [, path] = /^(?:\/master)?(\/quota\b[^?]*)/.exec(target) ?? [];
  return path === undefined ? "Failed to remove quota" : `Failed to remove quota for path '/master${path}'`;
}

export async function removeQuota(context: ApiContext, role: string, target: string): Promise<Reply> {
  const outcome = await context.master.submit({ kind: "remove-quota", role: asId<RoleName>(role) });
  return replyToQuotaOutcome(context, outcome, target, (error) =>
    badRequest(`${removeQuotaErrorPrefix(target)}: ${error}`),
  );
}

async function replyToQuotaOutcome(
  context: ApiContext,
  outcome: Outcome,
  target: string,
  rejection: (error: string, exceedsCapacity: boolean) => Reply,
): Promise<Reply> {
  if (outcome.kind !== "rejected") return replyToOutcome(context, outcome, empty(200), target);
  const { code, message } = outcome.rejection;
  return confirmReply(context, rejection(message, code === "quota-beyond-capacity"), target);
}

function parseConfigs(
  configs: readonly QuotaConfig[],
): Result<readonly { readonly role: RoleName; readonly quota: QuotaAmounts }[], string> {
  const quotas = new Map<RoleName, QuotaAmounts>();
  for (const config of configs) {
    const quota = parseConfig(config);
    if (!quota.ok) return quota;
    quotas.set(asId<RoleName>(config.role), quota.value);
  }
  if (quotas.size > QUOTAS_PER_CALL_MAX)
    return err(`More than ${QUOTAS_PER_CALL_MAX} quotas at once (QUOTAS_PER_CALL_MAX)`);
  return ok([...quotas].map(([role, quota]) => ({ role, quota })));
}

/** A guarantee of zero is dropped, but a limit of zero is a real limit. */
export function parseConfig({
  role,
  guarantees = {},
  limits = {},
}: QuotaConfig): Result<QuotaAmounts, string> {
  const error = validateRole(role);
  if (error !== null) return err(`Invalid 'QuotaConfig.role': ${error}`);
  const guaranteed = parseAmounts(guarantees);
  if (!guaranteed.ok) return err(`Invalid guarantee configuration ${guaranteed.error}`);
  const limited = parseAmounts(limits);
  if (!limited.ok) return err(`Invalid limit configuration ${limited.error}`);
  const limitOf = new Map(limited.value);
  if (guaranteed.value.some(([name, millis]) => millis > (limitOf.get(name) ?? millis))) {
    const [guaranteesText, limitsText] = [formatAmounts(guaranteed.value), formatAmounts(limited.value)];
    return err(
      `'QuotaConfig.guarantees' ${guaranteesText} is not contained within the 'QuotaConfig.limits' ${limitsText}`,
    );
  }
  return ok({ guarantees: guaranteed.value.filter(isNotZero), limits: limited.value });
}

/** Returns the amounts sorted by name, or an error that names the invalid amount. */
function parseAmounts(scalars: Scalars): Result<Amounts, string> {
  const amounts = new Map<string, number>();
  for (const [name, { value }] of Object.entries(scalars)) {
    const millis = toMillis(value);
    if (!millis.ok) return err(`{'${name.slice(0, NAME_CHARACTERS_MAX)}': ${value}}: ${millis.error}`);
    if (name === "" || name.length > NAME_CHARACTERS_MAX) {
      return err(
        `{'${name.slice(0, NAME_CHARACTERS_MAX)}': ${value}}: the name must have 1 to ${NAME_CHARACTERS_MAX} characters`,
      );
    }
    amounts.set(name, millis.value);
  }
  if (amounts.size > QUOTA_AMOUNTS_MAX)
    return err(`of ${amounts.size} amounts: ${QUOTA_AMOUNTS_MAX} are allowed (QUOTA_AMOUNTS_MAX)`);
  return ok(sortedAmounts(amounts));
}

/** Validates a SET_QUOTA request. */
function validateRequest(role: string, guarantee: NonNullable<QuotaRequest["guarantee"]>): string | null {
  if (role === "") return "QuotaInfo must specify a role";
  const error = validateRole(role);
  if (error !== null) return `QuotaInfo with invalid role: ${error}`;
  if (guarantee.length === 0) return "QuotaInfo with empty 'guarantee'";
  const names = new Set<string>();
  for (const { name, type, reservation, reservations, disk, revocable } of guarantee) {
    if (reservation !== undefined || (reservations ?? []).length > 0) {
      return "QuotaInfo must not contain any ReservationInfo";
    }
    if (disk !== undefined) return "QuotaInfo must not contain DiskInfo";
    if (revocable !== undefined) return "QuotaInfo must not contain RevocableInfo";
    if (type !== "SCALAR") return "QuotaInfo must not include non-scalar resources";
    if (names.has(name)) return `QuotaInfo contains duplicate resource name '${name}'`;
    names.add(name);
  }
  return null;
}

function isNotZero([, millis]: readonly [string, number]): boolean {
  return millis > 0;
}

function scalarsOf(amounts: Amounts): Scalars {
  return Object.fromEntries(amounts.map(([name, millis]) => [name, { value: millis / 1_000 }]));
}

function formatAmounts(amounts: Amounts): string {
  return `{ ${amounts.map(([name, millis]) => `${name}: ${formatMillis(millis)}`).join(", ")} }`;
}
