// The columns with the exit code and the peak memory, in tables of tasks and runs.
import type { TaskExit } from "../../kernel/declarations/launch-failure.ts";
import { formatSize } from "../../kernel/volumes/backup-texts.ts";

/** Has no columns if none of the rows has a value. */
export function exitColumns(rows: readonly TaskExit[]) {
  const isShown = rows.some(({ exitCode, peakMemoryBytes }) => (exitCode ?? peakMemoryBytes) !== undefined);
  return {
    headers: isShown ? ["EXIT", "PEAK MEMORY"] : [],
    cells: ({ exitCode, peakMemoryBytes: peak }: TaskExit): readonly string[] =>
      isShown ? [`${exitCode ?? "-"}`, peak === undefined ? "-" : formatSize(peak)] : [],
  };
}
