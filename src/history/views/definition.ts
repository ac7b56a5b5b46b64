// The definition of a job, or of one version of a service.

import { type Inflate, readRecord } from "../../explain/stores/store-records.ts";
import { renderDefinition } from "../../frameworks/jobs/api/render.ts";
import { fromStoredJob } from "../../frameworks/jobs/definitions/stored.ts";
import type { JobDefinition } from "../../frameworks/jobs/definitions/types.ts";
import { createCalendar } from "../../frameworks/jobs/schedule/calendar.ts";
import { redacted } from "../../frameworks/shared/auth/redaction.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import type { ClusterState } from "../../state/model.ts";

interface DefinitionQuery {
  /** A service's id starts with a slash, and a job's does not. */
  readonly id: string;
  /** Default: the service's current version. */
  readonly version: string | undefined;
  readonly isRedacted: (path: string) => boolean;
}

/** Returns null for an unknown id or version. */
export function definitionView(state: ClusterState, query: DefinitionQuery, inflate: Inflate): object | null {
  const { id, isRedacted } = query;
  if (!id.startsWith("/")) {
    const job = readRecord(state, "jobs", `job/${id}`, inflate);
    if (job === undefined) return null;
    const definition = toVisible(renderDefinition(fromStoredJob(job)), isRedacted(pathOfJob(id)));
    return { definition, nextRunAt: nextRunOf(job, state.wall) };
  }
  const version = query.version ?? readRecord(state, "marathon", `wanted/${id}`, inflate);
  const spec = readRecord(state, "marathon", `spec/${id}@${version}`, inflate);
  return spec === undefined ? null : { definition: toVisible(spec.definition, isRedacted(id)) };
}

/** The digest of a config file would let a viewer confirm a guess at its content. */
export function toVisible(definition: object, isRedacted: boolean): object {
  if (!isRedacted) return definition;
  const withoutDigests = JSON.stringify(definition, (name, value) =>
    name === "contentKey" ? undefined : value,
  );
  return redacted(JSON.parse(withoutDigests) as object);
}

function nextRunOf({ schedules }: JobDefinition, nowMs: number): number | null {
  const calendar = createCalendar();
  const times = schedules.flatMap((each) => (each.enabled ? (calendar.next(each, nowMs) ?? []) : []));
  return times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b));
}
