// The gate of a secured master: applies the authenticator and authorizer of src/access to HTTP requests.
import type { IncomingMessage } from "node:http";
import type { Acls } from "../access/acls.ts";
import { type Admission, admit, type Denial, denialOf } from "../access/gate.ts";
import type { Register } from "../access/identify.ts";
import { isVisible, mayDoToAll, verdictOn } from "../access/verdicts.ts";
import type { PathName } from "../contract/master-calls.ts";
import { ASKING_AGENT, shownBy } from "../contract/shown-proof.ts";
import { err, ok } from "../kernel/result.ts";
import type { Gate, Identified } from "./entrance.ts";
import { type Reply, text } from "./http/reply.ts";
import { routeOf, rowOf } from "./paths/routes.ts";

/** Mesos' HTTP authentication realms, plus one for registering agents. */
export type Realm = "readonly" | "readwrite" | "frameworks" | "agents";

export interface AccessRules {
  readonly register: Register;
  acls(): Acls | null;
  /** Whether each realm requires authentication. */
  readonly asks: Readonly<Record<Realm, boolean>>;
}

const NOBODY: Identified = ok(null);

export function accessGate({ register, acls, asks }: AccessRules): Gate {
  const asksNobody = !Object.values(asks).includes(true);
  return {
    isClosed: asks.readwrite,
    identify(request, isOpen) {
      const shown = shownBy(request);
      if (shown === "nothing" && asksNobody) return NOBODY;
      const realm = realmOf(request);
      const isAsked = asks[realm] && !isOpen;
      if (shown === "nothing" && !isAsked) return NOBODY;
      const admission = admit(register, shown, isAsked);
      const misused = isAsked ? TICKET : NOBODY_KNOWN;
      const answer = (found: Admission): Identified =>
        identified(isMisused(found, request) ? misused : found, realm);
      return admission instanceof Promise ? admission.then(answer) : answer(admission);
    },
    refusal(caller, needs) {
      const denial = denialOf(acls(), caller, needs);
      return denial === null ? null : text(denial.status, denial.text);
    },
    sees: (caller, { permission, subject }) => isVisible(acls(), caller, permission, subject),
    seesAll(caller, permission) {
      const rules = acls();
      const isUnlimited = rules === null && caller?.role === undefined;
      return isUnlimited || mayDoToAll(rules, caller, permission);
    },
    acls,
    verdict: (caller, { permission, subject }) => verdictOn(acls(), caller, permission, subject),
  };
}

const NOBODY_KNOWN: Admission = { isAdmitted: true, caller: null };
const TICKET: Admission = {
  isAdmitted: false,
  denial: { status: 401, text: "This token is a ticket for agents; masters do not accept it" },
};

/**
 * A ticket is valid at a master only for `whoami`, which agents call to identify its holder. Older agents do not send
 * their own id with that request.
 */
function isMisused(admission: Admission, { url = "/", method = "GET", headers }: IncomingMessage): boolean {
  const onlyAt = admission.isAdmitted ? admission.caller?.onlyAt : undefined;
  if (onlyAt === undefined) return false;
  const route = routeOf(url)?.route;
  const isQuestion = typeof route === "object" && rowOf(route, method) === "GET /tepui/v1/whoami";
  const asking = headers[ASKING_AGENT];
  return !isQuestion || (asking !== undefined && asking !== onlyAt && onlyAt !== "*");
}

function identified(admission: Admission, realm: Realm): Identified {
  return admission.isAdmitted ? ok(admission.caller) : err(challenge(admission.denial, realm));
}

const REALM_NAMES: Readonly<Record<Realm, string>> = {
  readonly: "mesos-master-readonly",
  readwrite: "mesos-master-readwrite",
  frameworks: "mesos-master-scheduler",
  agents: "tepui-master-agents",
};

function challenge(denial: Denial, realm: Realm): Reply {
  const name = REALM_NAMES[realm];
  return text(denial.status, denial.text, [
    "WWW-Authenticate",
    `Basic realm="${name}", Bearer realm="${name}"`,
  ]);
}

/** GET endpoints that must stay protected when read-only access is unauthenticated. */
const NO_READS: ReadonlySet<PathName> = new Set([
  "ANY /logging/toggle",
  "GET /tepui/v1/tokens",
  "GET /tepui/v1/certificates",
  "GET /tepui/v1/stores",
]);

/** Chooses the realm by endpoint, not by HTTP method: a POST that only reads belongs to the read-only realm. */
function realmOf({ url = "/", method = "GET" }: IncomingMessage): Realm {
  const route = routeOf(url)?.route;
  if (route === "scheduler") return "frameworks";
  if (route === "operator" || route === undefined) return "readwrite";
  const name = rowOf(route, method);
  if (name === "ANY /tepui/v1/agent") return "agents";
  if (name !== undefined && NO_READS.has(name)) return "readwrite";
  return name?.startsWith("ANY ") === true || name?.startsWith("GET ") === true ? "readonly" : "readwrite";
}
