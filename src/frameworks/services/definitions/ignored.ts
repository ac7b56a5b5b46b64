// Fields of a request that there are none of. Marathon passes over them in silence; who wrote them is told, with what was meant.
import { nearestOf } from "../../../kernel/nearest.ts";
import type { Unknown } from "./reader.ts";

export interface Ignored {
  /** `/instnaces` */
  readonly path: string;
  /** The known field that is written most alike. */
  readonly nearest?: string;
  /** Why a known field has no effect. */
  readonly reason?: string;
}

/** What Marathon shows beside the definition. People send back what they got. */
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
