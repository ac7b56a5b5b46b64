// Namespace commands for tests.
import { MEMBER_ROLES, type NamespaceMember } from "../../../../src/access/namespaces.ts";
import type { Command } from "../../../../src/state/commands.ts";
import type { NamespaceCommand } from "../../../../src/state/namespaces/types.ts";
import type { Cluster } from "./cluster.ts";

type CreateNamespace = Extract<NamespaceCommand, { kind: "create-namespace" }>;

export function createNamespace(name: string, settings: Partial<CreateNamespace> = {}): CreateNamespace {
  return { kind: "create-namespace", name, members: [], policy: {}, quota: null, force: false, ...settings };
}

/** Creates a token that is valid only in the namespace. */
export function createMemberToken(id: string, namespace: string, lifeMs: number | null = null): Command {
  const token = { id, principal: "ci", role: "member", hash: "00ff", claims: { tokenNamespace: namespace } };
  return { kind: "create-token", token, lifeMs, memberRole: "developer" };
}

/** Runs a few commands, because a namespace must exist before most of them succeed. */
export function changeNamespaces(cluster: Cluster, a: number, b: number, c: number): void {
  // The random frameworks have a role in `ops`, so their networks and volumes change scope.
  const name = a % 2 === 0 ? "shop" : "ops";
  const role = MEMBER_ROLES[c % MEMBER_ROLES.length] ?? "viewer";
  const member: NamespaceMember = { kind: b % 2 === 0 ? "principal" : "group", name: `user-${b % 3}`, role };
  const commands: readonly Command[] = [
    createNamespace(name, { members: b % 3 === 0 ? [member] : [] }),
    { kind: "set-namespace-member", name, member, confines: c % 2 === 0 },
    createMemberToken(`n${cluster.log.length}`, name, b % 2 === 0 ? null : b % 5_000),
    { kind: "update-namespace", name, policy: { privileged: b % 2 === 0 }, quota: null, force: false },
    { kind: "remove-namespace-member", name, member },
    { kind: "release-principal", member: member.name },
    { kind: "delete-namespace", name },
  ];
  for (const [i, command] of commands.entries())
    if (i === 0 || ((a >> i) & 1) === 1) cluster.try({ ...command, askedBy: "ops" });
}
