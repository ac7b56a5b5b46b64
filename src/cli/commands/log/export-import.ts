// `tepui log export` and `tepui log import`: a master's log as one file.
import { Command } from "commander";
import { Interrupted } from "../../../host/exit-codes.ts";
import { DirInUse } from "../../../host/lock/dir-in-use.ts";
import { lockDir } from "../../../host/lock/dir-lock.ts";
import { findDataDirectory } from "../../../host/log-source/open.ts";
import { exportLog, importLog, type LogExportSummary } from "../../../host/log-tools/export-import.ts";
import { print } from "../../output/terminal.ts";

export function exportCommand(): Command {
  return new Command("export")
    .description(
      "export the whole log, including snapshots and archive, to one checksummed file; the master may be running",
    )
    .argument("<data-dir>", "data directory of a master")
    .argument("<file>", 'file to create, or "-" for standard output')
    .action((dataDirectory: string, file: string) =>
      withAbortOnSignal(async (signal) =>
        printSummary("exported", await exportWithOptionalLock(dataDirectory, file, signal)),
      ),
    );
}

export function importCommand(): Command {
  return new Command("import")
    .description(
      "create a data directory from an exported log; the original master must never be started again",
    )
    .argument("<file>", "file from tepui log export")
    .argument("<data-dir>", "empty or nonexistent directory")
    .action((file: string, dataDirectory: string) =>
      withDataDirLock(dataDirectory, async (signal) =>
        printSummary("imported", await importLog(file, dataDirectory, signal)),
      ),
    );
}

async function exportWithOptionalLock(
  path: string,
  file: string,
  signal: AbortSignal,
): Promise<LogExportSummary> {
  const dataDirectory = await findDataDirectory(path);
  if (dataDirectory === null) throw new Error(`${path} is already a file; specify a master's data directory`);
  const lock = await lockDir(dataDirectory).catch((error: unknown) => {
    if (error instanceof DirInUse) return null;
    throw error;
  });
  try {
    return await exportLog(dataDirectory, file, signal, lock === null);
  } finally {
    await lock?.release();
  }
}

export async function withDataDirLock(
  dataDirectory: string,
  action: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const lock = await lockDir(dataDirectory);
  try {
    await withAbortOnSignal(action);
  } finally {
    await lock.release();
  }
}

/** Aborts the action on Ctrl-C or SIGTERM, so that it can remove its partial output. */
export async function withAbortOnSignal(action: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new Interrupted());
  process.once("SIGINT", abort).once("SIGTERM", abort);
  try {
    await action(controller.signal);
  } finally {
    process.off("SIGINT", abort).off("SIGTERM", abort);
  }
}

/** Prints to stderr, because the exported log may go to stdout. */
function printSummary(verb: string, { files, bytes }: LogExportSummary): void {
  print(`${verb} ${files} files, ${bytes} bytes`, process.stderr);
}
