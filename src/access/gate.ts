// Authentication and authorization of one request, shared by masters and agents. Each writes its own HTTP response.
import type { Acls } from "./acls.ts";
import { actionsOf, nameIn, type Permission, type Subject } from "./actions.ts";
import type { Caller } from "./callers.ts";
import { identify, type Proof, type Register } from "./identify.ts";
import { verdictOn } from "./verdicts.ts";

/** The credential in a request: `nothing` if it has none, `nonsense` if it is malformed. */
export type Shown = Proof | "nothing" | "nonsense";

export interface Denial {
  readonly status: 401 | 403;
  readonly text: string;
}

export type Admission =
  | { readonly isAdmitted: true; readonly caller: Caller | null }
  | { readonly isAdmitted: false; readonly denial: Denial };

export interface Need {
  readonly permission: Permission;
  readonly subject: Subject;
}

const NOBODY: Admission = { isAdmitted: true, caller: null };

/**
 * Authenticates a request. If authentication is optional, a missing or invalid credential makes the client anonymous.
 * @param isRequired whether the client must authenticate
 */
export function admit(register: Register, shown: Shown, isAsked: boolean): Admission | Promise<Admission> {
  if (typeof shown === "string") return isAsked ? denied(shown) : NOBODY;
  const caller = identify(register, shown);
  const admission = (found: Caller | null): Admission =>
    found === null ? (isAsked ? denied("wrong") : NOBODY) : { isAdmitted: true, caller: found };
  return caller instanceof Promise ? caller.then(admission) : admission(caller);
}

const WHAT_HELPS = "Log in with `tepui login`, or send credentials or a token in the Authorization header";

function denied(why: "nothing" | "nonsense" | "wrong"): Admission {
  const text = {
    nothing: `This cluster requires authentication. ${WHAT_HELPS}`,
    nonsense: "The Authorization header is neither Basic nor Bearer",
    wrong: "The credentials, token or certificate are unknown, expired or revoked",
  }[why];
  return { isAdmitted: false, denial: { status: 401, text } };
}

/** Returns the denial for the first request that is not authorized, or null if all are. */
export function denialOf(acls: Acls | null, caller: Caller | null, needs: readonly Need[]): Denial | null {
  for (const { permission, subject } of needs) {
    const { isAllowed, reason } = verdictOn(acls, caller, permission, subject);
    if (!isAllowed) return { status: 403, text: denialText(caller, permission, subject, reason) };
  }
  return null;
}

function denialText(caller: Caller | null, permission: Permission, subject: Subject, reason: string): string {
  const who = caller === null ? "An anonymous client" : `'${caller.name}'`;
  const [action] = actionsOf(permission);
  const what = (action === undefined ? null : nameIn(action, subject)) ?? subject.id;
  return `${who} is not authorized for ${permission}${what === undefined ? "" : ` on '${what}'`}: ${reason}`;
}
