// Maps the claims of a verified JSON Web Token to a principal.
import { type Caller, callerWith } from "./callers.ts";

export type Claims = Readonly<Record<string, unknown>>;

/**
 * `sub` is the principal and `role` its role; Mesos' executor tokens have neither. Returns null if the subject is
 * missing or the role is unknown.
 */
export function callerOfClaims({ sub, role, fid, eid, cid }: Claims): Caller | null {
  if (typeof fid === "string" && typeof eid === "string" && typeof cid === "string") {
    return { name: eid, executor: { frameworkId: fid, executorId: eid, containerId: cid } };
  }
  if (typeof sub !== "string" || sub === "") return null;
  return callerWith(sub, role);
}

/** The claims of a Mesos executor token. */
export function claimsOfExecutor(frameworkId: string, executorId: string, containerId: string): Claims {
  return { fid: frameworkId, eid: executorId, cid: containerId };
}
