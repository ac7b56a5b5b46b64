// Reports the quota that keeps work waiting: its own limit, or the guarantees of other roles.

import { isInRoleSubtree, scalarOf } from "../../allocator/index.ts";
import { shareNote } from "../../kernel/quota-messages.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";
import { amountText, sentenceOf } from "../../placement/refusal-text.ts";
import { multiply } from "../../placement/resources/resources.ts";
import type { ClusterState } from "../../state/model.ts";
import { findReachedLimit, mostOnOneAgent, type ReachedLimit } from "../../state/namespaces/share.ts";
import { moveCreditOf } from "../../state/scheduling/restarts/moves.ts";
import type { Claimant } from "../../state/scheduling/shares/claimant.ts";
import { unsatisfied } from "../../state/scheduling/shares/shares.ts";
import { visibleRoleName } from "../../state/visibility/hidden-roles.ts";
import type { Work } from "./agent-reasons.ts";
import { borrowingExplanation } from "./report-text.ts";

export function limitReason(state: ClusterState, { needs, gang, stated }: Work): WaitReason | undefined {
  // The quota is already charged for an instance's reservations.
  if (needs.reservationOwner !== undefined) return undefined;
  const whole = gang === undefined ? needs.resources : multiply(gang.task.resources, gang.size);
  const credit = stated && moveCreditOf(state, stated.frameworkId, stated.demand);
  const all = whole.flatMap((each) => findReachedLimit(state, needs.role, [each], credit) ?? []);
  const exceeded = all.find((each) => isExceededAlone(state, each));
  const reached = exceeded ?? all.find(({ consumed }) => consumed > 0);
  if (reached === undefined) return undefined;
  const { name: resource, needed, ...bound } = reached;
  const { role, limit, consumed, share } = bound;
  const quota = { kind: "limit", ...bound, limit: limit / 1_000, consumed: consumed / 1_000 } as const;
  const facts = { resource, needed: needed / 1_000, quota };
  const need = `the ${gang === undefined ? "task" : "gang"} needs ${amountText(resource, needed)}`;
  const raise = `ask a cluster operator to ${share === undefined ? "raise the limit" : `run: tepui namespace update ${role} --max share=100`}`;
  if (exceeded === undefined) {
    const cause = `role ${role} uses ${quota.consumed} of its limit of ${amountText(resource, limit)}${shareNote(share)}, and ${need}`;
    return waitReason(
      { kind: "quota", ...facts },
      { cause, remedy: `wait for its tasks to end, or ${raise}` },
    );
  }
  const cause = `${need}, and role ${role} has a limit of ${quota.limit}${shareNote(share)}`;
  const remedy = `${gang === undefined ? "request less" : "use fewer or smaller tasks"}, or ${raise}`;
  return waitReason(
    { kind: gang === undefined ? "quota" : "gang-over-limit", ...facts },
    { cause, remedy },
    true,
  );
}

/** Once the demand is stated, a namespace's share grows to what one agent has. */
function isExceededAlone(state: ClusterState, { name, needed, limit, share }: ReachedLimit): boolean {
  return needed > limit && (share === undefined || name === "disk" || needed > mostOnOneAgent(state, name));
}

/** @param state may be filtered */
export function guaranteeReason(
  state: ClusterState,
  { debts, demand, ledger }: Claimant,
): WaitReason | undefined {
  const resource = debts.find(({ cause }) => cause === "borrowing")?.resource;
  if (resource === undefined) return undefined;
  if (state.policy.preemption) {
    const explanation = borrowingExplanation(resource, demand.role);
    return waitReason(
      { kind: "preemption", verdict: "cannot-borrow", message: sentenceOf(explanation) },
      explanation,
    );
  }
  const others = [...ledger.state.allocator.quotas.keys()].filter(
    (role) => !isInRoleSubtree(demand.role, role) && unsatisfied(ledger.nodeOf(role), resource) > 0,
  );
  const roles = [...new Set(others.map((role) => visibleRoleName(state, role)))];
  const needed = scalarOf(demand.resources, resource);
  return waitReason(
    { kind: "quota", resource, needed: needed / 1_000, quota: { kind: "guarantee", roles } },
    {
      cause: `the next task needs ${amountText(resource, needed)}, and the free resources are held for the guarantee of ${roles.join(", ")}`,
      remedy: "lower that guarantee, or add an agent",
    },
  );
}
