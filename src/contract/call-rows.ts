// The entry type of the master's and the agent's API tables: request format, required permissions and response format.
import type { Permission } from "./permissions.ts";

export interface Row {
  /** Each permission is checked against the objects of its kind that the call affects. */
  readonly needs: readonly Permission[];
  /** Omit unauthorized objects from the response instead of rejecting the request. */
  readonly hides?: true;
}

/** The request and response format of one call of a message-based endpoint. */
export interface CallForm extends Row {
  /** Whether the message field named after the call type is required. */
  readonly part: "needed" | "optional" | "none";
  /** `records`: the call starts a stream of messages, which stays open until the client closes it. */
  readonly body: "message" | "records";
  /** `records`: an unbounded stream of messages. */
  readonly answer: "message" | "nothing" | "records";
}

export function view(...needs: readonly Permission[]): CallForm {
  return { needs, part: "none", body: "message", answer: "message" };
}

export function list(...needs: readonly Permission[]): CallForm {
  return { ...view(...needs), hides: true };
}

export function question(...needs: readonly Permission[]): CallForm {
  return { ...view(...needs), part: "needed" };
}

export function order(...needs: readonly Permission[]): CallForm {
  return { ...view(...needs), part: "needed", answer: "nothing" };
}
