// Refuses a release whose services or jobs name a secret that does not exist. A job would fail only at its next run.
import type { PartChange } from "../../../../contract/calls/releases.ts";
import { closestMatch } from "../../../../kernel/suggest.ts";
import { message, type Reply } from "../../../shared/api/reply.ts";
import type { ReleasedJob } from "../../../shared/definitions/released-jobs.ts";
import { SECRET_PREFIX, secretNameOf, secretNamesOf } from "../../../shared/tasks/secrets.ts";
import type { Edit } from "../../definitions/index.ts";
import { type ApiContext, currentTimestamp } from "../context.ts";
import { nameOf, withStore } from "../handlers/secrets.ts";

interface Use {
  readonly name: string;
  readonly part: string;
}

/** A secret that the client may not use is left to the authorization, so that the response does not reveal whether it exists. */
export async function refuseMissingSecrets(
  context: ApiContext,
  edit: Edit,
  jobs: readonly ReleasedJob[],
  changes: readonly PartChange[],
): Promise<Reply<never> | undefined> {
  const { services, rights, secretStore } = context;
  const mayUse = (name: string) => rights?.checkSecret(name) === undefined;
  const uncached = usesOf(context, edit, jobs, changes).filter(
    ({ name }) => services.releases?.secretVersion?.(name) === undefined && mayUse(name),
  );
  if (uncached.length === 0 || secretStore === undefined) return undefined;
  // The cache may lack a secret that has just been set, so the store decides.
  return await withStore(context, async (store) => {
    const existing = new Set((await store.list(SECRET_PREFIX)).entries.map(nameOf));
    const usable = [...existing].filter(mayUse);
    const missing = Map.groupBy(
      uncached.filter(({ name }) => !existing.has(name)),
      ({ name }) => name,
    );
    const lines = [...missing].map(([name, uses]) => missingText(name, uses, usable));
    return lines.length === 0 ? undefined : message(422, lines.join("\n"));
  });
}

function usesOf(
  context: ApiContext,
  edit: Edit,
  jobs: readonly ReleasedJob[],
  changes: readonly PartChange[],
): readonly Use[] {
  const { services } = context;
  const next = edit.change(services.state().desired, currentTimestamp(context));
  if (!next.ok) return [];
  const released = services.releases?.jobs();
  const jobsById = new Map(jobs.map((job) => [job.id, job]));
  return changes.flatMap(({ part, id }) => {
    if (part === "service")
      return secretNamesOf(next.value.specs.get(id)?.definition.secrets).map((name) => ({ name, part: id }));
    const job = jobsById.get(id);
    const sources = (job && released?.requirementsOf(job).secrets) ?? [];
    return sources.map((source) => ({ name: secretNameOf(source), part: `job ${id}` }));
  });
}

function missingText(name: string, uses: readonly Use[], usable: readonly string[]): string {
  const parts = [...new Set(uses.map(({ part }) => part))].join(", ");
  const nearest = closestMatch(name, usable);
  const hint = nearest === null ? "" : ` (did you mean ${nearest}?)`;
  return `Secret '${name}' of ${parts} does not exist${hint}; create it with tepui secret set ${name}`;
}
