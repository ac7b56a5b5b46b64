// Applies namespace events. The maps are replaced rather than changed, so that a snapshot in progress and the index of
// members can rely on their identity.
import { formatMember, type MemberRef, type Namespace } from "../../access/namespaces.ts";
import { assert } from "../../kernel/assert.ts";
import type { ClusterState } from "../model.ts";

export function putNamespace(state: ClusterState, namespace: Namespace): void {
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

export function deleteNamespace(state: ClusterState, name: string): void {
  state.namespaces = without(state.namespaces, name);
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
