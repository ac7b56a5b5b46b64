// The entry type of the master's and the agent's API tables: request format, required permissions and response format.
import type { Permission } from "../auth/permissions.ts";

export interface AccessSpec {
  /** Each permission is checked against the objects of its kind that the call affects. */
  readonly needs: readonly Permission[];
  /** Omit unauthorized objects from the response instead of rejecting the request. */
  readonly filtersResponse?: true;
}

/** The request and response format of one call of a message-based endpoint. */
export interface CallSpec extends AccessSpec {
  /** Whether the message field named after the call type is required. */
  readonly payloadField: "needed" | "optional" | "none";
  /** `records`: the call starts a stream of messages, which stays open until the client closes it. */
  readonly body: "message" | "records";
  /** `records`: an unbounded stream of messages. */
  readonly response: "message" | "nothing" | "records";
}

export function view(...needs: readonly Permission[]): CallSpec {
  return { needs, payloadField: "none", body: "message", response: "message" };
}

export function list(...needs: readonly Permission[]): CallSpec {
  return { ...view(...needs), filtersResponse: true };
}

export function query(...needs: readonly Permission[]): CallSpec {
  return { ...view(...needs), payloadField: "needed" };
}

export function command(...needs: readonly Permission[]): CallSpec {
  return { ...view(...needs), payloadField: "needed", response: "nothing" };
}
