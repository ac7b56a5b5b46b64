// Refuses the TEPUI_* labels of a definition that would not work as their author meant.
import { type LabelHolder, labelError } from "../../../contract/labels.ts";
import type { KVLabels } from "./types.ts";
import type { Violations } from "./violations.ts";

/** @param stored the labels of the current version. They pass, so that the definition can still be scaled and changed. */
export function* validateLabels(
  labels: KVLabels | undefined,
  holder: LabelHolder,
  stored?: KVLabels,
): Violations {
  for (const [name, text] of Object.entries(labels ?? {})) {
    const error = stored?.[name] === text ? undefined : labelError(name, text, holder);
    if (error !== undefined) yield { path: `/labels/${name}`, error };
  }
}
