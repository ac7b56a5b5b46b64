// The commands and events of namespaces. Since format 9.
import type { MemberRef, Namespace, NamespaceMember } from "../../access/namespaces.ts";
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { QuotaAmounts } from "../events.ts";

export interface NamespaceSettings {
  readonly name: string;
  /** The rules to change. */
  readonly policy: Partial<WorkloadPolicy>;
  /** Null keeps the role's quota. */
  readonly quota: QuotaAmounts | null;
  /** Skips the checks of the quota against the cluster's capacity and current consumption. */
  readonly force: boolean;
}

export type NamespaceCommand =
  | ({ readonly kind: "create-namespace"; readonly members: readonly NamespaceMember[] } & NamespaceSettings)
  | ({ readonly kind: "update-namespace" } & NamespaceSettings)
  | { readonly kind: "delete-namespace"; readonly name: string }
  | {
      readonly kind: "set-namespace-member";
      readonly name: string;
      readonly member: NamespaceMember;
      /** False for a request by the namespace's own admin, who must not take cluster-wide rights from anyone. */
      readonly confines: boolean;
    }
  | { readonly kind: "remove-namespace-member"; readonly name: string; readonly member: MemberRef }
  | { readonly kind: "release-principal"; readonly member: string };

export type NamespaceEvent =
  | { readonly kind: "NamespaceCreated"; readonly namespace: Namespace }
  | { readonly kind: "NamespacePolicyChanged"; readonly name: string; readonly policy: WorkloadPolicy }
  | { readonly kind: "NamespaceDeleted"; readonly name: string }
  /** Adds a member or changes its role. */
  | { readonly kind: "NamespaceMemberSet"; readonly name: string; readonly member: NamespaceMember }
  | { readonly kind: "NamespaceMemberRemoved"; readonly name: string; readonly member: MemberRef }
  /** Members are written as by `formatMember`. */
  | { readonly kind: "PrincipalsConfined"; readonly members: readonly string[] }
  | { readonly kind: "PrincipalReleased"; readonly member: string };
