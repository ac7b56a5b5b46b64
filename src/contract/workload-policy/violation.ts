// A violation of a namespace's workload policy, and its message.
import type { Namespace } from "../../access/namespaces.ts";
import type { RULE_NAMES } from "../../access/workload-policy.ts";

export type NamespacePolicy = Pick<Namespace, "name" | "policy" | "since">;
export type RuleName = (typeof RULE_NAMES)[keyof typeof RULE_NAMES];

export interface PolicyViolation {
  readonly rule: RuleName | "max";
  readonly message: string;
}

/** Something that a workload requests and the policy does not allow. */
export interface Denial {
  readonly rule: RuleName;
  /** Phrased to follow "does not allow". */
  readonly what: string;
  /** The value that `--allow RULE=VALUE` needs, for a rule that takes one. */
  readonly value?: string;
  /** What the user can change instead, in the imperative. */
  readonly remedy?: string;
}

/** Keeps status messages small, whatever the task contains. */
const QUOTED_CHARACTERS_MAX = 300;

export function violation(namespace: string, { rule, what, value, remedy }: Denial): PolicyViolation {
  const allow = value === undefined ? rule : `${rule}=${value.slice(0, QUOTED_CHARACTERS_MAX)}`;
  const ask = `a cluster operator to run: tepui namespace update ${namespace} --allow ${allow}`;
  const denied = `does not allow ${what.slice(0, QUOTED_CHARACTERS_MAX)} (rule ${rule})`;
  const hint = remedy === undefined ? `Ask ${ask}` : `${remedy}, or ask ${ask}`;
  return { rule, message: `The workload policy of namespace '${namespace}' ${denied}. ${hint}` };
}
