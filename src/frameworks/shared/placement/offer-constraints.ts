// Translates Marathon's placement constraints into those of the SDK.
import {
  clusterNetworkConstraints,
  type OfferConstraint,
  type OfferConstraintSubject,
} from "../../sdk/scheduler/offer-preferences.ts";
import type { AppConstraint, Constraint, Network } from "../definitions/types.ts";
import { networkNamesOf } from "./networks.ts";

/** The constraints on an agent that do not depend on other instances. */
export function agentConstraintsOf(
  constraints: readonly (Constraint | AppConstraint)[],
  networks: readonly Network[] | undefined,
): readonly OfferConstraint[] {
  const own = constraints.map(partsOf).map(([field = "", operator, value = ""]): OfferConstraint => {
    const subject = subjectOf(field);
    if (operator === "LIKE") return { ...subject, matches: value };
    if (operator === "UNLIKE") return { ...subject, notMatches: value };
    const isEquality = operator === "IS" || (operator === "CLUSTER" && value !== "");
    return isEquality ? { ...subject, equals: value } : { ...subject, exists: true };
  });
  return [...own, ...clusterNetworkConstraints(networkNamesOf(networks))];
}

const PSEUDOATTRIBUTES: ReadonlyMap<string, "hostname" | "region" | "zone"> = new Map([
  ["hostname", "hostname"],
  ["@hostname", "hostname"],
  ["@region", "region"],
  ["@zone", "zone"],
] as const);

export function subjectOf(field: string): OfferConstraintSubject {
  const agent = PSEUDOATTRIBUTES.get(field);
  return agent === undefined ? { attribute: field } : { agent };
}

export function partsOf(constraint: Constraint | AppConstraint): readonly (string | undefined)[] {
  return "fieldName" in constraint
    ? [constraint.fieldName, constraint.operator, constraint.value]
    : constraint;
}
