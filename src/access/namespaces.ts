// Namespaces: a top-level role, together with the service group of the same name, its members and its workload policy.
import type { WorkloadPolicy } from "./workload-policy.ts";

export const MEMBER_ROLES = ["admin", "developer", "viewer"] as const;
export type MemberRole = (typeof MEMBER_ROLES)[number];

export interface NamespaceMember {
  readonly kind: "principal" | "token" | "group";
  /** A principal's name, a token's id, or an OpenID Connect group. */
  readonly name: string;
  readonly role: MemberRole;
}

/** Immutable. */
export interface Namespace {
  readonly name: string;
  readonly members: readonly NamespaceMember[];
  readonly policy: WorkloadPolicy;
}

/** A principal's highest role in one namespace. */
export interface Membership {
  readonly namespace: string;
  readonly role: MemberRole;
}

/**
 * Returns the first segment of a role (`shop/batch`) or of a path (`/shop/web`). It is a namespace only if one of that
 * name exists.
 */
export function namespaceNameOf(roleOrPath: string): string {
  return roleOrPath.split("/", 2).find((segment) => segment !== "") ?? "";
}
