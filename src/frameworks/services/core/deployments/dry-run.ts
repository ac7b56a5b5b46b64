// Plans a deployment without running it.
import type { Deployment, DesiredState } from "../../model.ts";
import { withVersion } from "../state/versions.ts";
import { diffSpecs } from "./change.ts";
import { planSteps } from "./plan.ts";

/**
 * Returns the steps that lead from `old` to `next`.
 * @param version must be newer than all existing versions
 */
export function stepsBetween(old: DesiredState, next: DesiredState, version: string): Deployment["steps"] {
  const changed = diffSpecs(old.specs, next.specs, new Set());
  const before = new Map([...changed.keys()].map((id) => [id, old.specs.get(id)]));
  const after = new Map(
    [...changed].map(([id, spec]) => [
      id,
      spec === undefined ? undefined : withVersion(spec, old.specs.get(id), version, false),
    ]),
  );
  return planSteps(before, after, next, new Map());
}
