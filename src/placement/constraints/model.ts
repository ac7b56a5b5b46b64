// Offer constraints select, by attribute, the agents that a framework wants offers from in a role. These types are
// stored in the log; evaluate.ts defines their semantics.

export type Pseudoattribute = "hostname" | "region" | "zone";

export type Selector =
  /** The first attribute with this name. */
  | { readonly kind: "attribute"; readonly name: string }
  /** Region and zone come from the agent's fault domain, and are missing if it has none. */
  | { readonly kind: Pseudoattribute };

export type Predicate =
  | { readonly kind: "exists" }
  | { readonly kind: "not-exists" }
  | { readonly kind: "text-equals"; readonly value: string }
  | { readonly kind: "text-not-equals"; readonly value: string }
  /** Matches the whole text, in RE2 syntax. */
  | { readonly kind: "text-matches"; readonly regex: string }
  | { readonly kind: "text-not-matches"; readonly regex: string };

export interface AttributeConstraint {
  readonly selector: Selector;
  readonly predicate: Predicate;
}

/** An OR of groups, each an AND of constraints. Neither the list nor a group is empty. */
export type RoleConstraints = readonly (readonly AttributeConstraint[])[];

/** A constraint that depends on where the workload's other tasks run. peers.ts defines its semantics. */
export interface PeerRule {
  readonly selector: Selector;
  readonly operator: "UNIQUE" | "MAX_PER" | "GROUP_BY" | "CLUSTER";
  /** The maximum of MAX_PER, or the number of groups of GROUP_BY. Otherwise 0. */
  readonly limit: number;
}

/** The agent properties that constraints can select. Immutable: caches detect changes by object identity. */
export interface AgentProperties {
  readonly hostname: string;
  readonly region: string | null;
  readonly zone: string | null;
  /** In the order that the agent reported. */
  readonly attributes: readonly AgentAttribute[];
}

export interface AgentAttribute {
  readonly name: string;
  /** Null for a scalar, ranges or set attribute. */
  readonly text: string | null;
}
