// The columns with the exit code and the peak memory, in tables of tasks and runs.
import type { TaskExit } from "../../kernel/declarations/launch-failure.ts";
import { formatSize } from "../../kernel/volumes/backup-texts.ts";
import type { Columns } from "./table.ts";

/** Has no columns if none of the rows has a value. */
export function exitColumns(rows: readonly TaskExit[]): Columns<TaskExit> {
  if (rows.every(({ exitCode, peakMemoryBytes }) => (exitCode ?? peakMemoryBytes) === undefined)) return {};
  return {
    EXIT: ({ exitCode }) => exitCode ?? "-",
    "PEAK MEMORY": ({ peakMemoryBytes: peak }) => (peak === undefined ? "-" : formatSize(peak)),
  };
}
