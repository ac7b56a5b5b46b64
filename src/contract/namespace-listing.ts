// The JSON bodies of /tepui/v1/namespaces.
import type { NamespaceUsage } from "../access/maxima.ts";
import type { MemberRole, NamespaceMember } from "../access/namespaces.ts";
import type { NamespaceMaxima, TimeLimits, WorkloadPolicy } from "../access/workload-policy.ts";

export type { MemberRole, NamespaceMaxima, NamespaceMember, NamespaceUsage, TimeLimits, WorkloadPolicy };

/** Amounts by resource name. `mem` and `disk` are in MB. */
export type ResourceAmounts = Readonly<Record<string, number>>;

/** A member of a namespace, as listed. */
export interface NamespaceMemberInfo extends NamespaceMember {
  /** For a token, the principal that it authenticates as. */
  readonly principal?: string;
}

/** A namespace. Members, quota and usage are empty for a client that may see only its name and policy. */
export interface NamespaceInfo {
  /** The name of the namespace, of its top-level role and of its service group. */
  readonly name: string;
  /** Set if an earlier namespace had the name. Members see nothing from before this time, in milliseconds since the epoch. */
  readonly since?: number;
  /** The access to the host that the namespace's tasks may have. */
  readonly policy: WorkloadPolicy;
  /** The principals, tokens and OpenID Connect groups that belong to the namespace. */
  readonly members: readonly NamespaceMemberInfo[];
  /** The quota guarantees of the namespace's role. */
  readonly guarantees: ResourceAmounts;
  /** The quota limits of the namespace's role. */
  readonly limits: ResourceAmounts;
  /** Allocated to or reserved by the namespace's roles. Excludes offers. */
  readonly allocated: ResourceAmounts;
  /** What counts toward each limit in `policy.max`. For a limit per agent or server, it is the highest use. */
  readonly used?: NamespaceUsage;
  /** The client's role in the namespace, or null if it is not a member. */
  readonly yourRole: MemberRole | null;
}

/** Changes to a namespace. Omitted settings keep their values. */
export interface NamespaceChanges {
  /** The rules to change. */
  readonly policy?: Partial<WorkloadPolicy>;
  /** Changes one binding of an existing namespace, and keeps the others. A null user removes the binding. */
  readonly unixUser?: { readonly principal: string; readonly user: string | null };
  /** Replaces the guarantees. */
  readonly guarantees?: ResourceAmounts;
  /** Replaces the limits. */
  readonly limits?: ResourceAmounts;
  /** Sets the quota even if the guarantees exceed the cluster's capacity or the usage exceeds the limits. */
  readonly force?: boolean;
}

/** A namespace to create. */
export interface NewNamespace extends NamespaceChanges {
  /** Lowercase letters, digits and dashes. */
  readonly name: string;
  /** The initial members. */
  readonly members?: readonly NamespaceMember[];
  /** Takes over what a deleted namespace of the name has left. Without it, such remains fail the request with status 409. */
  readonly adopt?: boolean;
}
