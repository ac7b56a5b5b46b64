// Wraps a gate so that an outdated state neither rejects a valid token nor overlooks a namespace's confinement of a member.
import type { IncomingMessage } from "node:http";
import { tokenIn } from "../../access/authenticator.ts";
import { canBeConfined } from "../../access/memberships.ts";
import { isToken } from "../../access/tokens.ts";
import { parseAuthorization } from "../../contract/auth/authorization-header.ts";
import type { PathName } from "../../contract/calls/master-calls.ts";
import { err } from "../../kernel/result.ts";
import { findEndpoint, findRoute } from "../endpoints/routes.ts";
import { type CatchUp, NOT_CAUGHT_UP } from "./catch-up.ts";
import type { Gate, Identity } from "./gate.ts";

/** These are needed to diagnose a cluster without a leader, and to find the next one. */
const SERVED_BEFORE_RECOVERY: ReadonlySet<PathName | undefined> = new Set<PathName>([
  "ANY /tepui/v1/status",
  "ANY /metrics",
  "ANY /metrics/snapshot",
  "ANY /tepui/v1/agent",
]);

export function withCatchUp(gate: Gate, catchUp: CatchUp): Gate {
  const confirm = (identity: Identity, request: IncomingMessage): Identity | Promise<Identity> => {
    const again = (isReady: boolean) => (isReady ? gate.authenticate(request, false) : err(NOT_CAUGHT_UP));
    if (isRejectedToken(identity, request)) return catchUp.isCurrent().then(again);
    if (catchUp.wasCurrent || !dependsOnMemberships(identity, request)) return identity;
    return catchUp.hasRecovered().then(again);
  };
  return {
    ...gate,
    authenticate(request, isPublic) {
      const identity = gate.authenticate(request, isPublic);
      if (isPublic) return identity;
      return identity instanceof Promise
        ? identity.then((found) => confirm(found, request))
        : confirm(identity, request);
    },
  };
}

function isRejectedToken(identity: Identity, { headers }: IncomingMessage): boolean {
  if (identity.ok || identity.error.status !== 401) return false;
  const credential = parseAuthorization(headers.authorization ?? "");
  return credential !== null && isToken(tokenIn(credential));
}

function dependsOnMemberships(identity: Identity, { url = "/", method = "GET" }: IncomingMessage): boolean {
  const principal = identity.ok ? identity.value : null;
  if (principal === null) return false;
  if (!canBeConfined(principal) && principal.role !== "member" && principal.hasDefaultRole !== true)
    return false;
  const route = findRoute(url)?.route;
  return typeof route !== "object" || !SERVED_BEFORE_RECOVERY.has(findEndpoint(route, method));
}
