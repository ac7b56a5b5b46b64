// Fetches diagnoses from the masters and the stderr of a crashed task from its agent, both as the user who runs the command.

import { causeLine, type DiagnosisReport, reportLines } from "../../../explain/causes/format.ts";
import { isPrimary } from "../../../explain/causes/model.ts";
import { CHECK_OUTPUT_FILE } from "../../../kernel/agents/check-output.ts";
import { electionTarget, queryLeader } from "../../client/masters.ts";
import { fetchFileSize, readRange } from "../../client/sandbox-file.ts";
import { type ClusterTask, fetchTasks } from "../../client/tasks.ts";
import { messageLines } from "../../output/terminal.ts";

const STDERR_BYTES_MAX = 2_048;
const STDERR_LINES_MAX = 5;

/**
 * Returns an empty list if the masters do not respond or deny the request, so that commands can still print the rest.
 * @param query `search` names a service or a job; without it, all services with a problem are returned
 */
export async function fetchDiagnoses(
  masters: readonly string[],
  query: Readonly<Record<string, string>> = {},
): Promise<readonly DiagnosisReport[]> {
  const path = `/tepui/v1/history/diagnoses?${new URLSearchParams(query)}` as const;
  const response = await queryLeader(path, electionTarget(masters)).catch(() => undefined);
  return response?.diagnoses ?? [];
}

/** The causes on one line, for progress messages; undefined if there is none. */
export async function fetchCausesLine(
  masters: readonly string[],
  kind: DiagnosisReport["kind"],
  name: string,
  isWanted?: CauseFilter,
): Promise<string | undefined> {
  const diagnosis = (await fetchDiagnoses(masters, { search: name })).find((each) => each.kind === kind);
  return diagnosis && causesLineOf(diagnosis, isWanted);
}

type CauseFilter = (cause: DiagnosisReport["causes"][number]) => boolean;

export function causesLineOf(
  { causes }: DiagnosisReport,
  isWanted: CauseFilter = () => true,
): string | undefined {
  return causes.filter(isPrimary).filter(isWanted).map(causeLine).join("; ") || undefined;
}

export async function linesWithStderr(
  diagnosis: DiagnosisReport,
  masters: readonly string[],
): Promise<readonly string[]> {
  const report = reportLines(diagnosis).flatMap(messageLines);
  const crash = diagnosis.causes.find(({ kind }) => kind === "crash-loop");
  if (crash?.kind !== "crash-loop") return [...report, ...(await checkOutputLines(diagnosis, masters))];
  const stderr = await fetchTail(crash.task.id, masters, "stderr").then(
    (lines) =>
      lines.length === 0 ? ["  stderr is empty"] : ["  stderr:", ...lines.map((line) => `    ${line}`)],
    (error: Error) => [`  stderr is unavailable: ${error.message}`],
  );
  return [...report, ...stderr];
}

/** Many checks print nothing, and then the file does not exist. */
async function checkOutputLines(
  { causes }: DiagnosisReport,
  masters: readonly string[],
): Promise<readonly string[]> {
  const taskId = causes.find((cause) => cause.kind === "health-check")?.taskId;
  const lines =
    taskId === undefined ? [] : await fetchTail(taskId, masters, CHECK_OUTPUT_FILE).catch(() => []);
  return lines.length === 0 ? [] : ["  last output of the check:", ...lines.map((line) => `    ${line}`)];
}

async function fetchTail(
  taskId: string,
  masters: readonly string[],
  file: string,
): Promise<readonly string[]> {
  const tasks = await fetchTasks(electionTarget(masters));
  return await readStderrTail(
    tasks.find(({ id }) => id === taskId),
    file,
  );
}

export async function readStderrTail(
  task: ClusterTask | undefined,
  file = "stderr",
): Promise<readonly string[]> {
  if (task === undefined || task.agent.address === null)
    throw new Error("the task or its agent no longer exists");
  const sandbox = { agent: task.agent.address, path: task.sandbox };
  const size = await fetchFileSize(sandbox, file);
  if (size === 0) return [];
  const bytes = await readRange(sandbox, file, Math.max(0, size - STDERR_BYTES_MAX), STDERR_BYTES_MAX);
  // Output that rotation has discarded reads as NUL bytes.
  return Buffer.from(bytes.subarray(bytes.lastIndexOf(0) + 1))
    .toString("utf8")
    .trimEnd()
    .split(/\r?\n/)
    .slice(-STDERR_LINES_MAX);
}
