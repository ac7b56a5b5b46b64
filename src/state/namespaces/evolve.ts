// Applies namespace events. The maps are replaced rather than changed, so that a snapshot in progress and the index of
// members can rely on their identity.

import { formatMember, type MemberRef, type Namespace, namespaceNameOf } from "../../access/namespaces.ts";
import { assert } from "../../kernel/assert.ts";
import { pushAll } from "../../kernel/lists.ts";
import { namespaceOwner, namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { workloadInId } from "../../migrations/kernel/undeclared-tasks.ts";
import { markFormerNamespace } from "../accounting/hours.ts";
import type { ClusterState, Framework, Task } from "../model.ts";
import { DELETED_NAMESPACES_MAX } from "./limits.ts";
import type { DeletedNamespace } from "./model.ts";

export function createNamespace(state: ClusterState, namespace: Namespace): void {
  const { name, since } = namespace;
  putNamespace(state, namespace);
  if (state.deletedNamespaces.has(name)) state.deletedNamespaces = without(state.deletedNamespaces, name);
  if (since === undefined) return;
  forgetEndedWork(state, name);
  markFormerNamespace(state, name);
}

/** Every list of tasks and frameworks would show these to the new members. The history still has them. */
function forgetEndedWork({ frameworks, completedFrameworks }: ClusterState, namespace: string): void {
  const isInside = (roleOrPath: string): boolean => namespaceNameOf(roleOrPath) === namespace;
  const otherTasks = ({ spec, completedTasks }: Framework): Task[] =>
    completedTasks.filter(({ id, role }) => !isInside(role) && !isInside(workloadInId(spec, id)?.path ?? ""));
  for (const framework of frameworks.values()) {
    const kept = otherTasks(framework);
    framework.completedTasks.length = 0;
    pushAll(framework.completedTasks, kept);
  }
  // Snapshots and past states share the completed frameworks, so those are replaced.
  for (const [id, framework] of [...completedFrameworks]) {
    if (framework.spec.roles.length > 0 && framework.spec.roles.every(isInside))
      completedFrameworks.delete(id);
    else completedFrameworks.set(id, { ...framework, completedTasks: otherTasks(framework) });
  }
}

function putNamespace(state: ClusterState, namespace: Namespace): void {
  state.namespaces = new Map(state.namespaces).set(namespace.name, namespace);
}

export function changeNamespace(
  state: ClusterState,
  name: string,
  change: (namespace: Namespace) => Partial<Namespace>,
): void {
  const namespace = state.namespaces.get(name);
  assert(namespace !== undefined, "an event names an unknown namespace", { name });
  putNamespace(state, { ...namespace, ...change(namespace) });
}

export function deleteNamespace(
  state: ClusterState,
  name: string,
  remains?: DeletedNamespace["remains"],
): void {
  state.namespaces = without(state.namespaces, name);
  if (remains === undefined) return;
  const kept = [...state.deletedNamespaces].slice(1 - DELETED_NAMESPACES_MAX);
  state.deletedNamespaces = new Map(kept).set(name, { name, remains });
  const { networks } = state.network;
  for (const network of [...networks.values()]) {
    const all = namespacesOfOwner(network.owner);
    const others = all.filter((each) => each !== name);
    if (others.length < all.length)
      networks.set(network.name, { ...network, owner: namespaceOwner(others.join()) });
  }
}

export function confine(state: ClusterState, members: readonly string[]): void {
  state.confined = new Map(state.confined);
  for (const member of members) state.confined.set(member, true);
}

export function release(state: ClusterState, member: string): void {
  if (state.confined.has(member)) state.confined = without(state.confined, member);
}

export function removeMember(state: ClusterState, name: string, member: MemberRef): void {
  changeNamespace(state, name, ({ members }) => ({
    members: members.filter((each) => !isSameMember(each, member)),
  }));
}

/** Removes the memberships of a token that was revoked or has expired. */
export function forgetToken(state: ClusterState, id: string): void {
  const token: MemberRef = { kind: "token", name: id };
  for (const { name, members } of state.namespaces.values())
    if (members.some((each) => isSameMember(each, token))) removeMember(state, name, token);
  release(state, formatMember(token));
}

export function isSameMember(a: MemberRef, b: MemberRef): boolean {
  return a.kind === b.kind && a.name === b.name;
}

function without<Value>(map: ReadonlyMap<string, Value>, key: string): Map<string, Value> {
  return new Map([...map].filter(([each]) => each !== key));
}
