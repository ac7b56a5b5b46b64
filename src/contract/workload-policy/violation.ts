// A violation of a namespace's workload policy, and its message.
import type { Namespace } from "../../access/namespaces.ts";
import type { RULE_NAMES } from "../../access/workload-policy.ts";
import { takeInTurns } from "../../kernel/lists.ts";

export type NamespacePolicy = Pick<Namespace, "name" | "policy" | "since">;
export type RuleName = (typeof RULE_NAMES)[keyof typeof RULE_NAMES];

export interface PolicyViolation {
  /** That of the first denial. */
  readonly rule: RuleName | "max" | "priority" | "time-limit" | "unix-users";
  readonly message: string;
  /** Empty if no `--allow` would help. */
  readonly denials: readonly Denial[];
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

/** These keep status messages small, whatever the task contains. */
const QUOTED_CHARACTERS_MAX = 300;
const QUOTED_DENIALS_MAX = 32;

/** Joins the results of several checks. */
export function allDenials(...results: readonly (Denial | null | readonly Denial[])[]): readonly Denial[] {
  return results.flatMap((result) => result ?? []);
}

/** A task without an image gets root and the host network by default. Its user has probably only forgotten the image. */
export function withoutImplied(denials: readonly Denial[], rule: "root" | "host-network"): readonly Denial[] {
  return denials[0]?.rule === "plain-processes" ? denials.filter((each) => each.rule !== rule) : denials;
}

/** The message names the denials, and one command that allows them. */
export function violation(namespace: string, first: Denial, others: readonly Denial[] = []): PolicyViolation {
  const denials = [first, ...others];
  const advised = withoutImplied(denials, "root");
  const named = withoutImplied(advised, "host-network");
  const remedies = [...new Set(quoted(named).flatMap(({ remedy }) => remedy ?? []))];
  const ask = grantRequest(namespace, advised);
  const only = first.remedy === undefined ? `Ask ${ask}` : `${first.remedy}, or ask ${ask}`;
  const hints = quoted(named).length === 1 ? [only] : [...remedies, `To allow all of them, ask ${ask}`];
  return { rule: first.rule, message: [describeDenials(namespace, named), ...hints].join(". "), denials };
}

export function violationOf(namespace: string, denials: readonly Denial[]): PolicyViolation | null {
  const [first] = denials;
  return first === undefined ? null : violation(namespace, first, denials.slice(1));
}

/** One violation for all tasks of a workload. An exceeded limit is reported only if no rule is missing. */
export function mergeViolations(
  namespace: string,
  violations: readonly (PolicyViolation | null)[],
): PolicyViolation | null {
  const denials = violations.flatMap((each) => each?.denials ?? []);
  return violationOf(namespace, denials) ?? violations.find((each) => each !== null) ?? null;
}

export function describeDenials(namespace: string, denials: readonly Denial[]): string {
  const rules = [...Map.groupBy(quoted(denials), ({ rule }) => rule)].map(
    ([rule, each]) =>
      `${each.map(({ what }) => what.slice(0, QUOTED_CHARACTERS_MAX)).join(", ")} (rule ${rule})`,
  );
  return `The workload policy of namespace '${namespace}' does not allow ${rules.join("; ")}`;
}

/** Phrased to follow "ask". */
export function grantRequest(namespace: string, denials: readonly Denial[]): string {
  const flags = new Set(
    denials.map(({ rule, value }) =>
      value === undefined ? rule : `${rule}=${value.slice(0, QUOTED_CHARACTERS_MAX)}`,
    ),
  );
  // The rule root has only one value.
  if (flags.has("root=all")) flags.delete("root=containers");
  const words = takeInTurns([...flags], QUOTED_DENIALS_MAX, (flag) => flag.split("=")[0]).map(shellWord);
  return `a cluster operator to run: tepui namespace update ${namespace} --allow ${words.join(" --allow ")}`;
}

function quoted(denials: readonly Denial[]): readonly Denial[] {
  const distinct = new Map(denials.map((each) => [each.what, each]));
  return takeInTurns([...distinct.values()], QUOTED_DENIALS_MAX, ({ rule }) => rule);
}

/** A user chooses the value, and an operator pastes it into a shell. */
function shellWord(text: string): string {
  return /^[\w=/.:@+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
