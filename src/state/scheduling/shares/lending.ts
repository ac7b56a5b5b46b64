// Tells the allocator which resources are held, and who may borrow unused guarantees.

import { type Hold, type Lending, withAncestors } from "../../../allocator/index.ts";
import { SERVICES_FRAMEWORK } from "../../../kernel/built-in/frameworks.ts";
import type { FrameworkId, Millis, RoleName } from "../../../kernel/ids.ts";
import type { ClusterState, Framework } from "../../model.ts";
import { regularDemands } from "../demand/demands.ts";
import { HOLD_TIMEOUT_MS, OFFER_RESPONSE_MS, OWN_OFFER_WAIT_MS } from "../limits.ts";
import type { Preemption } from "../model.ts";

/** Marathon and older versions of `tepui services` state no budgets, but their tasks must keep running. */
export function protectsOtherTasks({ preemption }: ClusterState, { id, spec }: Framework): boolean {
  return preemption.statements.get(id)?.protectsOtherTasks ?? spec.name === SERVICES_FRAMEWORK;
}

export function isOffered({ offers }: ClusterState, { offer }: Preemption): boolean {
  return offer !== null && offers.has(offer.id);
}

/** A hold lets frameworks respond to the agent's other offers, instead of rescinding them for their ports. */
export function awaitsResponses(
  { grant, phase, offer, deadline }: Preemption,
  now: Millis,
  waitMs: number = OFFER_RESPONSE_MS,
): boolean {
  const isFirstOffer = phase === "holding" && offer === null;
  return grant !== undefined && isFirstOffer && now < deadline - HOLD_TIMEOUT_MS + waitMs;
}

/** Returns the framework whose offers the grant leaves alone for longer. A gang cannot start from those. */
export function patientGranteeOf({ frameworkId, grant }: Preemption): FrameworkId | null {
  return grant?.hasVictims === false && !grant.isGang ? frameworkId : null;
}

/** Returns for how long the grant may wait for responses. */
export function responseWaitMsOf({ preemption }: ClusterState, granted: Preemption): number {
  const isPatient =
    patientGranteeOf(granted) !== null && preemption.statements.get(granted.frameworkId)?.isCurrent;
  return isPatient ? OWN_OFFER_WAIT_MS : OFFER_RESPONSE_MS;
}

/** Resources in an outstanding offer are already allocated, so they are not held as well. */
export function holdsOf(state: ClusterState, now: Millis): readonly Hold[] {
  return [...state.preemption.active.values()]
    .filter((each) => each.held.length > 0 && state.agents.has(each.agentId))
    .map((each) => ({
      role: each.role,
      agentId: each.agentId,
      resources: isOffered(state, each) ? [] : each.held,
      ...(awaitsResponses(each, now, responseWaitMsOf(state, each)) && {
        withheld: state.allocator.agents.get(each.agentId)?.total ?? [],
      }),
    }));
}

export function lendingOf(state: ClusterState): Lending {
  const borrowing = new Map<FrameworkId, ReadonlySet<RoleName> | "all">();
  return {
    wanted: new Set(wantedGuarantees(state).keys()),
    mayBorrow(frameworkId, role) {
      const roles = borrowing.get(frameworkId) ?? borrowingRoles(state, frameworkId);
      borrowing.set(frameworkId, roles);
      return roles === "all" || roles.has(role);
    },
  };
}

/** Tasks that cannot be preempted cannot borrow. */
function borrowingRoles(state: ClusterState, frameworkId: FrameworkId): ReadonlySet<RoleName> | "all" {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined || !protectsOtherTasks(state, framework)) return "all";
  const demands = regularDemands(state.preemption.statements.get(frameworkId));
  const roles = new Set(demands.map(({ role }) => role));
  for (const { role, preemptible } of demands) if (!preemptible) roles.delete(role);
  return roles;
}

/** A framework that wants offers in the role and has never sent REQUEST. Its demand is unknown. */
export interface SilentClient {
  readonly framework: Framework;
  readonly role: RoleName;
}

/** Returns the roles whose guarantee is not lent, each with the first silent client in its subtree. */
export function wantedGuarantees(state: ClusterState): ReadonlyMap<RoleName, SilentClient> {
  const { allocator } = state;
  const wanted = new Map<RoleName, SilentClient>();
  if (allocator.quotas.size === 0) return wanted;
  for (const framework of state.frameworks.values()) {
    if (state.preemption.statements.has(framework.id)) continue;
    for (const role of framework.spec.roles) {
      if (!isSilent(state, framework.id, role)) continue;
      for (const ancestor of withAncestors(role)) {
        const isGuaranteed = (allocator.roles.get(ancestor)?.quota?.guarantees.size ?? 0) > 0;
        if (isGuaranteed && !wanted.has(ancestor)) wanted.set(ancestor, { framework, role });
      }
    }
  }
  return wanted;
}

export function isSilent(
  { allocator, preemption }: ClusterState,
  frameworkId: FrameworkId,
  role: RoleName,
): boolean {
  const number = allocator.frameworks.get(frameworkId)?.clients.get(role);
  return (
    number !== undefined &&
    allocator.clients.get(number)?.live === true &&
    !preemption.statements.has(frameworkId)
  );
}
