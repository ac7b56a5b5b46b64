// The gate of a secured master: applies the authenticator and authorizer of src/access to HTTP requests.

import type { IncomingMessage } from "node:http";
import type { Acls } from "../../access/acls.ts";
import {
  type Authenticator,
  authenticate,
  completePrincipal,
  isPasswordOrJwt,
} from "../../access/authenticator.ts";
import { authorize, isAllowedForAll, isVisible } from "../../access/authorizer.ts";
import {
  type AuthenticationResult,
  authenticateRequest,
  type Denial,
  findDenial,
} from "../../access/gate.ts";
import type { Principal } from "../../access/principal.ts";
import { AGENT_ID_HEADER, requestCredential } from "../../contract/auth/request-credential.ts";
import { WEB_UI_HEADER } from "../../contract/auth/web-ui.ts";
import { err, ok } from "../../kernel/result.ts";
import type { PathName } from "../endpoints/routes.ts";
import { findEndpoint, findRoute } from "../endpoints/routes.ts";
import { type Reply, text } from "../http/reply.ts";
import { checkPoolScope } from "../pools/access.ts";
import { AUTHENTICATION_PATH, type Gate, type Identity } from "./gate.ts";
import { TicketOrigins } from "./ticket-origins.ts";

/** Mesos' HTTP authentication realms, plus one for registering agents. */
export type Realm = "readonly" | "readwrite" | "frameworks" | "agents";

export interface AccessRules {
  readonly authenticator: Authenticator;
  acls(): Acls | null;
  /** Whether each realm requires authentication. */
  readonly requiresAuthentication: Readonly<Record<Realm, boolean>>;
}

const ANONYMOUS: Identity = ok(null);

export function createAccessGate({ authenticator, acls, requiresAuthentication }: AccessRules): Gate {
  const isAuthenticationOff = !Object.values(requiresAuthentication).includes(true);
  const ticketOrigins = new TicketOrigins(authenticator);
  async function hasLostCredential({ role }: Principal, request: IncomingMessage): Promise<boolean> {
    const credential = requestCredential(request);
    if (!isPasswordOrJwt(credential)) return false;
    const now = await authenticate(authenticator, credential);
    return now === null || now.role !== role;
  }
  return {
    isSecured: requiresAuthentication.readwrite,
    authenticate(request, isPublic) {
      const credential = requestCredential(request);
      if (credential === "missing" && isAuthenticationOff) return ANONYMOUS;
      const realm = realmOf(request);
      const isRequired = requiresAuthentication[realm] && !isPublic;
      if (credential === "missing" && !isRequired) return ANONYMOUS;
      const result = authenticateRequest(authenticator, credential, isRequired);
      const onMisusedTicket = isRequired ? TICKET_REJECTED : ACCEPTED_AS_ANONYMOUS;
      const finish = (found: AuthenticationResult): Identity => {
        const principal = found.isAccepted ? found.principal : null;
        const excess = principal && checkPoolScope(principal, request.method ?? "GET", request.url ?? "/");
        if (excess !== null) return isRequired ? refuseExcess(excess, realm, request) : ANONYMOUS;
        return toIdentity(isMisusedTicket(found, request) ? onMisusedTicket : found, realm, request);
      };
      return result instanceof Promise ? result.then(finish) : finish(result);
    },
    async refresh({ stamp, ...holder }) {
      const { name, parentTokenId, ticketId, certificateId } = holder;
      if (stamp !== undefined && (await authenticator.stamps?.isCurrent(name, stamp)) !== true) return null;
      if (ticketId !== undefined && certificateId === undefined && (await ticketOrigins.hasEnded(ticketId)))
        return null;
      if (parentTokenId !== undefined && authenticator.findToken(parentTokenId) === null) return null;
      return await completePrincipal(authenticator, holder);
    },
    hasLostCredential,
    async stampOf(principal, request) {
      const credential = requestCredential(request);
      if (!isPasswordOrJwt(credential)) return undefined;
      const { stamps } = authenticator;
      if (principal.isBySecret !== true)
        return credential.kind === "bearer" ? stamps?.ofJwt(credential.token) : undefined;
      // Both read the credentials at the same moment, so an old password cannot get the stamp of the new one.
      const [stamp, isLost] = await Promise.all([
        credential.kind === "basic" ? stamps?.ofPassword(principal.name) : stamps?.ofSignIn,
        hasLostCredential(principal, request),
      ]);
      return isLost ? null : stamp;
    },
    bindTicket(ticketId, request) {
      const credential = requestCredential(request);
      if (isPasswordOrJwt(credential)) ticketOrigins.add(ticketId, credential);
    },
    authorize(principal, requests) {
      const denial = findDenial(acls(), principal, requests);
      return denial === null ? null : text(denial.status, denial.text);
    },
    canView: (principal, { permission, object }) => isVisible(acls(), principal, permission, object),
    canViewAll(principal, permission) {
      const rules = acls();
      const isUnrestricted = rules === null && principal?.role === undefined;
      return isUnrestricted || isAllowedForAll(rules, principal, permission);
    },
    acls,
    hasCredential: (name) => authenticator.credentials().has(name),
    decide: (principal, { permission, object }) => authorize(acls(), principal, permission, object),
  };
}

const ACCEPTED_AS_ANONYMOUS: AuthenticationResult = { isAccepted: true, principal: null };
const TICKET_REJECTED: AuthenticationResult = {
  isAccepted: false,
  denial: { status: 401, text: "This token is a ticket for agents; masters do not accept it" },
};

/** A ticket is valid at a master only for `whoami`, which agents call with their own id to identify its holder. */
function isMisusedTicket(
  result: AuthenticationResult,
  { url = "/", method = "GET", headers }: IncomingMessage,
): boolean {
  const onlyAt = result.isAccepted ? result.principal?.onlyAt : undefined;
  if (onlyAt === undefined) return false;
  const route = findRoute(url)?.route;
  const isWhoami = typeof route === "object" && findEndpoint(route, method) === "GET /tepui/v1/whoami";
  return !isWhoami || (onlyAt !== "*" && headers[AGENT_ID_HEADER] !== onlyAt);
}

/** Agents and the services would report a 403 from their questions about a client as an outage of the masters. */
function refuseExcess(reason: string, realm: Realm, request: IncomingMessage): Identity {
  const isQuestion = AUTHENTICATION_PATH.test(request.url ?? "");
  return err(isQuestion ? challenge({ status: 401, text: reason }, realm, request) : text(403, reason));
}

function toIdentity(result: AuthenticationResult, realm: Realm, request: IncomingMessage): Identity {
  return result.isAccepted ? ok(result.principal) : err(challenge(result.denial, realm, request));
}

const REALM_NAMES: Readonly<Record<Realm, string>> = {
  readonly: "mesos-master-readonly",
  readwrite: "mesos-master-readwrite",
  frameworks: "mesos-master-scheduler",
  agents: "tepui-master-agents",
};

function challenge(denial: Denial, realm: Realm, { headers }: IncomingMessage): Reply {
  const schemes = WEB_UI_HEADER in headers ? ["Bearer"] : ["Basic", "Bearer"];
  const challenges = schemes.map((scheme) => `${scheme} realm="${REALM_NAMES[realm]}"`);
  return text(denial.status, denial.text, ["WWW-Authenticate", challenges.join(", ")]);
}

/** GET endpoints that must stay protected when read-only access is unauthenticated. */
const PRIVILEGED_READS: ReadonlySet<PathName> = new Set([
  "ANY /logging/toggle",
  "GET /tepui/v1/tokens",
  "GET /tepui/v1/certificates",
  "GET /tepui/v1/stores",
]);

/** Chooses the realm by endpoint, not by HTTP method: a POST that only reads belongs to the read-only realm. */
function realmOf({ url = "/", method = "GET" }: IncomingMessage): Realm {
  const route = findRoute(url)?.route;
  if (route === "scheduler") return "frameworks";
  if (route === "operator" || route === undefined) return "readwrite";
  const name = findEndpoint(route, method);
  if (name === "ANY /tepui/v1/agent") return "agents";
  if (name !== undefined && PRIVILEGED_READS.has(name)) return "readwrite";
  return name?.startsWith("ANY ") === true || name?.startsWith("GET ") === true ? "readonly" : "readwrite";
}
