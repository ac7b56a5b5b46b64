// A request to simulate the most recent part of the log with other weights, quotas or preemption.

import { parseMillis, WEIGHT_MILLIS_MAX } from "../allocator/index.ts";
import { asId } from "../kernel/ids.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { splitList } from "../kernel/split-list.ts";
import type { QuotaAmounts, RoleQuota, RoleWeight } from "../state/events.ts";
import type { LogSlice } from "./history-reader.ts";

/** A null quota removes the role's quota. */
interface RolePolicies {
  readonly weights: readonly RoleWeight[];
  readonly quotas: readonly RoleQuota[];
  readonly settings: { readonly preemption?: boolean };
}

/** The simulation is not pure code, so the host provides it. Returns the view, or a message for the user. */
export type RunWhatif = (slice: LogSlice, policies: RolePolicies) => Promise<Result<object, string>>;

/**
 * Parses `weights=eng:2,ops:1` and `quotas=eng cpus:2/8,ops none`. `2/8` is the guarantee and the limit; either can be
 * omitted.
 */
export function parseRolePolicies(weights = "", quotas = "", preemption = ""): Result<RolePolicies, string> {
  const choice = preemption.trim().toLowerCase();
  if (!["", "true", "false"].includes(choice))
    return err(`Invalid preemption "${preemption}": expected true or false`);
  const settings = choice === "" ? {} : { preemption: choice === "true" };
  const policies = { weights: [] as RoleWeight[], quotas: [] as RoleQuota[], settings };
  for (const text of splitList(weights)) {
    const [, role = "", amount = ""] = /^(.+):([\d.]+)$/.exec(text) ?? [];
    const millis = parseMillis(amount);
    if (!millis.ok || millis.value < 1 || millis.value > WEIGHT_MILLIS_MAX)
      return err(`Invalid weight "${text}": expected the form role:2`);
    policies.weights.push({ role: asId(role), weightMillis: millis.value });
  }
  for (const text of splitList(quotas)) {
    const quota = parseQuota(text);
    if (quota === null)
      return err(`Invalid quota "${text}": expected the form "role cpus:2/8" or "role none"`);
    policies.quotas.push(quota);
  }
  return policies.weights.length + policies.quotas.length === 0 && choice === ""
    ? err("Specify at least one weight or quota, or preemption")
    : ok(policies);
}

function parseQuota(text: string): RoleQuota | null {
  const [role = "", ...amounts] = text.split(/\s+/);
  if (amounts.length === 1 && amounts[0] === "none") return { role: asId(role), quota: null };
  const guarantees: [string, number][] = [];
  const limits: [string, number][] = [];
  for (const amount of amounts) {
    const [, name = "", guaranteeText = "", limitText = ""] =
      /^([a-z]+):([\d.]*)(?:\/([\d.]*))?$/.exec(amount) ?? [];
    const [guarantee, limit] = [parseMillis(guaranteeText), parseMillis(limitText)];
    if (name === "" || !(guarantee.ok || limit.ok)) return null;
    if (guarantee.ok) guarantees.push([name, guarantee.value]);
    if (limit.ok) limits.push([name, limit.value]);
    if (guarantee.ok && limit.ok && guarantee.value > limit.value) return null;
  }
  const quota: QuotaAmounts = { guarantees: guarantees.sort(byName), limits: limits.sort(byName) };
  return amounts.length === 0 ? null : { role: asId(role), quota };
}

function byName([a]: readonly [string, number], [b]: readonly [string, number]): number {
  return a < b ? -1 : 1;
}
