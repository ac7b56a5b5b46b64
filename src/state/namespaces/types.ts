// The commands of namespaces.

import type { MemberRef, NamespaceMember } from "../../access/namespaces.ts";
import type { BindingChange } from "../../access/unix-users.ts";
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
  | ({
      readonly kind: "create-namespace";
      readonly members: readonly NamespaceMember[];
      /** Takes over the remains of a deleted namespace of the name. */
      readonly adopt?: boolean;
    } & NamespaceSettings)
  | ({ readonly kind: "update-namespace"; readonly unixUser?: BindingChange } & NamespaceSettings)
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
