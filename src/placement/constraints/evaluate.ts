// Evaluates offer constraints against an agent with Mesos' semantics: text predicates hold for non-text attributes, and
// only negative predicates hold for missing attributes.
import type { AgentProperties, AttributeConstraint, Predicate, RoleConstraints, Selector } from "./model.ts";

/** Whether the regex matches the whole text; null if the regex is invalid. */
export type MatchText = (regex: string, text: string) => boolean | null;

export type SelectedValue =
  | { readonly kind: "missing" }
  | { readonly kind: "text"; readonly text: string }
  /** A scalar, ranges or a set. */
  | { readonly kind: "not-text" };

/** An unsatisfied constraint and the agent's actual value. */
export interface ConstraintFailure {
  readonly constraint: AttributeConstraint;
  readonly value: SelectedValue;
}

export function satisfies(constraints: RoleConstraints, agent: AgentProperties, matches: MatchText): boolean {
  return constraints.some((group) => group.every((constraint) => holds(constraint, agent, matches)));
}

/** Returns the first unsatisfied constraint of each group, or an empty list if any group is satisfied. */
export function findConstraintFailures(
  constraints: RoleConstraints,
  agent: AgentProperties,
  matches: MatchText,
): readonly ConstraintFailure[] {
  const failures: ConstraintFailure[] = [];
  for (const group of constraints) {
    const failed = group.find((constraint) => !holds(constraint, agent, matches));
    if (failed === undefined) return [];
    failures.push({ constraint: failed, value: selectedValue(failed.selector, agent) });
  }
  return failures;
}

function holds(
  { selector, predicate }: AttributeConstraint,
  agent: AgentProperties,
  matches: MatchText,
): boolean {
  const value = selectedValue(selector, agent);
  switch (value.kind) {
    case "missing":
      return HOLDS_WHEN_MISSING.has(predicate.kind);
    case "not-text":
      return predicate.kind !== "not-exists";
    case "text":
      return holdsForText(predicate, value.text, matches);
  }
}

const HOLDS_WHEN_MISSING: ReadonlySet<Predicate["kind"]> = new Set([
  "not-exists",
  "text-not-equals",
  "text-not-matches",
]);

/** An invalid regex fails both `text-matches` and `text-not-matches`, so the agent is excluded. */
function holdsForText(predicate: Predicate, text: string, matches: MatchText): boolean {
  switch (predicate.kind) {
    case "exists":
      return true;
    case "not-exists":
      return false;
    case "text-equals":
      return text === predicate.value;
    case "text-not-equals":
      return text !== predicate.value;
    case "text-matches":
      return matches(predicate.regex, text) === true;
    case "text-not-matches":
      return matches(predicate.regex, text) === false;
  }
}

export function selectedText(selector: Selector, agent: AgentProperties): string | null {
  const value = selectedValue(selector, agent);
  return value.kind === "text" ? value.text : null;
}

function selectedValue(selector: Selector, agent: AgentProperties): SelectedValue {
  if (selector.kind !== "attribute") return textOrMissing(agent[selector.kind]);
  const attribute = agent.attributes.find(({ name }) => name === selector.name);
  if (attribute === undefined) return { kind: "missing" };
  return attribute.text === null ? { kind: "not-text" } : { kind: "text", text: attribute.text };
}

function textOrMissing(text: string | null): SelectedValue {
  return text === null ? { kind: "missing" } : { kind: "text", text };
}
