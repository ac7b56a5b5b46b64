// The bindings of `tepui namespace bind-user` and `unbind-user`, and what an operator must know after a change.
import { formatMember } from "../../../access/namespaces.ts";
import { hasUnixUsers, unixUserOf } from "../../../access/unix-users.ts";
import type { NamespaceInfo, WorkloadPolicy } from "../../../contract/namespace-listing.ts";

/**
 * @param user undefined removes the member's binding
 * @throws Error unless the text names one principal
 */
export function changedBindings(
  namespace: NamespaceInfo,
  member: string,
  user: string | undefined,
): Pick<WorkloadPolicy, "unixUsers"> {
  const principal = resolvePrincipal(namespace, member.trim());
  if (user === undefined && unixUserOf(namespace.policy, principal) === undefined)
    throw new Error(`${principal} is not bound to a Unix user`);
  const others = (namespace.policy.unixUsers ?? []).filter((each) => each.principal !== principal);
  return { unixUsers: user === undefined ? others : [...others, { principal, user: user.trim() }] };
}

function resolvePrincipal({ name, members, policy }: NamespaceInfo, text: string): string {
  if (/^group:/i.test(text))
    throw new Error("a group cannot be bound to a Unix user; bind each of its principals");
  const known = [...principalsOf(members), ...(policy.unixUsers ?? []).map(({ principal }) => principal)];
  const found =
    members.find((each) => formatMember(each) === text)?.principal ??
    [text, `${name}:${text}`].find((each) => known.includes(each));
  if (found !== undefined) return found;
  // The masters have no list of a group's members, and a token may be created after its binding.
  if (text.startsWith(`${name}:`) || members.some(({ kind }) => kind === "group")) return text;
  throw new Error(
    `${text} is not a member of namespace ${name}; to bind a future token, write ${name}:${text}`,
  );
}

function principalsOf(members: NamespaceInfo["members"]): readonly string[] {
  return [
    ...new Set(members.flatMap(({ kind, name, principal = name }) => (kind === "group" ? [] : principal))),
  ];
}

export function bindingNotes(
  before: NamespaceInfo,
  { name, members, policy }: NamespaceInfo,
): readonly string[] {
  if (!hasUnixUsers(policy))
    return [
      `Warning: namespace ${name} has no bindings left, so its members can run tasks as any user again.`,
    ];
  const developers = principalsOf(members.filter(({ role }) => role !== "viewer"));
  const unbound = developers.filter((principal) => unixUserOf(policy, principal) === undefined);
  const hasOlderTasks = !hasUnixUsers(before.policy) && Object.keys(before.allocated).length > 0;
  return [
    ...(unbound.length > 0
      ? [`Warning: these members cannot run tasks until they are bound: ${unbound.join(", ")}`]
      : []),
    ...(hasOlderTasks ? [`Warning: running tasks keep their users; see tepui ps --namespace ${name}`] : []),
  ];
}
