// Turns `--allow RULE[=VALUE]` and `--deny RULE[=VALUE]` into changes to a workload policy.
import { InvalidArgumentError } from "commander";
import {
  isListField,
  type ListField,
  normalizeRuleValue,
  POLICY_FIELDS,
  type PolicyField,
} from "../../../access/policy-rules.ts";
import { RULE_NAMES, type WorkloadPolicy } from "../../../access/workload-policy.ts";

interface RuleFlag {
  readonly field: PolicyField;
  readonly values: readonly string[];
}

export const RULE_LIST = Object.values(RULE_NAMES).join(", ");

const EXAMPLE_VALUES: Readonly<Record<ListField, string>> = {
  capabilities: "NET_ADMIN",
  hostMounts: "/data",
  registries: "docker.io/library",
  sharedStorage: "nas.example.com",
};

/** @throws InvalidArgumentError */
export function parseRuleFlag(text: string): RuleFlag {
  const [given = "", ...rest] = text.split("=");
  const name = given.trim().toLowerCase().replaceAll("_", "-");
  const field = POLICY_FIELDS.find((each) => RULE_NAMES[each] === name || each.toLowerCase() === name);
  if (field === undefined)
    throw new InvalidArgumentError(`"${given}" is not a rule. The rules are ${RULE_LIST}.`);
  const values = rest
    .join("=")
    .split(",")
    .map((value) => value.trim())
    .filter((value) => value !== "");
  if (values.length > 0 && field !== "root" && !isListField(field))
    throw new InvalidArgumentError(`The rule ${name} takes no value: use --allow ${name} or --deny ${name}.`);
  return { field, values };
}

/** Returns the rules that the flags change. Denials apply first. @throws Error if a flag cannot take effect */
export function policyChanges(
  current: WorkloadPolicy,
  allowed: readonly string[],
  denied: readonly string[],
): Partial<WorkloadPolicy> {
  let changes: Partial<WorkloadPolicy> = {};
  for (const [flags, apply] of [
    [denied, deny],
    [allowed, allow],
  ] as const)
    for (const rule of flags.map(parseRuleFlag))
      changes = { ...changes, [rule.field]: apply({ ...current, ...changes }, rule) };
  return changes;
}

/** Naming a registry replaces the default of `*`, because adding to it would have no effect. */
function allow(policy: WorkloadPolicy, { field, values }: RuleFlag): unknown {
  if (field === "root") return values.join(",") || "all";
  if (!isListField(field)) return true;
  if (values.length === 0)
    throw new Error(
      `--allow ${RULE_NAMES[field]} needs a value, as in --allow ${RULE_NAMES[field]}=${EXAMPLE_VALUES[field]}`,
    );
  return [...(policy[field] ?? []).filter((value) => value !== "*"), ...values];
}

function deny(policy: WorkloadPolicy, { field, values }: RuleFlag): unknown {
  if (field === "root") {
    if (values.length > 0)
      throw new Error(
        "--deny root takes no value; to allow root only in containers, use --allow root=containers",
      );
    return "none";
  }
  if (!isListField(field)) return false;
  const removed = values.map((value) => normalizeRuleValue(field, value));
  const listed = policy[field] ?? [];
  const missing = removed.find((value) => !listed.includes(value));
  if (missing !== undefined)
    throw new Error(
      `the rule ${RULE_NAMES[field]} does not list ${missing}; it lists ${listed.join(", ") || "nothing"}`,
    );
  return removed.length === 0 ? [] : listed.filter((value) => !removed.includes(value));
}
