// Builds warnings for request fields that Marathon would silently ignore, with spelling suggestions.
import { nearestOf } from "../../../kernel/nearest.ts";
import type { Unknown } from "./reader.ts";

export interface Ignored {
  /** For example, `/instnaces`. */
  readonly path: string;
  /** The known field with the most similar spelling. */
  readonly nearest?: string;
  /** Why a known field has no effect. */
  readonly reason?: string;
}

/** Read-only fields of Marathon's responses. Clients often send them back, so they cause no warning. */
const shownOnly = new Set([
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

export function ignoredOf(unknown: readonly Unknown[]): readonly Ignored[] {
  return unknown
    .filter(({ name }) => !shownOnly.has(name))
    .map(({ known, name, path, reason }) => {
      if (reason !== undefined) return { path: `${path}/${name}`, reason };
      const nearest = nearestOf(name, known);
      return { path: `${path}/${name}`, ...(nearest === null ? {} : { nearest }) };
    });
}
