// Decides which instances will be replaced, so that the master holds their resources and their quota.

import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { describeInstance } from "../../placement/demand.ts";
import { canaryCountOf } from "../canary-policy.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import { deploymentFor, targetOf } from "../deployments/deployments.ts";
import { REPLACEMENTS_COUNTED_MAX, VACANCY_MS_MAX } from "../limits.ts";
import { hasEnded } from "../restart-policy.ts";
import { configVersionOf, instanceCountOf, isOnEveryAgent, isResident } from "../run-spec.ts";
import { isSuitable } from "../spread/suitable-agents.ts";

export const PLACED: ReadonlySet<Instance["condition"]> = new Set([
  "Provisioned",
  "Staging",
  "Starting",
  "Running",
]);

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

/** How many instances of the target have yet to be launched. */
export function missingCount(core: Core, spec: RunSpec, isReplacing: boolean): number {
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

/** The agents whose instance has ended recently, and the new agents of pools, on which the master holds room. */
export function vacantAgentsOf(core: Core, spec: RunSpec): readonly string[] {
  const { id } = spec.definition;
  const vacated = [...(core.vacancies.get(id) ?? [])].flatMap(([agentId, at]) =>
    core.nowMs - at < VACANCY_MS_MAX ? agentId : [],
  );
  const joined = core.agents.newInPools(core.nowMs).filter((agent) => isSuitable(core, spec, agent));
  const recent = [...new Set([...vacated, ...joined.map(({ place }) => place.agentId)])];
  if (recent.length === 0) return recent;
  const present = instancesOf(core, id).filter(
    (each) => each.outcome !== "restarting" && each.condition !== "UnreachableInactive",
  );
  const taken = new Set(present.map(({ place }) => place?.agentId));
  return recent.filter((agentId) => !taken.has(agentId));
}
