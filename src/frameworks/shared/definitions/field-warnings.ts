// Builds warnings for request fields that Marathon would silently ignore, with spelling suggestions.
import { closestMatch } from "../../../kernel/suggest.ts";
import type { IgnoredField } from "./combinators.ts";

export interface FieldWarning {
  /** For example, `/instnaces`. */
  readonly path: string;
  /** The known field with the most similar spelling. */
  readonly nearest?: string;
  /** Why a known field has no effect. */
  readonly reason?: string;
}

/** Read-only fields of Marathon's responses. Clients often send them back, so they cause no warning. */
const readOnlyFields = new Set([
  "deployments",
  "lastTaskFailure",
  "readinessCheckResults",
  "taskStats",
  "tasks",
  "tasksHealthy",
  "tasksRunning",
  "tasksStaged",
  "tasksStats",
  "tasksUnhealthy",
]);

export function toFieldWarnings(fields: readonly IgnoredField[]): readonly FieldWarning[] {
  return fields
    .filter(({ name }) => !readOnlyFields.has(name))
    .map(({ known, name, path, reason }) => {
      if (reason !== undefined) return { path: `${path}/${name}`, reason };
      const nearest = closestMatch(name, known);
      return { path: `${path}/${name}`, ...(nearest === null ? {} : { nearest }) };
    });
}
