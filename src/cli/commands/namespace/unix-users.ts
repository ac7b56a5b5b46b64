// The bindings of `tepui namespace bind-user` and `unbind-user`, and what an operator must know after a change.

import { formatMember } from "../../../access/namespaces.ts";
import { type BindingChange, hasUnixUsers, unixUserOf } from "../../../access/unix-users.ts";
import type { NamespaceInfo, WorkloadPolicy } from "../../../contract/namespace-listing.ts";
import { isWithinAny } from "../../../contract/workload-policy/host-paths.ts";
import type { ClusterTask } from "../../client/tasks.ts";

/**
 * @param user undefined removes the member's binding
 * @throws Error unless the text names one principal
 */
export function bindingChange(
  namespace: NamespaceInfo,
  member: string,
  user: string | undefined,
): BindingChange {
  const principal = resolvePrincipal(namespace, member.trim());
  if (user === undefined && unixUserOf(namespace.policy, principal) === undefined)
    throw new Error(`${principal} is not bound to a Unix user`);
  return { principal, user: user?.trim() ?? null };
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

/** The masters know neither the agents' users nor the members of groups, so they accept a mistyped name. */
export function uncheckedNameNotes(
  { name, members, policy }: NamespaceInfo,
  { principal, user }: BindingChange,
): readonly string[] {
  if (user === null) return [];
  return [
    ...(principalsOf(members).includes(principal)
      ? []
      : [
          `Warning: namespace ${name} lists no member ${principal}. The binding applies only to a group's member or a future token of exactly that name.`,
        ]),
    ...(usersOf(policy).includes(user)
      ? []
      : [`Tasks fail on an agent that has no user ${user}. Check the name there with: id ${user}`]),
  ];
}

export function bindingNotes(
  before: NamespaceInfo,
  { name, members, policy }: NamespaceInfo,
  tasks: readonly Pick<ClusterTask, "id" | "isOver">[],
): readonly string[] {
  if (!hasUnixUsers(policy))
    return [
      `Warning: namespace ${name} has no bindings left, so its members can run tasks as any user again.`,
    ];
  const developers = principalsOf(members.filter(({ role }) => role !== "viewer"));
  const unbound = developers.filter((principal) => unixUserOf(policy, principal) === undefined);
  const running = tasks.flatMap(({ id, isOver }) => (isOver ? [] : id));
  const former = usersOf(before.policy).filter((user) => !usersOf(policy).includes(user));
  return [
    ...(unbound.length > 0
      ? [`Warning: these members cannot run tasks until they are bound: ${unbound.join(", ")}`]
      : []),
    ...(hasUnixUsers(before.policy) ? [] : firstBindingNotes(name, running)),
    ...(running.length === 0 ? [] : former).map(
      (user) =>
        `Warning: the tasks of ${user} keep running as that user. Find them with: tepui ps --namespace ${name}`,
    ),
  ];
}

function usersOf({ unixUsers = [] }: WorkloadPolicy): readonly string[] {
  return unixUsers.map(({ user }) => user);
}

function firstBindingNotes(name: string, running: readonly string[]): readonly string[] {
  return [
    ...running.map(
      (id) =>
        `Warning: task ${id} keeps its user, which may be root. Stop it with: tepui stop --namespace ${name} ${id}`,
    ),
    "Waiting runs without a bound user will fail, so their owners must submit them again.",
    "Members can no longer read the logs and files of earlier tasks that ran as another user, such as root.",
    `Any member may have created the existing image tags and waiting runs of namespace ${name}, so review them.`,
    "Members still share the namespace's secrets, configs and named volumes.",
  ];
}

/** Names the namespaces without bindings that reach the files of one with bindings, if either is the changed one. */
export function exposureWarnings(
  changed: string,
  all: readonly Pick<NamespaceInfo, "name" | "policy">[],
): readonly string[] {
  const bound = all.filter(({ policy }) => hasUnixUsers(policy));
  return bound.flatMap((exposed) =>
    all.flatMap(({ name, policy }) => {
      if (hasUnixUsers(policy) || (name !== changed && exposed.name !== changed)) return [];
      const flags = exposingRules(policy, exposed.policy).map((rule) => `--deny ${rule}`);
      return flags.length === 0
        ? []
        : `Warning: namespace ${name} has no bindings, so its tasks may reach the files of the users of namespace ${exposed.name}. ` +
            `Bind its members too, or run: tepui namespace update ${name} ${flags.join(" ")}`;
    }),
  );
}

/** The users of plain processes can have files anywhere, and any file server may be the one with the home directories. */
function exposingRules(
  policy: WorkloadPolicy,
  { hostMounts, plainProcesses }: WorkloadPolicy,
): readonly string[] {
  const paths = policy.hostMounts.filter(
    (path) =>
      plainProcesses || isWithinAny(hostMounts, path) || hostMounts.some((each) => isWithinAny([path], each)),
  );
  return [
    ...paths.map((path) => `host-mounts=${path}`),
    ...(policy.sharedStorage ?? []).flatMap((server) =>
      server === "tmpfs" ? [] : `shared-storage=${server}`,
    ),
    ...policy.capabilities.flatMap((name) =>
      /^(?:ALL|DAC_READ_SEARCH|SYS_(?:ADMIN|MODULE|RAWIO))$/.test(name) ? `capabilities=${name}` : [],
    ),
    ...(policy.plainProcesses ? ["plain-processes"] : []),
    ...(policy.privileged ? ["privileged"] : []),
    ...(policy.devices ? ["devices"] : []),
  ];
}
