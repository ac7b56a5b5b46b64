// The events of namespaces. Since format 9.
import type { MemberRef, Namespace, NamespaceMember } from "../../access/namespaces.ts";
import type { WorkloadPolicy } from "../../access/workload-policy.ts";

export type NamespaceEvent =
  | { readonly kind: "NamespaceCreated"; readonly namespace: Namespace }
  | { readonly kind: "NamespacePolicyChanged"; readonly name: string; readonly policy: WorkloadPolicy }
  /** With `remains` (since format 11; see DeletedNamespace), the namespace also leaves the networks that it shares. */
  | { readonly kind: "NamespaceDeleted"; readonly name: string; readonly remains?: readonly string[] | null }
  /** Adds a member or changes its role. */
  | { readonly kind: "NamespaceMemberSet"; readonly name: string; readonly member: NamespaceMember }
  | { readonly kind: "NamespaceMemberRemoved"; readonly name: string; readonly member: MemberRef }
  /** See `Namespace.formerPrincipals`. Since format 12. */
  | {
      readonly kind: "NamespacePrincipalsRecorded";
      readonly name: string;
      readonly principals: readonly string[];
    }
  /** Members are written as by `formatMember`. */
  | { readonly kind: "PrincipalsConfined"; readonly members: readonly string[] }
  | { readonly kind: "PrincipalReleased"; readonly member: string };
