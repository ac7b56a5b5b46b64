// Rejects a change that would lose or strand a persistent volume. Every route that changes definitions passes through here, and
// `force` does not override it.
import { err, type Result } from "../../../../kernel/result.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import { changedKeys } from "../../definitions/edits/overlay-map.ts";
import { describeVolumes, hasSameVolumes } from "../../definitions/validation/volume-changes.ts";
import type { DesiredState, RunSpec, ServicesState } from "../../model.ts";
import { instancesOf, specOf } from "../render/specs.ts";

/** Marathon's messages. */
const UNCHANGEABLE = {
  app: "Persistent volumes can not be changed!",
  pod: "persistent volumes cannot be updated",
} as const;

/**
 * @param next the result of a change to `desired`
 * @param state if given, the retained volumes of deleted services are checked too
 */
export function checkVolumesUnchanged(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  state?: ServicesState,
): Result<DesiredState, Rejection> {
  if (!next.ok) return next;
  for (const id of changedKeys(desired.specs, next.value.specs)) {
    const spec = next.value.specs.get(id);
    const current = desired.specs.get(id);
    const old = current ?? (state && specOfRetainedVolumes(state, id));
    if (spec === undefined || old === undefined || hasSameVolumes(old, spec)) continue;
    const command = current === undefined ? `volumes --rm ${id}` : `rm --volumes ${id}`;
    const errors = [
      UNCHANGEABLE[spec.kind],
      `${id} has ${describeVolumes(old)}, but the new definition has ${describeVolumes(spec)}. ` +
        `To keep the data, keep the volumes as they are, or use tepui service update. To delete the data: tepui service ${command}`,
    ];
    return err(createRejection(422, "Object is not valid", [{ path: "/", errors }]));
  }
  return next;
}

function specOfRetainedVolumes(state: ServicesState, id: string): RunSpec | undefined {
  const retained = instancesOf(state, id).find(
    ({ goal, place }) => goal === "Stopped" && (place?.volumes.length ?? 0) > 0,
  );
  return retained && specOf(state, retained);
}
