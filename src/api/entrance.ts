// The check that every request passes before its handler. Authentication and authorization are delegated to the
// injected gate. Without a gate, every request is allowed.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Acls } from "../access/acls.ts";
import type { Row } from "../contract/call-rows.ts";
import type { Caller, Need, Permission, Subject, Verdict } from "../contract/permissions.ts";
import { ok, type Result } from "../kernel/result.ts";
import type { Reply } from "./http/reply.ts";

/** The principal, null for an anonymous client, or the error response if authentication failed. */
export type Identified = Result<Caller | null, Reply>;

/** Authenticates clients and authorizes their requests. */
export interface Gate {
  /** Whether writes require authentication. */
  readonly isClosed: boolean;
  /**
   * Runs before the body is read.
   * @param isPublic whether the endpoint needs no authentication
   */
  identify(request: IncomingMessage, isOpen: boolean): Identified | Promise<Identified>;
  /** Returns the error response if any request is not authorized, otherwise null. */
  refusal(caller: Caller | null, needs: readonly Need[]): Reply | null;
  /** Whether a list may include the object for this principal. */
  sees(caller: Caller | null, need: Need): boolean;
  /** Whether the principal has the permission on every object. */
  seesAll(caller: Caller | null, permission: Permission): boolean;
  verdict(caller: Caller | null, need: Need): Verdict;
  /** The ACLs that `canView` applies, for use by another thread. Null if none are configured. */
  acls(): Acls | null;
}

/**
 * Called when a call reaches its handler.
 * @param name such as `ACCEPT` or `GET /weights`
 */
export type CallWatch = (
  api: "scheduler" | "operator" | "path",
  name: string,
  response: ServerResponse,
) => void;

const NOBODY: Identified = ok(null);

export const OPEN_GATE: Gate = {
  isClosed: false,
  identify: () => NOBODY,
  refusal: () => null,
  sees: () => true,
  seesAll: () => true,
  verdict: () => ({ isAllowed: true, reason: "authentication is disabled" }),
  acls: () => null,
};

/**
 * Calls `onIdentity` synchronously unless the gate returns a promise, because this runs tens of thousands of times per
 * second.
 */
export function whenIdentified(
  gate: Gate,
  request: IncomingMessage,
  isOpen: boolean,
  failed: (error: unknown) => void,
  then: (identified: Identified) => void,
): void {
  const identified = gate.identify(request, isOpen);
  if (!(identified instanceof Promise)) then(identified);
  else {
    identified
      .then((late) => {
        if (!request.socket.destroyed) then(late);
      })
      .catch(failed);
  }
}

const NONE: readonly Need[] = [];

/** Requests a call's permissions on all objects, for calls that need no per-object check. */
export function wholeNeeds({ needs, hides }: Row, path?: string): readonly Need[] {
  if (hides === true || needs.length === 0) return NONE;
  return needs.map((permission) => ({
    permission,
    subject: permission === "get_endpoints" && path !== undefined ? { path } : {},
  }));
}

/** Requests a call's permissions on one object. */
export function needsOf({ needs }: Row, subject: Subject): readonly Need[] {
  return needs.map((permission) => ({ permission, subject }));
}
