// Lists the missing and the outgoing instances for the statement to the master.

import { DEMANDS_MAX, type Restart } from "../../../sdk/pure.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import { canariesOf } from "../deployments/canaries.ts";
import { targetOf } from "../deployments/deployments.ts";
import { mustMove } from "../instances/leaving-agents.ts";
import { configVersionOf, instanceCountOf, isOnEveryAgent, isResident, roleOf } from "../run-spec.ts";
import { activeTasks } from "../tasks/reconcile.ts";
import { missingCount, PLACED } from "./restarts.ts";

export function restartsOf(core: Core): readonly Restart[] {
  const restarts: Restart[] = [];
  for (const id of core.state.specs.keys()) {
    const { spec, isReplacing } = targetOf(core, id);
    if (spec === undefined || (!isReplacing && isComplete(core, spec))) continue;
    const count = hasRun(core, id) ? missingCount(core, spec, isReplacing) : 0;
    const outgoing = outgoingInstance(core, spec, isReplacing);
    const move = outgoing && { outgoingTaskIds: activeTasks(outgoing).map(({ taskId }) => taskId) };
    if (count > 0 || move) restarts.push({ group: id, role: roleOf(spec), count, ...move });
  }
  return restarts;
}

/**
 * Returns an instance that stops when a further one is ready, which therefore is not growth. There is none while the
 * service lacks instances, and canaries replace none before their promotion.
 */
function outgoingInstance(core: Core, spec: RunSpec, isReplacing: boolean): Instance | undefined {
  const { id } = spec.definition;
  if (!isReplacing && !mayMove(core, id)) return undefined;
  const placed = instancesOf(core, id).filter(
    (each) => each.goal === "Running" && PLACED.has(each.condition),
  );
  if (isOnEveryAgent(spec) || isResident(spec) || placed.length < instanceCountOf(spec)) return undefined;
  const leaving = placed.find((each) => mustMove(core, spec, each));
  const hasCanaries = canariesOf(core, id) !== undefined;
  if (leaving !== undefined || !isReplacing || hasCanaries) return leaving;
  return placed.find((each) => configVersionOf(specOf(core, each) ?? spec) !== configVersionOf(spec));
}

function mayMove({ moves, maintenance, draining }: Core, id: PathId): boolean {
  return moves.has(id) || maintenance.size + draining.size > 0;
}

/** Avoids reading the instances of most run specs. */
function isComplete(core: Core, spec: RunSpec): boolean {
  const { id } = spec.definition;
  return (
    !isOnEveryAgent(spec) &&
    !core.launchQueue.has(id) &&
    (!mayMove(core, id) || core.state.instancesOf.get(id)?.size === instanceCountOf(spec)) &&
    (core.readyCounts.get(id) ?? 0) >= instanceCountOf(spec)
  );
}

/** Keeps a large deployment of new run specs out of the statement. */
function hasRun(core: Core, id: PathId): boolean {
  const [first, second] = core.state.versions.get(id)?.values() ?? [];
  if (first?.wasHealthy === true || second !== undefined || core.state.lastFailures.has(id)) return true;
  if (core.deploymentOf.size > DEMANDS_MAX && core.deploymentOf.has(id)) return false;
  return instancesOf(core, id).some(
    ({ incarnation, condition }) => incarnation > 0 && !PLACED.has(condition),
  );
}
