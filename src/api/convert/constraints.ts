// Converts offer constraints between the wire format and the state. Validation errors match Mesos' exactly.

import {
  type AttributeConstraint,
  type Predicate,
  type RegexLimits,
  type RoleConstraints,
  type Selector,
  validateRegex,
} from "../../allocator/index.ts";
import type {
  SchedulerAttributeConstraint,
  SchedulerAttributeConstraintPredicate,
  SchedulerAttributeConstraintSelector,
  SchedulerOfferConstraints,
  SchedulerOfferConstraintsRoleConstraints,
} from "../../contract/types.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { CONSTRAINTS_COUNT_MAX, REGEXES_CHARACTERS_MAX } from "../../placement/constraints/limits.ts";
import { validateTaskRegex } from "../../placement/constraints/regex.ts";
import type { OfferConstraints } from "../../state/model.ts";

const NO_SELECTOR =
  "Exactly one of 'AttributeConstraint::Selector::name' or" +
  " 'AttributeConstraint::Selector::pseudoattribute_type' must be set";

/** Returns undefined if the call has no constraints for any role. */
export function constraintsFromWire(
  wire: SchedulerOfferConstraints | undefined,
  limits: RegexLimits,
): Result<OfferConstraints | undefined, string> {
  const roles = Object.entries(wire?.role_constraints ?? {});
  const sizeError = validateSize(roles.map(([, constraints]) => constraints));
  if (sizeError !== null) return invalid(sizeError);
  const parsed: { readonly role: RoleName; readonly constraints: RoleConstraints }[] = [];
  for (const [role, constraints] of roles) {
    const groups = parseGroups(role, constraints, (regex) => validateRegex(regex, limits));
    if (!groups.ok) return invalid(groups.error);
    parsed.push({ role: asId<RoleName>(role), constraints: groups.value });
  }
  return ok(parsed.length === 0 ? undefined : parsed);
}

/**
 * Converts the constraints of a REQUEST call's requests, which share the size limits.
 * @param stated those of the previous call, whose regexes are not compiled again
 */
export function constraintListFromWire(
  list: readonly (SchedulerOfferConstraintsRoleConstraints | undefined)[],
  stated: readonly AttributeConstraint[],
): Result<readonly (RoleConstraints | null)[], string> {
  const sizeError = validateSize(list.filter((each) => each !== undefined));
  if (sizeError !== null) return invalid(sizeError);
  const seen = new Set(stated.flatMap(({ predicate }) => ("regex" in predicate ? predicate.regex : [])));
  const validate = (regex: string) => {
    const error = seen.has(regex) ? null : validateTaskRegex(regex);
    seen.add(regex);
    return error;
  };
  const parsed: (RoleConstraints | null)[] = [];
  for (const [index, wire] of list.entries()) {
    const groups = wire === undefined ? ok(null) : parseGroups(`of request ${index}`, wire, validate);
    if (!groups.ok) return invalid(groups.error);
    parsed.push(groups.value);
  }
  return ok(parsed);
}

export function constraintsToWire(constraints: OfferConstraints | undefined): SchedulerOfferConstraints {
  if (constraints === undefined) return {};
  const roles = constraints.map(({ role, constraints: groups }) => [
    role,
    { groups: groups.map((group) => ({ attribute_constraints: group.map(constraintToWire) })) },
  ]);
  return { role_constraints: Object.fromEntries(roles) };
}

function invalid(error: string): Result<never, string> {
  return err(`Offer constraints are not valid: ${error}`);
}

function parseGroups(
  role: string,
  { groups = [] }: SchedulerOfferConstraintsRoleConstraints,
  validate: (regex: string) => string | null,
): Result<RoleConstraints, string> {
  if (groups.length === 0) {
    return err(
      `'OfferConstraints::role_constraints' has an empty 'RoleConstraints::groups' for role ${role}`,
    );
  }
  const parsed: (readonly AttributeConstraint[])[] = [];
  for (const { attribute_constraints = [] } of groups) {
    if (attribute_constraints.length === 0) return err(emptyGroupError(role));
    const group: AttributeConstraint[] = [];
    for (const constraint of attribute_constraints) {
      const converted = parseConstraint(constraint, validate);
      if (!converted.ok)
        return err(`A role ${role} has an invalid 'AttributeConstraint': ${converted.error}`);
      group.push(converted.value);
    }
    parsed.push(group);
  }
  return ok(parsed);
}

/** The missing space is in Mesos' message too. */
function emptyGroupError(role: string): string {
  return `'OfferConstraints::RoleConstraints::groups' for role ${role}contains an empty RoleConstraints::Group`;
}

function parseConstraint(
  { selector, predicate }: SchedulerAttributeConstraint,
  validate: (regex: string) => string | null,
): Result<AttributeConstraint, string> {
  const selected = parseSelector(selector);
  if (!selected.ok) return selected;
  const converted = parsePredicate(predicate);
  if (converted === null) return err("Unknown predicate type");
  const error = "regex" in converted ? validate(converted.regex) : null;
  return error === null ? ok({ selector: selected.value, predicate: converted }) : err(error);
}

function parseSelector({
  attribute_name,
  pseudoattribute_type,
}: SchedulerAttributeConstraintSelector): Result<Selector, string> {
  if (attribute_name !== undefined) return ok({ kind: "attribute", name: attribute_name });
  switch (pseudoattribute_type) {
    case undefined:
      return err(NO_SELECTOR);
    case "HOSTNAME":
      return ok({ kind: "hostname" });
    case "REGION":
      return ok({ kind: "region" });
    case "ZONE":
      return ok({ kind: "zone" });
    default:
      return err("Unknown pseudoattribute type");
  }
}

function parsePredicate(wire: SchedulerAttributeConstraintPredicate): Predicate | null {
  if (wire.exists !== undefined) return { kind: "exists" };
  if (wire.not_exists !== undefined) return { kind: "not-exists" };
  if (wire.text_equals !== undefined) return { kind: "text-equals", value: wire.text_equals.value };
  if (wire.text_not_equals !== undefined) {
    return { kind: "text-not-equals", value: wire.text_not_equals.value };
  }
  if (wire.text_matches !== undefined) return { kind: "text-matches", regex: wire.text_matches.regex };
  if (wire.text_not_matches !== undefined) {
    return { kind: "text-not-matches", regex: wire.text_not_matches.regex };
  }
  return null;
}

/** Checks Tepui's own size limits before any regular expression is compiled. */
function validateSize(all: readonly SchedulerOfferConstraintsRoleConstraints[]): string | null {
  const constraints = all
    .flatMap(({ groups = [] }) => groups)
    .flatMap(({ attribute_constraints = [] }) => attribute_constraints);
  if (constraints.length > CONSTRAINTS_COUNT_MAX)
    return `more than ${CONSTRAINTS_COUNT_MAX} constraints (CONSTRAINTS_COUNT_MAX)`;
  const regexes = new Set(
    constraints.flatMap(({ predicate }) => {
      const { regex } = predicate.text_matches ?? predicate.text_not_matches ?? {};
      return regex === undefined ? [] : [regex];
    }),
  );
  let characters = 0;
  for (const regex of regexes) characters += regex.length;
  if (characters <= REGEXES_CHARACTERS_MAX) return null;
  return `regular expressions of more than ${REGEXES_CHARACTERS_MAX} characters together (REGEXES_CHARACTERS_MAX)`;
}

function constraintToWire({ selector, predicate }: AttributeConstraint): SchedulerAttributeConstraint {
  return { selector: selectorToWire(selector), predicate: predicateToWire(predicate) };
}

const PSEUDOATTRIBUTES = { hostname: "HOSTNAME", region: "REGION", zone: "ZONE" } as const;

function selectorToWire(selector: Selector): SchedulerAttributeConstraintSelector {
  return selector.kind === "attribute"
    ? { attribute_name: selector.name }
    : { pseudoattribute_type: PSEUDOATTRIBUTES[selector.kind] };
}

function predicateToWire(predicate: Predicate): SchedulerAttributeConstraintPredicate {
  switch (predicate.kind) {
    case "exists":
      return { exists: {} };
    case "not-exists":
      return { not_exists: {} };
    case "text-equals":
      return { text_equals: { value: predicate.value } };
    case "text-not-equals":
      return { text_not_equals: { value: predicate.value } };
    case "text-matches":
      return { text_matches: { regex: predicate.regex } };
    case "text-not-matches":
      return { text_not_matches: { regex: predicate.regex } };
  }
}
