// Tells the master which instances will be replaced, so that it holds their resources and their quota.

import { DEMANDS_MAX, type Restart } from "../../../sdk/pure.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { describeInstance } from "../../placement/demand.ts";
import { canaryCountOf } from "../canary-policy.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import { deploymentFor, targetOf } from "../deployments/deployments.ts";
import { mustMove } from "../instances/leaving-agents.ts";
import { REPLACEMENTS_COUNTED_MAX, VACANCY_MS_MAX } from "../limits.ts";
import { hasEnded } from "../restart-policy.ts";
import { configVersionOf, instanceCountOf, isOnEveryAgent, isResident, roleOf } from "../run-spec.ts";
import { activeTasks } from "../tasks/reconcile.ts";

const PLACED: ReadonlySet<Instance["condition"]> = new Set(["Provisioned", "Staging", "Starting", "Running"]);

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
  const hasCanaries = deploymentFor(core, id)?.canaries?.[id] !== undefined;
  if (leaving !== undefined || !isReplacing || hasCanaries) return leaving;
  return placed.find((each) => configVersionOf(specOf(core, each) ?? spec) !== configVersionOf(spec));
}

function mayMove({ moves, maintenance, draining }: Core, id: PathId): boolean {
  return moves.has(id) || maintenance.size + draining.size > 0;
}

/** Returns the fields of a KILL for an instance that will be replaced. */
export function restartOnKill(
  core: Core,
  instance: Instance,
): { readonly restart?: Readonly<Record<string, number>>; readonly restartOn?: string } {
  const { spec, isReplacing } = targetOf(core, instance.specId);
  if (spec === undefined || instanceCountOf(spec) === 0) return {};
  const isReplaced =
    instance.goal === "Running" ||
    (!isStaying(core, spec, instance, isReplacing) &&
      (isOnEveryAgent(spec) ||
        Math.max(instanceCountOf(spec), core.state.instancesOf.get(instance.specId)?.size ?? 0) >
          REPLACEMENTS_COUNTED_MAX ||
        missingCount(core, spec, isReplacing) > 0));
  if (!isReplaced) return {};
  const restart = isResident(spec) ? {} : describeInstance(spec, core.homeRegion).resources;
  const restartOn = isOnEveryAgent(spec) ? undefined : core.replacementAgents.get(instance.id);
  return { restart, ...(restartOn !== undefined && { restartOn }) };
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

/** How many instances of the target have yet to be launched. */
function missingCount(core: Core, spec: RunSpec, isReplacing: boolean): number {
  if (isOnEveryAgent(spec)) {
    const away = instancesOf(core, spec.definition.id).filter(({ condition }) =>
      condition.startsWith("Unreachable"),
    );
    return vacantAgentsOf(core, spec).length + away.length;
  }
  const { id } = spec.definition;
  // Beside canaries, the old instances stay.
  const hasCanaries = isReplacing && deploymentFor(core, id)?.canaries?.[id] !== undefined;
  const settled = instancesOf(core, spec.definition.id).filter(
    (each) =>
      (hasEnded(each) || (each.goal === "Running" && PLACED.has(each.condition))) &&
      isStaying(core, spec, each, isReplacing && !hasCanaries),
  );
  return instanceCountOf(spec) + (hasCanaries ? canaryCountOf(spec) : 0) - settled.length;
}

function isStaying(core: Core, spec: RunSpec, instance: Instance, isReplacing: boolean): boolean {
  const { agentId = "" } = instance.place ?? {};
  if (instance.isMoving === true || core.maintenance.has(agentId) || core.draining.has(agentId)) return false;
  return !isReplacing || configVersionOf(specOf(core, instance) ?? spec) === configVersionOf(spec);
}

/** A run spec for every agent has no queued instances that could stand for its replacements. */
export function trackVacancy(core: Core, id: PathId, from: string | undefined, to: string | undefined): void {
  const vacancies = core.vacancies.get(id) ?? new Map<string, number>();
  core.vacancies.set(id, vacancies);
  vacancies.delete(from ?? "");
  vacancies.delete(to ?? "");
  if (from !== undefined && !core.maintenance.has(from) && !core.draining.has(from))
    vacancies.set(from, core.nowMs);
  for (const [agentId, at] of vacancies) {
    if (core.nowMs - at < VACANCY_MS_MAX) return;
    vacancies.delete(agentId);
  }
}

export function vacantAgentsOf(core: Core, { definition: { id } }: RunSpec): readonly string[] {
  const recent = [...(core.vacancies.get(id) ?? [])].flatMap(([agentId, at]) =>
    core.nowMs - at < VACANCY_MS_MAX ? agentId : [],
  );
  if (recent.length === 0) return recent;
  const present = instancesOf(core, id).filter(
    (each) => each.outcome !== "restarting" && each.condition !== "UnreachableInactive",
  );
  const taken = new Set(present.map(({ place }) => place?.agentId));
  return recent.filter((agentId) => !taken.has(agentId));
}
