// Rejects definitions that are too large to store, before the change has any effect.
import { err, type Result } from "../../../kernel/result.ts";
import { type Refusal, refusal } from "../definitions/refusal.ts";
import { DEFINITION_CHARACTERS_MAX } from "../keeper/limits.ts";
import type { Wanted } from "../model.ts";

/** @param next the result of a change to `desired` */
export function ofGoodSize(wanted: Wanted, next: Result<Wanted, Refusal>): Result<Wanted, Refusal> {
  if (!next.ok) return next;
  for (const [id, spec] of next.value.specs) {
    if (wanted.specs.get(id) === spec) continue;
    const { length } = JSON.stringify(spec.definition);
    if (length <= DEFINITION_CHARACTERS_MAX) continue;
    const limit = `more than ${DEFINITION_CHARACTERS_MAX} (DEFINITION_CHARACTERS_MAX)`;
    const errors = [`${id} has ${length} characters, ${limit}`];
    return err(refusal(422, "Object is not valid", [{ path: "/", errors }]));
  }
  return next;
}
