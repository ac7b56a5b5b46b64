// Decides changes to the members of a namespace.
import { formatMember, type MemberRef, type NamespaceMember } from "../../access/namespaces.ts";
import type { Millis } from "../../kernel/ids.ts";
import { accepted, type Decision, rejected } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { isExpired } from "../evolve/tokens.ts";
import type { AccessToken, ClusterState } from "../model.ts";
import { isSameMember } from "./evolve.ts";
import { CONFINED_PRINCIPALS_MAX, NAMESPACE_MEMBERS_MAX } from "./limits.ts";

export function unknownNamespace(name: string): Decision {
  return rejected("namespace-unknown", `Namespace '${name}' does not exist`);
}

export function tooManyMembers(): Decision {
  return rejected(
    "namespace-conflict",
    `A namespace can have at most ${NAMESPACE_MEMBERS_MAX} members (NAMESPACE_MEMBERS_MAX): use groups`,
  );
}

/** Returns the events that confine the new members, or a rejection if one of them cannot be added. */
export function admitMembers(
  state: ClusterState,
  namespace: string,
  members: readonly MemberRef[],
  confines: boolean,
): Decision {
  const invalid = members.find(
    ({ kind, name }) => kind === "token" && !canJoin(state.tokens.get(name), namespace),
  );
  if (invalid !== undefined)
    return rejected(
      "token-unknown",
      `Token ${invalid.name} does not exist, or is valid only in another namespace`,
    );
  const added = members
    .filter((member) => confines && needsConfinement(state, member))
    .map(formatMember)
    .filter((member) => !state.confined.has(member));
  if (state.confined.size + added.length > CONFINED_PRINCIPALS_MAX)
    return rejected(
      "namespace-conflict",
      `At most ${CONFINED_PRINCIPALS_MAX} principals can be confined (CONFINED_PRINCIPALS_MAX): release former members`,
    );
  return accepted(added.length === 0 ? [] : [{ kind: "PrincipalsConfined", members: added }]);
}

function canJoin(token: AccessToken | undefined, namespace: string): boolean {
  return (
    token !== undefined &&
    token.onlyAt === undefined &&
    (token.claims?.tokenNamespace ?? namespace) === namespace
  );
}

/** The log does not know a principal's role, which comes with its credential. */
function needsConfinement({ tokens }: ClusterState, { kind, name }: MemberRef): boolean {
  if (kind !== "token") return kind === "principal";
  const role = tokens.get(name)?.role;
  return role === null || role === "framework";
}

export function decideSetMember(
  state: ClusterState,
  name: string,
  member: NamespaceMember,
  confines: boolean,
): Decision {
  const members = state.namespaces.get(name)?.members;
  if (members === undefined) return unknownNamespace(name);
  const current = members.find((each) => isSameMember(each, member));
  if (current === undefined && members.length >= NAMESPACE_MEMBERS_MAX) return tooManyMembers();
  const admission = admitMembers(state, name, [member], confines);
  if (admission.kind === "rejected" || current?.role === member.role) return admission;
  return accepted([...admission.events, { kind: "NamespaceMemberSet", name, member }]);
}

/** A token that is valid only in this namespace is revoked, because it has no other use. */
export function decideRemoveMember(state: ClusterState, name: string, member: MemberRef): Decision {
  const members = state.namespaces.get(name)?.members;
  if (members === undefined) return unknownNamespace(name);
  if (!members.some((each) => isSameMember(each, member)))
    return rejected("namespace-unknown", `'${formatMember(member)}' is not a member of namespace '${name}'`);
  const isBound = member.kind === "token" && state.tokens.get(member.name)?.claims?.tokenNamespace === name;
  const revoked: readonly Event[] = isBound ? [{ kind: "TokenRevoked", tokenId: member.name }] : [];
  return accepted([{ kind: "NamespaceMemberRemoved", name, member }, ...revoked]);
}

/** Makes the token that `created` creates a member. That event also removes the members whose tokens have expired. */
export function withTokenMember(
  state: ClusterState,
  created: Event,
  name: string,
  member: NamespaceMember,
  now: Millis,
): Decision {
  const members = state.namespaces.get(name)?.members;
  if (members === undefined) return unknownNamespace(name);
  const remaining = members.filter((each) => {
    const token = each.kind === "token" ? state.tokens.get(each.name) : undefined;
    return token === undefined || !isExpired(token, now);
  });
  if (remaining.length >= NAMESPACE_MEMBERS_MAX) return tooManyMembers();
  return accepted([created, { kind: "NamespaceMemberSet", name, member }]);
}

export function decideRelease({ confined }: ClusterState, member: string): Decision {
  return confined.has(member)
    ? accepted([{ kind: "PrincipalReleased", member }])
    : rejected("namespace-unknown", `'${member}' is not confined`);
}
