// Tells a framework where its replicas will get room that is in no offer yet, so that it does not put them all on the first agent.

import { ConstraintCache } from "../../allocator/index.ts";
import { WORK_PER_CYCLE_MAX } from "../../placement/constraints/limits.ts";
import type { Prospects } from "../effects.ts";
import type { ClusterState, Framework } from "../model.ts";
import { suppliesOf } from "../pools/sizing/bins.ts";
import { Claim } from "../pools/sizing/claim.ts";
import { sizedPools } from "../pools/sizing/machines.ts";
import { DemandFit } from "./demand/fit.ts";
import type { Demand } from "./model.ts";
import { Ledger } from "./shares/ledger.ts";

/** Undefined if there is nothing to tell. */
export function prospectsOf(state: ClusterState, framework: Framework): Prospects | undefined {
  const demands = state.preemption.statements.get(framework.id)?.demands;
  if (demands === undefined) return undefined;
  const grants = [...state.preemption.active.values()].flatMap(
    ({ frameworkId, name, agentId, outcome, grant, phase, victims }) =>
      frameworkId === framework.id &&
      outcome === null &&
      grant?.demandId === null &&
      grant.heldFor === undefined
        ? { name, agentId, maySpare: phase === "notice" && victims.length > 0 }
        : [],
  );
  const hasPools = sizedPools(state).length > 0;
  if (!hasPools) return grants.length === 0 ? undefined : { grants, hasPools };
  return { grants, hasPools, withoutMachine: namesWithoutMachine(state, framework, demands) };
}

/** A pool that backs off still counts, because replicas that have volumes stay where they start. */
function namesWithoutMachine(
  state: ClusterState,
  framework: Framework,
  all: readonly Demand[],
): readonly string[] {
  const demands = all.filter(({ count, replicas }) => count === 1 && replicas !== undefined);
  if (demands.length === 0) return [];
  const supplies = suppliesOf(new Ledger(state), state.time, true);
  const cache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  const mayGetMachine = (stated: Demand) => {
    const excludedAgentIds = [...stated.excludedAgentIds, ...(stated.replicas?.agentIds ?? [])];
    const demand = { ...stated, excludedAgentIds };
    const fit = new DemandFit(state, framework, demand, cache);
    return new Claim({ state, frameworkId: framework.id, demand, fit }, supplies).mayGetMachine();
  };
  return [...Map.groupBy(demands, ({ name }) => name)].flatMap(([name, own]) =>
    own.some(mayGetMachine) ? [] : name,
  );
}
