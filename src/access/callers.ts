// Who calls, once that is known.
import type { ServiceRules } from "./service-rules.ts";

/** For those who want no ACL file: what each may do stands in caller-roles.ts. */
export const CALLER_ROLES = ["admin", "operator", "viewer", "framework", "agent"] as const;
export type CallerRole = (typeof CALLER_ROLES)[number];

export interface Caller {
  /** What Mesos calls a principal. */
  readonly name: string;
  /** Left out: the ACLs alone say what it may do. */
  readonly role?: CallerRole;
  /** It has shown its secret, or signed in just now, and has no token yet that may be withdrawn. */
  readonly isBySecret?: true;
  /** Of the token that it has shown, if the cluster has given it. */
  readonly tokenId?: string;
  /** Its token is a ticket for this agent, or for all (`*`): masters say whose it is, and do nothing for it. */
  readonly onlyAt?: string;
  /** On an agent: the masters' rules by path for this principal. They follow the agent's own. */
  readonly serviceRules?: ServiceRules;
  /** It is an executor, or something in its container, by the token that the agent gave it. */
  readonly executor?: ExecutorClaims;
}

export interface ExecutorClaims {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string;
}

export function isCallerRole(word: unknown): word is CallerRole {
  return CALLER_ROLES.some((role) => role === word);
}

/**
 * Null for a role that there is not, such as a misspelt one, or one of a newer version: without a role the caller could do
 * more than that role was to allow.
 */
export function callerWith(name: string, role: unknown): Caller | null {
  if (role === null || role === undefined) return { name };
  return isCallerRole(role) ? { name, role } : null;
}

export function callerCalled(name: string, role: string | null): Caller {
  return isCallerRole(role) ? { name, role } : { name };
}
