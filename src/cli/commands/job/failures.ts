// Describes the failed tasks of a run for `tepui job show`.

import type { RetryCheck } from "../../../frameworks/jobs/api/retry-check.ts";
import { formatValidationError } from "../../../host/definitions/client.ts";
import { flagOfField } from "../../../host/definitions/field-flags.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { COUNTS_ONLY, jobPath, type RunSummary, type RunView } from "../../client/jobs.ts";
import type { ServicesClient } from "../../client/services.ts";
import { exitColumns } from "../../output/exit-columns.ts";
import { tableOf } from "../../output/table.ts";
import type { Line } from "../../output/terminal.ts";
import { readStderrTail } from "../explain/diagnosis.ts";
import { locateRunTasks } from "./logs.ts";

const INDICES_CHARACTERS_MAX = 400;
/** The failures whose stderr is printed. */
const STDERR_TASKS_MAX = 3;

export async function failureLines(
  client: ServicesClient,
  jobId: string,
  run: RunSummary & { readonly isSubmission?: boolean },
  masters: readonly string[],
): Promise<readonly Line[]> {
  const { id, counts, failedIndices = "", failures = [], isSubmission } = run;
  const unlisted = (counts?.failed ?? 0) - failures.length;
  const target = isSubmission === true ? id : `${jobName(jobId)} --run ${id}`;
  const { retryRefusal } = await client
    .get<RetryCheck>(jobPath(jobId, `/runs/${id}?check=retry&${COUNTS_ONLY}`))
    .catch((): RetryCheck => ({}));
  return [
    "",
    `Failed tasks of run ${id}: ${shortened(failedIndices)}`,
    ...tableOf(failures, {
      INDEX: ({ index }) => `${index}`,
      HOST: shownName,
      ...exitColumns(failures),
      REASON: ({ message, status }) => message ?? status,
    }),
    ...(unlisted > 0 ? [`and ${unlisted} more`] : []),
    ...(await stderrLines(client, jobId, id, masters).catch((error: unknown) => ["", unavailable(error)])),
    "",
    `To print their output: tepui job logs ${target} --failed`,
    retryRefusal === undefined
      ? `To run them again:     tepui job retry ${target} --failed`
      : `To run them again, submit a new run. A retry would be refused: ${formatValidationError(retryRefusal, flagOfField)}`,
  ];
}

function shortened(indices: string): string {
  if (indices.length <= INDICES_CHARACTERS_MAX) return indices;
  return `${indices.slice(0, indices.lastIndexOf(",", INDICES_CHARACTERS_MAX))},… (--json lists all)`;
}

async function stderrLines(
  client: ServicesClient,
  jobId: string,
  runId: string,
  masters: readonly string[],
): Promise<readonly string[]> {
  const run = await client.get<RunView>(jobPath(jobId, `/runs/${runId}?${COUNTS_ONLY}`));
  const failures = (run.failures ?? []).slice(0, STDERR_TASKS_MAX);
  const tasks = await locateRunTasks(jobId, { ...run, tasks: failures }, masters);
  const tails = await Promise.all(
    tasks.map((task) => readStderrTail(task).catch((error: unknown) => [unavailable(error)])),
  );
  return tails.flatMap((lines, at) =>
    lines.length === 0
      ? []
      : ["", `stderr of task ${failures[at]?.index}:`, ...lines.map((line) => `  ${line}`)],
  );
}

function unavailable(error: unknown): string {
  return `stderr is unavailable: ${errorMessage(error)}`;
}
