// The definition of a job, or of one version of a service, and the application that has it.

import { type Inflate, readRecord, readRecords } from "../../explain/stores/store-records.ts";
import { renderDefinition } from "../../frameworks/jobs/api/render.ts";
import { JOBS_RECORDS } from "../../frameworks/jobs/core/records.ts";
import type { JobDefinition } from "../../frameworks/jobs/definitions/types.ts";
import { createCalendar } from "../../frameworks/jobs/schedule/calendar.ts";
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { ownersOf } from "../../frameworks/services/core/applications/parts.ts";
import { SERVICES_RECORDS } from "../../frameworks/services/store/records.ts";
import { redacted } from "../../frameworks/shared/auth/redaction.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { fromStoredJob } from "../../migrations/frameworks/jobs/definitions/stored.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import { type StoredEntry, shownValue } from "../../state/stores.ts";

interface DefinitionQuery {
  /** A service's id starts with a slash, and a job's does not. */
  readonly id: string;
  /** Default: the service's current version. */
  readonly version: string | undefined;
  readonly isRedacted: (path: string) => boolean;
}

/** Returns null for an unknown id or version. */
export function definitionView(state: ClusterState, query: DefinitionQuery, inflate: Inflate) {
  const { id, isRedacted } = query;
  if (!id.startsWith("/")) {
    const job = readRecord(state, "jobs", `job/${id}`, inflate);
    if (job === undefined) return null;
    const definition = toVisible(renderDefinition(fromStoredJob(job)), isRedacted(pathOfJob(id)));
    return {
      definition,
      nextRunAt: nextRunOf(job, state.wall),
      application: applicationOf(state, id, inflate),
    };
  }
  const version = query.version ?? readRecord(state, "marathon", `wanted/${id}`, inflate);
  const spec = readRecord(state, "marathon", `spec/${id}@${version}`, inflate);
  if (spec === undefined) return null;
  return {
    definition: toVisible(spec.definition, isRedacted(id)),
    application: applicationOf(state, id, inflate),
  };
}

function applicationOf(state: ClusterState, id: string, inflate: Inflate): string | undefined {
  const releases = [...readRecords(state, "marathon", "release/", inflate)].map(([, release]) => release);
  const versions = new Map(readRecords(state, "marathon", `spec/${id}@`, inflate));
  const spec = versions.get(readRecord(state, "marathon", `wanted/${id}`, inflate) ?? "");
  const { services, jobs } = ownersOf({
    applications: Map.groupBy(
      releases.sort((a, b) => a.number - b.number),
      ({ application }) => application,
    ),
    specs: new Map(spec === undefined ? [] : [[id, spec]]),
    versions: new Map([[id, versions]]),
  });
  return (services.get(id) ?? jobs.get(id))?.application;
}

/** The current, uncompressed definitions that refer to secrets, with their paths. No other one is parsed. */
export function* definitionsWithSecrets(state: ClusterState): Generator<readonly [string, object]> {
  const services = findBuiltInStore(state, "marathon")?.entries;
  const withSecrets = (entry?: StoredEntry) =>
    entry && shownValue(entry).includes('"secrets":{"') ? shownValue(entry) : undefined;
  for (const [key, { value }] of services ?? []) {
    if (!key.startsWith("wanted/")) continue;
    const id = key.slice("wanted/".length);
    const spec = services?.get(`spec/${id}@${tryDecode(SERVICES_RECORDS.wanted, value)}`);
    const definition = tryDecode(SERVICES_RECORDS.spec, withSecrets(spec))?.definition;
    if (definition !== undefined) yield [id, definition];
  }
  for (const [key, entry] of findBuiltInStore(state, "jobs")?.entries ?? []) {
    const job = key.startsWith("job/") ? tryDecode(JOBS_RECORDS.job, withSecrets(entry)) : undefined;
    if (job !== undefined) yield [pathOfJob(job.id), job.run];
  }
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
