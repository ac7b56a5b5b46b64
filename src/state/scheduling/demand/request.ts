// Decides the REQUEST call, which replaces a framework's statement.

import { checkPriority } from "../../../access/maxima.ts";
import { namespaceNameOf } from "../../../access/namespaces.ts";
import { isBuiltInFramework } from "../../built-in/principal.ts";
import type { Context } from "../../commands.ts";
import { accepted, type Decision, dropped } from "../../decide/decision.ts";
import { connectedFramework } from "../../decide/frameworks.ts";
import type { ClusterState, Framework } from "../../model.ts";
import { opaqueEqual } from "../../opaque.ts";
import {
  type Demand,
  ON_EVERY_AGENT_SINCE,
  type PreemptionCommand,
  type Request,
  type RequestedDemand,
} from "../model.ts";
import { withoutUnchanged } from "./unchanged.ts";
import { recordedDemands } from "./waits.ts";

/** Demands in roles that the framework has left since the call was validated are dropped. */
export function decideRequest(
  state: ClusterState,
  command: Extract<PreemptionCommand, { kind: "request" }>,
  context: Context,
): Decision {
  const { frameworkId, budgets, protectsOtherTasks } = command;
  const found = connectedFramework(state, frameworkId);
  if ("rejection" in found) return found.rejection;
  const roles = new Set(found.framework.spec.roles);
  const known = state.preemption.statements.get(frameworkId);
  const requested = command.demands
    .filter(({ role }) => roles.has(role))
    .map((each) => withAllowedPriority(state, each));
  const restarts = recordedRestarts(state, found.framework, command.restarts);
  const areRestartsPartial = restarts && command.areRestartsPartial;
  const { plannedBudgets } = command;
  const hasNewPlanned =
    plannedBudgets !== undefined && !opaqueEqual(plannedBudgets, known?.plannedBudgets ?? []);
  const onEveryAgent = recordedOnEveryAgent(state, found.framework, command.onEveryAgent);
  const request = {
    demands: recordedDemands(known, requested, context),
    budgets,
    ...(hasNewPlanned && { plannedBudgets }),
    ...(!opaqueEqual(onEveryAgent, known?.onEveryAgent ?? []) && { onEveryAgent }),
    protectsOtherTasks,
    ...(restarts && { restarts }),
    ...(areRestartsPartial && { areRestartsPartial }),
  };
  if (
    opaqueEqual(known, {
      ...known,
      ...request,
      restarts,
      areRestartsPartial,
      isCurrent: true,
      dropped: undefined,
    })
  )
    return dropped();
  return accepted([{ kind: "DemandStated", frameworkId, ...withoutUnchanged(known, request) }]);
}

/** Such a demand's launch is refused in its turn. Until then, its priority must not pass or preempt other work. */
function withAllowedPriority({ namespaces }: ClusterState, demand: RequestedDemand): RequestedDemand {
  const namespace = demand.priority > 0 ? namespaces.get(namespaceNameOf(demand.role)) : undefined;
  return namespace === undefined || checkPriority(namespace, demand.priority) === null
    ? demand
    : { ...demand, priority: 0 };
}

/** A team's own framework could otherwise keep every pool from growing. */
function recordedOnEveryAgent(
  state: ClusterState,
  { spec }: Framework,
  demands: readonly Demand[] = [],
): readonly Demand[] {
  const isRecorded =
    demands.length > 0 && state.format >= ON_EVERY_AGENT_SINCE && isBuiltInFramework(state, spec);
  return isRecorded ? demands.filter(({ role }) => spec.roles.includes(role)) : [];
}

function recordedRestarts(
  state: ClusterState,
  { spec }: Framework,
  restarts: Request["restarts"],
): Request["restarts"] {
  const roles = new Set(spec.roles);
  const own = restarts?.filter(({ role }) => roles.has(role));
  // Nothing makes a team's own framework stop an outgoing task, so it could ignore its limits.
  if (isBuiltInFramework(state, spec)) return own;
  return own?.flatMap(({ outgoing, ...rest }) => (outgoing !== undefined && rest.count === 0 ? [] : rest));
}
