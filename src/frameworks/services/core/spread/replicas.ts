// Which instances count for the spread of a run spec, and which agents could take another one.
import type { Constraints } from "../../../shared/placement/constraints.ts";
import type { Peers } from "../../../shared/placement/peer-counts.ts";
import type { Place } from "../../../shared/placement/place.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { avoidsGpus } from "../../placement/resources/gpus.ts";
import { constraintsOf, hasRegionConstraint } from "../../placement/spec-constraints.ts";
import { type Core, instancesOf, specOf } from "../core.ts";
import { hasVolumes, isIdle } from "../instances/instances.ts";
import { isAgentLeaving, isLeaving } from "../instances/leaving-agents.ts";
import { configVersionOf } from "../run-spec.ts";
import type { KnownAgent } from "./known-agents.ts";

export type Replica = Instance & { readonly place: Place };

const DEPARTING: ReadonlySet<string> = new Set(["Killing", "Unreachable", "UnreachableInactive"]);

/** The placed instances with the run spec's configuration that are not about to stop. */
export function replicasOf(core: Core, spec: RunSpec): readonly Replica[] {
  return instancesOf(core, spec.definition.id).filter((instance): instance is Replica => {
    if (instance.place === undefined || instance.goal !== "Running") return false;
    const isStaying =
      hasVolumes(instance) ||
      !(isIdle(instance) || DEPARTING.has(instance.condition) || isLeaving(core, instance));
    const own = specOf(core, instance);
    return isStaying && own !== undefined && configVersionOf(own) === configVersionOf(spec);
  });
}

/** A guess without an offer. It ignores resources, reservations and networks. */
export function isSuitable(core: Core, spec: RunSpec, { place, hasGpus }: KnownAgent): boolean {
  const isRemote = core.homeRegion !== undefined && (place.region ?? core.homeRegion) !== core.homeRegion;
  if (isRemote && !hasRegionConstraint(spec)) return false;
  const isAvoided = hasGpus && !core.agents.allHaveGpus && avoidsGpus(spec);
  return !isAgentLeaving(core, place.agentId) && !isAvoided;
}

export function meetsConstraints(
  constraints: Constraints,
  spec: RunSpec,
  place: Place,
  instances: Peers["instances"],
): boolean {
  return constraints.areMet(constraintsOf(spec), place, { instances, since: "" });
}
