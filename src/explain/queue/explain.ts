// Explains what preemption does for a demand, with the code that decides it.

import type { FrameworkId, Millis } from "../../kernel/ids.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState } from "../../state/model.ts";
import { assignPreemptions, backoffOf, unitOf } from "../../state/scheduling/demand/demands.ts";
import { launchBackoffOf } from "../../state/scheduling/demand/failed-launches.ts";
import type { Demand, DemandVerdict, Protection } from "../../state/scheduling/model.ts";
import type { Waiting } from "../../state/scheduling/shares/waiting.ts";
import type { Withheld } from "../../state/scheduling/shares/withheld.ts";
import { toVictims } from "../../state/scheduling/victims/candidates.ts";
import { searchKeyOf } from "../../state/scheduling/victims/misses.ts";
import { findRoom } from "../../state/scheduling/victims/room.ts";
import type { Search } from "../../state/scheduling/victims/search.ts";
import { ExplainedOnce } from "./explained-once.ts";
import { QueueView } from "./queue-view.ts";

const VERDICTS = new ExplainedOnce<string | Waiting, DemandVerdict>();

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
  if (usesRevocable(demand)) return { kind: "revocable" };
  const preemptions = assignPreemptions(state.preemption).get(demand) ?? [];
  if (preemptions.length >= demand.count) return { kind: "in-progress", preemptions };
  if (!state.policy.preemption) return { kind: "preemption-off" };
  const backoff = backoffOf(state.preemption.statements.get(frameworkId), demand);
  if (backoff !== undefined && backoff.until > now)
    return { kind: "backs-off", until: backoff.until, failures: backoff.failures };
  const failed = launchBackoffOf(state.preemption, frameworkId, demand, now);
  if (failed !== undefined)
    return { kind: "backs-off", until: failed.until, failures: failed.failures, cause: "launch-failed" };
  const view = QueueView.of(state, now);
  const waiting = view.waitingOf(frameworkId, demand);
  const { withheld } = view.holds.accessOf(waiting);
  const shape = view.holds.of(waiting) === undefined ? searchKeyOf(state, waiting) : undefined;
  const key = shape === undefined ? waiting : `${now} ${withheld.holds.map(({ id }) => id)} ${shape}`;
  return VERDICTS.get(state, key, () => searchVerdict(state, view.searchFor(waiting), withheld));
}

function searchVerdict(state: ClusterState, search: Search, withheld: Withheld): DemandVerdict {
  const { free, freed } = findRoom(search, {
    count: unitOf(search.claimant.demand),
    withheld,
    offers: new Map(),
    victims: { from: 0, workMax: Number.POSITIVE_INFINITY },
  });
  search.undo([...free, ...freed]);
  const [first] = [...freed, ...free];
  if (first === undefined) return explainFailure(state, search);
  if (freed.length === 0) return { kind: "fits", agentId: first.agentId };
  return {
    kind: "preempts",
    agentId: first.agentId,
    victims: freed.flatMap(({ victims, agentId }) => toVictims(victims, agentId)),
  };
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
  const { ledger, demand } = claimant;
  const findOutranked = () =>
    [...state.frameworks.values()].filter((each) => ledger.hasLowerPriority(each, demand, search));
  const byPolicy: Protection[] =
    claimant.priority < demand.priority && findOutranked().length > 0 ? ["policy"] : [];
  if (claimant.isEntitled || search.hasCandidates)
    return { kind: "no-victims", protectedBy: [...search.protectedBy, ...byPolicy].sort() };
  // The search skips a framework whose tasks are all protected, and the agents that the demand may not use.
  const outranked = findOutranked();
  if (outranked.length === 0) return { kind: "not-entitled" };
  const isProtected = outranked.some(({ id }) => ledger.budgetsOf(id).protectsAll);
  return { kind: "no-victims", protectedBy: isProtected ? ["budget", ...byPolicy] : byPolicy };
}
