import { zoneOf } from "../../../../placement/rank.ts";
import type { Place } from "../../../shared/placement/place.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import type { RecordedFailure } from "../instances/failures.ts";
import { hasVolumes, isIdle } from "../instances/instances.ts";
import { isLeaving } from "../instances/leaving-agents.ts";
import { configVersionOf, isPinned } from "../run-spec.ts";

export type Replica = Instance & { readonly place: Place };

const DEPARTING: ReadonlySet<string> = new Set(["Killing", "Unreachable", "UnreachableInactive"]);

/** The placed instances with the run spec's configuration that are not about to stop. */
export function replicasOf(core: Core, spec: RunSpec): readonly Replica[] {
  return instancesOf(core, spec.definition.id).filter((instance): instance is Replica => {
    if (instance.place === undefined || instance.goal !== "Running") return false;
    // A member with volumes counts on its agent in every version, because it returns to them.
    if (instance.member !== undefined && isPinned(spec)) return true;
    const isStaying =
      hasVolumes(instance) ||
      !(isIdle(instance) || DEPARTING.has(instance.condition) || isLeaving(core, instance));
    const own = specOf(core, instance);
    return isStaying && own !== undefined && configVersionOf(own) === configVersionOf(spec);
  });
}

/** Beyond `max`, it leaves out equally many replicas of each zone, so that the zones still compare as they should. */
export function replicaAgentsOf(core: Core, spec: RunSpec, max: number): readonly string[] {
  const replicas = replicasOf(core, spec).map(({ place }) => place);
  const zones = [...Map.groupBy(replicas, zoneOf).values()];
  const omitted = Math.ceil(Math.max(0, replicas.length - max) / zones.length);
  return zones.flatMap((places) => places.slice(omitted).map(({ agentId }) => agentId));
}

/** Where the run spec has just failed. Its next instance prefers another agent, in case the cause is on that one. */
export function failedAgentOf({ state }: Core, spec: RunSpec): string | undefined {
  const failure: RecordedFailure | undefined = state.lastFailures.get(spec.definition.id);
  return failure?.streak && failure.agentId;
}
