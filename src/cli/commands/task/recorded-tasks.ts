// Finds the tasks of a job or a run in the jobs' history, which keeps them for longer than the masters do.
import { parseTaskId } from "../../../frameworks/jobs/core/step.ts";
import { qualifyJob } from "../../../host/definitions/namespace-scope.ts";
import { MultiError } from "../../../host/format/multi-error.ts";
import { isRunId } from "../../../kernel/built-in/task-ids.ts";
import { jobPath, type RunView } from "../../client/jobs.ts";
import { fetchRuns, queryRuns, type RunDetail, throwErrors } from "../../client/runs.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { type ClusterTask, matchTasks } from "../../client/tasks.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { locateRunTasks } from "../job/logs.ts";

/**
 * Adds the tasks of the run that the query names, or else of the latest runs of that name. The listed tasks remain usable
 * while the services API is down.
 * @throws MultiError that says why a run is unknown, if no listed task matches either
 */
export async function withRecordedTasks(
  query: string,
  listed: readonly ClusterTask[],
  flags: ServiceFlags & { readonly previous?: boolean },
): Promise<readonly ClusterTask[]> {
  const recorded = await fetchRecordedTasks(query, flags, flags.previous === true ? 2 : 1).catch(
    (error: unknown) => {
      if (error instanceof MultiError && matchTasks(query, listed).length === 0) throw error;
      return [];
    },
  );
  const ids = new Set(listed.map(({ id }) => id));
  return [...listed, ...recorded.filter(({ id }) => !ids.has(id))];
}

/** Newest first. @param count how many runs of the name */
async function fetchRecordedTasks(
  query: string,
  flags: ServiceFlags,
  count: number,
): Promise<readonly ClusterTask[]> {
  const client = await createServicesClient(flags);
  const launched = (await findRuns(client, query, flags)).filter(({ status }) => status !== "INITIAL");
  const tasks = launched
    .slice(-count)
    .reverse()
    .map(async ({ id, jobId }) =>
      locateRunTasks(jobId, await client.get<RunView>(jobPath(jobId, `/runs/${id}`)), flags.master),
    );
  const { namespace } = flags;
  return (await Promise.all(tasks)).flat().map((task) => ({ ...task, ...(namespace && { namespace }) }));
}

async function findRuns(
  client: ServicesClient,
  query: string,
  flags: ServiceFlags,
): Promise<readonly RunDetail[]> {
  const runId = isRunId(query) ? query : parseTaskId(query)?.runId;
  const found = await (runId === undefined
    ? queryRuns(client, { name: qualifyJob(query, flags) })
    : fetchRuns(client, [runId]));
  throwErrors(found);
  return found.runs;
}
