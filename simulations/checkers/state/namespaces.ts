// The invariants of namespaces.

import { formatMember } from "../../../src/access/namespaces.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { isDeepEqual } from "../../../src/kernel/deep-equal.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { countExecutor, countTask } from "../../../src/state/namespaces/held.ts";
import {
  CONFINED_PRINCIPALS_MAX,
  NAMESPACE_MEMBERS_MAX,
  NAMESPACES_MAX,
} from "../../../src/state/namespaces/limits.ts";

export function checkNamespaces(state: ClusterState): void {
  const { namespaces, confined, tokens } = state;
  checkHeld(state);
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

function checkHeld({ frameworks, held }: ClusterState): void {
  const expected: Pick<ClusterState, "held"> = { held: new Map() };
  for (const { tasks, executors } of frameworks.values()) {
    for (const task of tasks.values()) if (task.holdsResources) countTask(expected, task, 1);
    for (const onAgent of executors.values())
      for (const executor of onAgent.values())
        if (executor.holdsResources) countExecutor(expected, executor, 1);
  }
  for (const role of new Set([...held.keys(), ...expected.held.keys()]))
    assert(isDeepEqual(held.get(role), expected.held.get(role)), "a role's counts do not match its tasks", {
      role,
    });
}
