// Keeps one namespace, with all of its members together, below maxima that the whole cluster shares.
import { createMembershipLookup } from "../../access/memberships.ts";
import { createPrincipal } from "../../access/principal.ts";
import type { AccessToken, ClusterState } from "../model.ts";
import { topLevelRole } from "./held.ts";
import { NAMESPACE_LOGINS_MAX } from "./limits.ts";

type Token = Pick<AccessToken, "id" | "principal" | "role" | "claims" | "onlyAt">;

/**
 * A member of several namespaces is refused only if all are at the limit, and a client with a cluster-wide role never,
 * because a namespace's admin can make anyone a member.
 * @param inUse the tokens that have not expired
 */
export function checkLoginLimit(state: ClusterState, token: Token, inUse: readonly Token[]): string | null {
  if (inUse.length < NAMESPACE_LOGINS_MAX || state.namespaces.size === 0) return null;
  const withMemberships = createMembershipLookup(() => state);
  const namespacesOf = ({ id, principal, role, claims }: Token): readonly string[] => {
    // A ticket remains after the token that requested it, and with it the membership, is gone.
    if (claims?.tokenNamespace !== undefined) return [claims.tokenNamespace];
    const client = withMemberships({ ...createPrincipal(principal, role), ...claims, tokenId: id });
    return client.role === "member" ? (client.memberships ?? []).map(({ namespace }) => namespace) : [];
  };
  const own = namespacesOf(token);
  if (own.length === 0) return null;
  const isTicket = token.onlyAt !== undefined;
  const charged = inUse.filter(({ onlyAt }) => (onlyAt !== undefined) === isTicket).flatMap(namespacesOf);
  if (own.some((name) => charged.filter((each) => each === name).length < NAMESPACE_LOGINS_MAX)) return null;
  const [kind, advice] = isTicket
    ? ["agent tickets", "they expire within minutes"]
    : ["logins", "log out of unused ones"];
  return `The members of namespace '${own[0]}' have ${NAMESPACE_LOGINS_MAX} ${kind} (NAMESPACE_LOGINS_MAX): ${advice}`;
}

interface Client {
  readonly frameworkId: string;
  readonly role: string;
}

/** A namespace can have any number of child roles, so all of its frameworks and roles share one limit of preemptions. */
export function isSameClient(
  { namespaces }: Pick<ClusterState, "namespaces">,
  a: Client,
  b: Client,
): boolean {
  const name = topLevelRole(b.role);
  return namespaces.has(name)
    ? topLevelRole(a.role) === name
    : a.frameworkId === b.frameworkId && a.role === b.role;
}
