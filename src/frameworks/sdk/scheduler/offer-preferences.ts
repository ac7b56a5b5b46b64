// A framework's offer preferences, and their conversion to Mesos' offer constraints and offer filters.

import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../../contract/cluster-network.ts";
import type {
  FrameworkInfo,
  SchedulerAttributeConstraint,
  SchedulerAttributeConstraintPredicate,
  SchedulerOfferConstraints,
  SchedulerOfferConstraintsRoleConstraints,
} from "../../../contract/types.ts";
import { GPU_TYPE_ATTRIBUTE, gpuTypePattern } from "../../../kernel/agents/gpu-type.ts";
import { POOL_ATTRIBUTE } from "../../../kernel/agents/pools.ts";

/** Which offers a framework wants to receive. */
export interface OfferPreferences {
  /** The roles to receive offers for. Default: `["*"]`. */
  readonly roles?: readonly string[];
  /** The roles that get no offers until `revive` is called. Default: none. */
  readonly suppressedRoles?: readonly string[];
  /**
   * For each role, restricts offers to agents that satisfy all constraints of at least one group. The master evaluates
   * them, which saves an offer and a decline for every other agent. A role without an entry accepts all agents.
   */
  readonly offerConstraints?: Readonly<Record<string, readonly (readonly OfferConstraint[])[]>>;
  /**
   * For each role, the minimum size of an offer: it must contain at least one of the listed sets, for example `[{ cpus:
   * 2, mem: 1024 }]` (`mem` and `disk` in MB). Overrides the cluster's minimum; an empty list means no minimum. A role
   * without an entry uses the cluster's minimum.
   */
  readonly minimumOffers?: Readonly<Record<string, readonly Readonly<Record<string, number>>[]>>;
  /**
   * Whether to receive offers from agents outside the master's region (REGION_AWARE). An offer's `domain` gives the
   * agent's region and zone. Default: false.
   */
  readonly regionAware?: boolean;
  /** Whether to receive offers from agents with GPUs (GPU_RESOURCES). Default: false. */
  readonly gpus?: boolean;
  /** Whether offers include revocable resources (REVOCABLE_RESOURCES), whose tasks an agent may evict. Default: false. */
  readonly revocableResources?: boolean;
}

/** A condition on an agent's attribute, hostname, region or zone, for example `{ attribute: "rack", equals: "r1" }`. */
export type OfferConstraint = OfferConstraintSubject & OfferConstraintTest;

/**
 * The value that a constraint tests: the agent's first attribute with the given name, or its hostname, region or zone.
 */
export type OfferConstraintSubject =
  { readonly attribute: string } | { readonly agent: "hostname" | "region" | "zone" };

/**
 * The predicate of an offer constraint. Non-text attributes, such as numbers, pass every predicate except `exists`.
 * Regular expressions use RE2 syntax and must match the whole value.
 */
export type OfferConstraintTest =
  | { readonly exists: boolean }
  | { readonly equals: string }
  | { readonly notEquals: string }
  | { readonly matches: string }
  | { readonly notMatches: string };

export function toOfferConstraints({ offerConstraints = {} }: OfferPreferences): {
  readonly offer_constraints?: SchedulerOfferConstraints;
} {
  const roles = Object.entries(offerConstraints).map(
    ([role, groups]) => [role, toRoleConstraints(groups)] as const,
  );
  return roles.length === 0 ? {} : { offer_constraints: { role_constraints: Object.fromEntries(roles) } };
}

export function toRoleConstraints(
  groups: readonly (readonly OfferConstraint[])[],
): SchedulerOfferConstraintsRoleConstraints {
  return { groups: groups.map((group) => ({ attribute_constraints: group.map(toConstraint) })) };
}

/** Selects the agents that can join the cluster network, if it is one of the networks. */
export function clusterNetworkConstraints(networks: readonly string[]): readonly OfferConstraint[] {
  return networks.includes(CLUSTER_NETWORK)
    ? [{ attribute: NETWORK_ATTRIBUTE, equals: CLUSTER_NETWORK }]
    : [];
}

/** Selects the agents whose `gpu-type` attribute has the words of the type, such as `a100`. Empty without a type. */
export function gpuTypeConstraints(type: string | undefined): readonly OfferConstraint[] {
  if (type === undefined) return [];
  return [{ attribute: GPU_TYPE_ATTRIBUTE, matches: gpuTypePattern(type) }];
}

/** Selects the agents of a pool, even if it is reserved. Empty without a pool. */
export function poolConstraints(pool: string | undefined): readonly OfferConstraint[] {
  return pool === undefined ? [] : [{ attribute: POOL_ATTRIBUTE, equals: pool }];
}

export function toOfferFilters({
  minimumOffers = {},
}: OfferPreferences): Pick<FrameworkInfo, "offer_filters"> {
  const roles = Object.entries(minimumOffers).map(([role, sets]) => {
    const quantities = sets.map((set) => ({ quantities: toScalars(set) }));
    return [role, { min_allocatable_resources: { quantities } }] as const;
  });
  return roles.length === 0 ? {} : { offer_filters: Object.fromEntries(roles) };
}

const PSEUDOATTRIBUTES = { hostname: "HOSTNAME", region: "REGION", zone: "ZONE" } as const;

function toConstraint(constraint: OfferConstraint): SchedulerAttributeConstraint {
  const selector =
    "attribute" in constraint
      ? { attribute_name: constraint.attribute }
      : { pseudoattribute_type: PSEUDOATTRIBUTES[constraint.agent] };
  return { selector, predicate: toPredicate(constraint) };
}

function toPredicate(test: OfferConstraintTest): SchedulerAttributeConstraintPredicate {
  if ("exists" in test) return test.exists ? { exists: {} } : { not_exists: {} };
  if ("equals" in test) return { text_equals: { value: test.equals } };
  if ("notEquals" in test) return { text_not_equals: { value: test.notEquals } };
  if ("matches" in test) return { text_matches: { regex: test.matches } };
  return { text_not_matches: { regex: test.notMatches } };
}

function toScalars(
  amounts: Readonly<Record<string, number>>,
): Readonly<Record<string, { readonly value: number }>> {
  return Object.fromEntries(Object.entries(amounts).map(([name, value]) => [name, { value }]));
}
