// A namespace as one client may see it.
import { type Namespace, sinceField } from "../../../../access/namespaces.ts";
import { consumedQuota } from "../../../../allocator/quota/quota.ts";
import type { Permission, Principal } from "../../../../contract/auth/permissions.ts";
import type { NamespaceInfo, ResourceAmounts } from "../../../../contract/namespace-listing.ts";
import { asId, type RoleName } from "../../../../kernel/ids.ts";
import { maxOf } from "../../../../kernel/lists.ts";
import { sortedAmounts } from "../../../../kernel/sorted-amounts.ts";
import { offeredAmounts } from "../../../../state/decide/quota-rescinds.ts";
import type { ClusterState } from "../../../../state/model.ts";
import { usageOf } from "../../../../state/namespaces/used.ts";
import type { ApiContext } from "../../../context.ts";

type Millis = ReadonlyMap<string, number>;

interface ViewContext extends Partial<Pick<ApiContext, "namespaceReports">> {
  readonly master: Pick<ApiContext["master"], "state">;
  readonly gate: Pick<ApiContext["gate"], "canView">;
}

/**
 * Omits the namespaces that the client may not view.
 * @param hasDetails includes members, quota and usage, which takes time in proportion to the agents and offers
 */
export function viewNamespaces(
  { master, gate, namespaceReports }: ViewContext,
  principal: Principal | null,
  namespaces: readonly Namespace[],
  hasDetails = true,
): readonly NamespaceInfo[] {
  const state = master.state();
  const can = (permission: Permission, role: string): boolean =>
    gate.canView(principal, { permission, object: { role } });
  const visible = namespaces.filter(({ name }) => can("view_roles", name));
  const offered = hasDetails
    ? offeredAmounts(state, new Set(visible.map(({ name }) => asId<RoleName>(name))))
    : null;
  return visible.map(({ name, policy, members, since }) => {
    const role = asId<RoleName>(name);
    const named = withPrincipals(state, members);
    const details =
      offered !== null && can("get_quotas", name)
        ? {
            members: named,
            ...quotaOf(state, name),
            allocated: allocatedTo(state, role, offered.get(role)),
            used: {
              ...usageOf(state, name),
              stores: mostStores(state, named),
              ...namespaceReports?.highest(name, state.agents, policy.max),
            },
          }
        : { members: [], guarantees: {}, limits: {}, allocated: {} };
    const yourRole = principal?.memberships?.find(({ namespace }) => namespace === name)?.role ?? null;
    return { name, ...sinceField({ since }), policy, ...details, yourRole };
  });
}

export function quotaOf(
  { allocator }: ClusterState,
  name: string,
): Pick<NamespaceInfo, "guarantees" | "limits"> {
  const quota = allocator.roles.get(asId<RoleName>(name))?.quota;
  return { guarantees: toAmounts(quota?.guarantees), limits: toAmounts(quota?.limits) };
}

function withPrincipals({ tokens }: ClusterState, members: Namespace["members"]): NamespaceInfo["members"] {
  return members.map((member) => {
    const token = member.kind === "token" ? tokens.get(member.name) : undefined;
    return token === undefined ? member : { ...member, principal: token.principal };
  });
}

/** Members of a single sign-on group are not counted, because the masters have no list of them. */
function mostStores({ stores }: ClusterState, members: NamespaceInfo["members"]): number {
  const counts = new Map(members.map(({ name, principal = name }) => [principal, 0]));
  for (const { owner } of stores.all.values()) {
    const count = counts.get(owner);
    if (count !== undefined) counts.set(owner, count + 1);
  }
  return maxOf(counts.values(), 0);
}

function allocatedTo(
  { allocator }: ClusterState,
  role: RoleName,
  offered: Millis | undefined,
): ResourceAmounts {
  const entry = allocator.roles.get(role);
  const consumed = [...(entry === undefined ? [] : consumedQuota(entry))];
  const used = consumed.map(([name, millis]) => [name, millis - (offered?.get(name) ?? 0)] as const);
  return toAmounts(new Map(used.filter(([, millis]) => millis > 0)));
}

function toAmounts(amounts: Millis = new Map()): ResourceAmounts {
  return Object.fromEntries(sortedAmounts(amounts).map(([name, millis]) => [name, millis / 1_000]));
}
