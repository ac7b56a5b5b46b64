// Maps the claims of a verified JSON Web Token to a principal.
import { type Principal, parsePrincipal } from "./principal.ts";

export type Claims = Readonly<Record<string, unknown>>;

/**
 * `sub` is the principal and `role` its role; Mesos' executor tokens have neither. Returns null if the subject is
 * missing or the role is unknown.
 */
export function principalFromClaims({ sub, role, fid, eid, cid }: Claims): Principal | null {
  if (typeof fid === "string" && typeof eid === "string" && typeof cid === "string") {
    return { name: eid, executor: { frameworkId: fid, executorId: eid, containerId: cid } };
  }
  if (typeof sub !== "string" || sub === "") return null;
  return parsePrincipal(sub, role);
}

/** The claims of a Mesos executor token. */
export function executorClaims(frameworkId: string, executorId: string, containerId: string): Claims {
  return { fid: frameworkId, eid: executorId, cid: containerId };
}
