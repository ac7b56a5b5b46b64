// Rejects definitions that are too large to store, before the change has any effect.
import { err, type Result } from "../../../../kernel/result.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { DesiredState } from "../../model.ts";
import { DEFINITION_CHARACTERS_MAX } from "../../store/limits.ts";

/** @param next the result of a change to `desired` */
export function checkDefinitionSizes(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
): Result<DesiredState, Rejection> {
  if (!next.ok) return next;
  for (const [id, spec] of next.value.specs) {
    if (desired.specs.get(id) === spec) continue;
    const { length } = JSON.stringify(spec.definition);
    if (length <= DEFINITION_CHARACTERS_MAX) continue;
    const limit = `more than ${DEFINITION_CHARACTERS_MAX} (DEFINITION_CHARACTERS_MAX)`;
    const errors = [`${id} has ${length} characters, ${limit}`];
    return err(createRejection(422, "Object is not valid", [{ path: "/", errors }]));
  }
  return next;
}
