// The permission types that the API tables use. src/access defines and evaluates them.
import type { Permission, Subject } from "../access/actions.ts";

export type { Permission, Subject } from "../access/actions.ts";
export type { Caller } from "../access/callers.ts";
export type { Verdict } from "../access/verdicts.ts";

/** One permission on one object. */
export interface Need {
  readonly permission: Permission;
  readonly subject: Subject;
}
