// The invariants of namespaces.
import { formatMember } from "../../access/namespaces.ts";
import { assert } from "../../kernel/assert.ts";
import type { ClusterState } from "../model.ts";
import { CONFINED_PRINCIPALS_MAX, NAMESPACE_MEMBERS_MAX, NAMESPACES_MAX } from "./limits.ts";

export function checkNamespaces({ namespaces, confined, tokens }: ClusterState): void {
  assert(namespaces.size <= NAMESPACES_MAX, "too many namespaces");
  assert(confined.size <= CONFINED_PRINCIPALS_MAX, "too many confined principals");
  for (const { name, members } of namespaces.values()) {
    assert(members.length <= NAMESPACE_MEMBERS_MAX, "a namespace has too many members", { name });
    assert(new Set(members.map(formatMember)).size === members.length, "a member is listed twice", { name });
    for (const member of members.filter(({ kind }) => kind === "token")) {
      const token = tokens.get(member.name);
      assert(token !== undefined, "a member's token does not exist", { name });
      assert((token.claims?.tokenNamespace ?? name) === name, "a token is a member of another namespace", {
        name,
      });
    }
  }
}
