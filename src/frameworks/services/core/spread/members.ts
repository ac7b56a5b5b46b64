// Gives each member of a service an agent of its own, for as long as a pool can get a machine for it.

import { DEMAND_NAME_CHARACTERS_MAX } from "../../../sdk/pure.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { peerRulesOf } from "../../placement/spec-constraints.ts";
import type { Core } from "../core.ts";
import { isPinned } from "../run-spec.ts";
import { replicasOf } from "./replicas.ts";

/**
 * Returns the agents of the other members, or undefined if the instance may share one. A member that has run may return to the
 * agent of its volumes.
 */
export function agentsOfOtherMembers(
  core: Core,
  spec: RunSpec,
  instance: Instance | undefined,
): readonly string[] | undefined {
  if (instance?.member === undefined) return undefined;
  if (!core.agents.mayGetMachine(instance.specId.slice(0, DEMAND_NAME_CHARACTERS_MAX))) return undefined;
  const isTogether = peerRulesOf(spec).some(
    ({ operator, selector }) => operator === "CLUSTER" && selector.kind === "hostname",
  );
  if (isTogether) return undefined;
  const home = isPinned(spec) ? instance.place?.agentId : undefined;
  return replicasOf(core, spec).flatMap(({ id, place }) =>
    id === instance.id || place.agentId === home ? [] : place.agentId,
  );
}

/**
 * Whether the placement of this new member rules out more than its agent for the others, as with UNIQUE on a zone. Only one
 * such member is stated as demand, or a pool would rent machines that the others cannot use.
 */
export function narrowsOtherMembers(spec: RunSpec, instance: Instance | undefined): boolean {
  if (instance?.member === undefined || instance.place !== undefined) return false;
  return peerRulesOf(spec).some(
    ({ operator, selector }) => operator === "CLUSTER" || selector.kind !== "hostname",
  );
}
