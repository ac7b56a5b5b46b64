// Authentication and authorization of one request, shared by masters and agents. Each writes its own HTTP response.
import type { Acls } from "./acls.ts";
import { type AclObject, aclObjectName, actionsOf, type Permission } from "./actions.ts";
import { type Authenticator, authenticate, type PresentedCredential } from "./authenticator.ts";
import { authorize } from "./authorizer.ts";
import type { Principal } from "./principal.ts";
import { isMember } from "./workloads.ts";

/** Why a client certificate authenticates nobody. */
export const CERTIFICATE_FAULTS = {
  "expired-certificate":
    "The client certificate or its CA has expired. Renew it; for a cluster of `tepui setup`, run `tepui setup DIRECTORY --renew`",
  "early-certificate":
    "The client certificate is not valid yet. Check the clocks of the server and of the issuer",
  "untrusted-certificate": "The client certificate is not from a CA that this server trusts for clients",
} as const;

export type CertificateFault = keyof typeof CERTIFICATE_FAULTS;

/** The credential in a request, or why it has none. */
export type RequestCredential = PresentedCredential | "missing" | "malformed" | CertificateFault;

export interface Denial {
  readonly status: 401 | 403;
  readonly text: string;
}

export type AuthenticationResult =
  | { readonly isAccepted: true; readonly principal: Principal | null }
  | { readonly isAccepted: false; readonly denial: Denial };

export interface AuthorizationRequest {
  readonly permission: Permission;
  readonly object: AclObject;
}

const ANONYMOUS: AuthenticationResult = { isAccepted: true, principal: null };

/**
 * Authenticates a request. If authentication is optional, a missing or invalid credential makes the client anonymous.
 * @param isRequired whether the client must authenticate
 */
export function authenticateRequest(
  authenticator: Authenticator,
  credential: RequestCredential,
  isRequired: boolean,
): AuthenticationResult | Promise<AuthenticationResult> {
  if (typeof credential === "string") return isRequired ? unauthorized(credential) : ANONYMOUS;
  const principal = authenticate(authenticator, credential);
  const toResult = (found: Principal | null): AuthenticationResult =>
    found === null
      ? isRequired
        ? unauthorized("invalid")
        : ANONYMOUS
      : { isAccepted: true, principal: found };
  return principal instanceof Promise ? principal.then(toResult) : toResult(principal);
}

const LOGIN_HINT = "Log in with `tepui login`, or send credentials or a token in the Authorization header";

function unauthorized(reason: Extract<RequestCredential, string> | "invalid"): AuthenticationResult {
  const text = {
    missing: `This cluster requires authentication. ${LOGIN_HINT}`,
    malformed: "The Authorization header is neither Basic nor Bearer",
    invalid:
      "The credentials, token or certificate are unknown, expired or revoked. A new token comes from `tepui login` or `tepui tokens create`",
    ...CERTIFICATE_FAULTS,
  }[reason];
  return { isAccepted: false, denial: { status: 401, text } };
}

/** Returns the denial for the first request that is not authorized, or null if all are. */
export function findDenial(
  acls: Acls | null,
  principal: Principal | null,
  requests: readonly AuthorizationRequest[],
): Denial | null {
  for (const { permission, object } of requests) {
    const { isAllowed, reason } = authorize(acls, principal, permission, object);
    if (!isAllowed) return { status: 403, text: formatDenial(principal, permission, object, reason) };
  }
  return null;
}

function formatDenial(
  principal: Principal | null,
  permission: Permission,
  object: AclObject,
  reason: string,
): string {
  const client = principal === null ? "An anonymous client" : `'${principal.name}'`;
  const [action] = actionsOf(permission);
  // A member must not learn the user, the principal or the container of another namespace's object.
  const { role, path } = object;
  const objectName = isMember(principal)
    ? (role ?? (object.workloads === undefined ? path : undefined))
    : ((action === undefined ? null : aclObjectName(action, object)) ?? object.id);
  return `${client} is not authorized for ${permission}${objectName === undefined ? "" : ` on '${objectName}'`}: ${reason}`;
}
