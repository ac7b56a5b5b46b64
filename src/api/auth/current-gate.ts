// Wraps a gate so that it judges tokens, certificates and memberships only on a recent state.
import type { IncomingMessage } from "node:http";
import { tokenIn } from "../../access/authenticator.ts";
import { canBeConfined } from "../../access/memberships.ts";
import type { Principal } from "../../access/principal.ts";
import { isToken } from "../../access/tokens.ts";
import { parseAuthorization } from "../../contract/auth/authorization-header.ts";
import { err } from "../../kernel/result.ts";
import type { BaseContext } from "../base-context.ts";
import { unconfirmedReply } from "../context.ts";
import type { PathName } from "../endpoints/routes.ts";
import { findEndpoint, findRoute } from "../endpoints/routes.ts";
import type { Gate, Identity } from "./gate.ts";
import { NOT_CAUGHT_UP, type StateAge } from "./state-age.ts";

/**
 * These diagnose a cluster without a quorum, so an older state decides on them. They change nothing, and show
 * only this master's health and counts from a state in which the client still had its rights.
 */
const DIAGNOSTICS: ReadonlySet<PathName | undefined> = new Set<PathName>([
  "ANY /tepui/v1/status",
  "ANY /metrics",
  "ANY /metrics/snapshot",
  "GET /tepui/v1/reachability",
]);
/** What the web UI's Masters page needs besides. The live stream carries no data. */
const MASTERS_PAGE = /^\/tepui\/v1\/(history\/(live|masters)|pass\/masters\/[^/?]+\/tepui\/v1\/status)(\?|$)/;

export function withCurrentState(gate: Gate, age: StateAge, context: BaseContext): Gate {
  const whenConfirmed = async (request: IncomingMessage, ageMsMax?: number): Promise<Identity> =>
    (await age.confirm(ageMsMax)) ? gate.authenticate(request, false) : err(NOT_CAUGHT_UP);
  const onLeader = async (request: IncomingMessage): Promise<Identity> =>
    (await age.confirmAsLeader())
      ? gate.authenticate(request, false)
      : err(unconfirmedReply(context, request.url ?? "/"));
  const judge = (identity: Identity, request: IncomingMessage): Identity | Promise<Identity> => {
    if (!identity.ok) {
      // The token may be newer than a follower's state.
      const isInDoubt = identity.error.status === 401 && hasToken(request);
      return isInDoubt && !(context.isLeading() && age.isRecent) ? whenConfirmed(request, 0) : identity;
    }
    if (identity.value === null || !dependsOnState(identity.value)) return identity;
    if (age.isRecent) {
      age.keepRecent();
      return identity;
    }
    if (isForLeader(request)) return onLeader(request);
    // Any other master only tells an agent where the leader is.
    if (endpointOf(request) === "ANY /tepui/v1/agent")
      return context.isLeading() ? onLeader(request) : identity;
    age.keepRecent();
    return mayDiagnose(identity.value, request, age) ? identity : whenConfirmed(request);
  };
  return {
    ...gate,
    authenticate(request, isPublic) {
      const identity = gate.authenticate(request, isPublic);
      if (isPublic) return identity;
      return identity instanceof Promise
        ? identity.then((found) => judge(found, request))
        : judge(identity, request);
    },
  };
}

/** Whether a change of the cluster's state can take rights away. It cannot revoke a password or a JSON Web Token. */
export function dependsOnState(principal: Principal): boolean {
  const { role, tokenId, certificateId, memberships } = principal;
  if (tokenId !== undefined || certificateId !== undefined) return true;
  return role !== "admin" && (mayBeMember(principal) || memberships !== undefined);
}

function mayBeMember(principal: Principal): boolean {
  return canBeConfined(principal) || principal.role === "member" || principal.hasDefaultRole === true;
}

export function mayDiagnose(principal: Principal, request: IncomingMessage, age: StateAge): boolean {
  const endpoint = endpointOf(request);
  const isDiagnosis = DIAGNOSTICS.has(endpoint) || MASTERS_PAGE.test(request.url ?? "");
  if (!isDiagnosis || principal.role === "member") return false;
  if (age.isRecentForDiagnosis) return true;
  if (principal.role !== "admin" && principal.role !== undefined) return false;
  if (age.wasCurrent && principal.role === "admin") return true;
  // A principal without a role may be the admin, or a member that the snapshot does not know.
  return principal.tokenId === undefined && (endpoint === "ANY /tepui/v1/status" || !mayBeMember(principal));
}

function hasToken({ headers }: IncomingMessage): boolean {
  const credential = parseAuthorization(headers.authorization ?? "");
  return credential !== null && isToken(tokenIn(credential));
}

/** Other masters redirect such a request, for which they need no state. */
function isForLeader({ url = "/" }: IncomingMessage): boolean {
  const route = findRoute(url)?.route;
  if (typeof route === "object" && route.servedBy === "each") return false;
  return new URLSearchParams(url.split("?")[1]).get("from") !== "here";
}

function endpointOf({ url = "/", method = "GET" }: IncomingMessage): PathName | undefined {
  const route = findRoute(url)?.route;
  return typeof route === "object" ? findEndpoint(route, method) : undefined;
}
