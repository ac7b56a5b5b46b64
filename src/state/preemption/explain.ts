// Explains what preemption does for a demand, with the code that decides it.

import { ConstraintCache } from "../../allocator/index.ts";
import type { FrameworkId, Millis } from "../../kernel/ids.ts";
import { frameworkOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { toVictim } from "./candidates.ts";
import { assignPreemptions, backoffOf } from "./demands.ts";
import { launchBackoffOf } from "./failed-launches.ts";
import { Ledger } from "./ledger.ts";
import type { Demand, DemandVerdict } from "./model.ts";
import { Search } from "./search.ts";
import { Shares } from "./shares.ts";

/**
 * Reads all agents and possibly all tasks.
 * @param demand an element of the framework's statement, or a hypothetical demand
 */
export function explainDemand(
  state: ClusterState,
  frameworkId: FrameworkId,
  demand: Demand,
  now: Millis,
): DemandVerdict {
  if (!state.policy.preemption) return { kind: "preemption-off" };
  const preemptions = assignPreemptions(state.preemption).get(demand) ?? [];
  if (preemptions.length >= demand.count) return { kind: "in-progress", preemptions };
  const backoff = backoffOf(state.preemption.statements.get(frameworkId), demand);
  if (backoff !== undefined && backoff.until > now)
    return { kind: "backs-off", until: backoff.until, failures: backoff.failures };
  const failed = launchBackoffOf(state.preemption, frameworkId, demand, now);
  if (failed !== undefined)
    return { kind: "backs-off", until: failed.until, failures: failed.failures, cause: "launch-failed" };
  const options = { cache: new ConstraintCache(), heldOn: preemptions.map(({ agentId }) => agentId) };
  const search = new Search(new Shares(new Ledger(state)), frameworkOf(state, frameworkId), demand, options);
  const [unused] = search.placeInUnused(1);
  if (unused !== undefined) return { kind: "fits", agentId: unused.agentId };
  const [chosen] = search.placeWithVictims(1, 0, Number.POSITIVE_INFINITY);
  if (chosen === undefined) return explainFailure(state, search);
  return { kind: "preempts", agentId: chosen.agentId, victims: chosen.victims.map(toVictim) };
}

function explainFailure(state: ClusterState, search: Search): DemandVerdict {
  const { claimant, placement } = search;
  const hasAgent = [...state.allocator.agents].some(
    ([agentId, agent]) => placement.fitsInto(agent.total) && placement.allows(agentId, agent),
  );
  if (!hasAgent) return { kind: "fits-no-agent" };
  const [debt] = claimant.debts;
  if (debt?.cause === "limit")
    return { kind: "at-limit", role: debt.scope?.role ?? claimant.demand.role, resource: debt.resource };
  if (debt !== undefined) return { kind: "cannot-borrow", resource: debt.resource };
  if (!claimant.isEntitled && !search.hasCandidates) return { kind: "not-entitled" };
  return { kind: "no-victims", protectedBy: [...search.protectedBy].sort() };
}
