// `tepui log export` and `tepui log import`: a master's log as one file.
import { Command } from "commander";
import { Interrupted } from "../host/exit-codes.ts";
import { FolderInUse } from "../host/folder-in-use.ts";
import { lockFolder } from "../host/folder-lock.ts";
import { exportLog, importLog, type LogFileSummary } from "../host/log-file.ts";
import { print } from "./terminal.ts";

export function exportCommand(): Command {
  return new Command("export")
    .description(
      "export the whole log, including snapshots and archive, to one checksummed file; the master may be running",
    )
    .argument("<data-dir>", "data directory of a master")
    .argument("<file>", 'file to create, or "-" for standard output')
    .action((dataDirectory: string, file: string) =>
      stoppable(async (signal) => told("exported", await exportAsItIs(dataDirectory, file, signal))),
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
      locked(dataDirectory, async (signal) => told("imported", await importLog(file, dataDirectory, signal))),
    );
}

async function exportAsItIs(
  dataDirectory: string,
  file: string,
  signal: AbortSignal,
): Promise<LogFileSummary> {
  const lock = await lockFolder(dataDirectory).catch((error: unknown) => {
    if (error instanceof FolderInUse) return null;
    throw error;
  });
  try {
    return await exportLog(dataDirectory, file, signal, lock === null);
  } finally {
    await lock?.release();
  }
}

export async function locked(
  dataDirectory: string,
  action: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const lock = await lockFolder(dataDirectory);
  try {
    await stoppable(action);
  } finally {
    await lock.release();
  }
}

/** Aborts the action on Ctrl-C or SIGTERM, so that it can remove its partial output. */
async function stoppable(action: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const given = new AbortController();
  const giveUp = (): void => given.abort(new Interrupted());
  process.once("SIGINT", giveUp).once("SIGTERM", giveUp);
  try {
    await action(given.signal);
  } finally {
    process.off("SIGINT", giveUp).off("SIGTERM", giveUp);
  }
}

/** Prints to stderr, because the exported log may go to stdout. */
function told(what: string, { files, bytes }: LogFileSummary): void {
  print(`${what} ${files} files, ${bytes} bytes`, process.stderr);
}
