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
  /**
   * Set if an earlier namespace had the name: the wall-clock time of the creation, which identifies this one. Its members
   * see nothing from before. Since format 11.
   */
  readonly since?: number;
  /** The size of its volumes' backups when they were last measured. Since format 11. */
  readonly backupsMb?: number;
  /** The principals without its prefix that earlier releases gave only its tokens. Since format 12. */
  readonly formerPrincipals?: readonly string[];
}

/** A principal's highest role in one namespace. */
export interface Membership extends Pick<Namespace, "since"> {
  readonly namespace: string;
  readonly role: MemberRole;
  /** The only user whose tasks the member may run and access. Null if other members are bound and this one is not. */
  readonly unixUser?: string | null;
}

/**
 * Returns the first segment of a role (`shop/batch`) or of a path (`/shop/web`). It is a namespace only if one of that
 * name exists.
 */
export function namespaceNameOf(roleOrPath: string): string {
  const start = roleOrPath.startsWith("/") ? 1 : 0;
  const end = roleOrPath.indexOf("/", start);
  return roleOrPath.slice(start, end === -1 ? undefined : end);
}

/** The field for a copy of the namespace's identity. */
export function sinceField({ since }: { readonly since?: number | undefined }): Pick<Namespace, "since"> {
  return since === undefined ? {} : { since };
}

export type MemberRef = Pick<NamespaceMember, "kind" | "name">;

/** Returns `kim`, `token:ID` or `group:NAME`. */
export function formatMember({ kind, name }: MemberRef): string {
  return kind === "principal" ? name : `${kind}:${name}`;
}

/** The inverse of `formatMember`. Returns null if the text names no member. */
export function parseMember(text: string): MemberRef | null {
  const [, prefix = "principal", name = ""] = /^(?:(token|group):\s*)?(.*)$/i.exec(text.trim()) ?? [];
  const kind = prefix.toLowerCase();
  if (kind === "group") return name === "" ? null : { kind, name };
  if (kind !== "token") return /^[^\s:]+$/.test(name) ? { kind: "principal", name } : null;
  return /^[0-9a-f]{8}$/i.test(name) ? { kind, name: name.toLowerCase() } : null;
}

export function isMemberRole(value: unknown): value is MemberRole {
  return MEMBER_ROLES.some((role) => role === value);
}

/** Whether `role` has all the rights of `needed`. */
export function isAtLeast(role: MemberRole, needed: MemberRole): boolean {
  return MEMBER_ROLES.indexOf(role) <= MEMBER_ROLES.indexOf(needed);
}
