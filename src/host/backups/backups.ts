// Runs a master's scheduled backups with the real clock and disk.
import { join, resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { Restic } from "../../agents/backups/restic.ts";
import { ResticProcesses } from "../../agents/backups/restic-process.ts";
import type { Upload } from "../../api/backups/uploads.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { nodeClock } from "../node/clock.ts";
import { createNodeDisk } from "../node/disk.ts";
import type { Series } from "./file-names.ts";
import { BackupSchedule, type BackupSettings } from "./schedule.ts";
import type { BackupRequest } from "./write-backup.ts";

const THREAD = new URL("./backup-thread.ts", import.meta.url);

export function startBackups(
  settings: BackupSettings,
  dataDirectory: string,
  master: Pick<Master, "status">,
  logger: Logger,
): BackupSchedule {
  const directory = resolve(settings.directory);
  return new BackupSchedule({
    ...settings,
    directory,
    series: () => currentSeries(master),
    write: (file) => writeInThread({ dataDirectory, file }),
    disk: createNodeDisk(directory),
    clock: nodeClock,
    logger,
  });
}

export async function runUpload(upload: Upload): Promise<void> {
  const program = new ResticProcesses(join(upload.cwd, ".restic"), nodeClock);
  await program.removeTemporaryFiles();
  const restic = new Restic({ ...upload, program, clock: nodeClock });
  await restic.withRetries(() => restic.run(upload.args, upload));
}

function currentSeries(master: Pick<Master, "status">): Series | null {
  const { self, leader, groupId, impediment, events } = master.status();
  return leader === null || groupId === null || impediment !== null || events === 0
    ? null
    : { member: self, groupId };
}

/** A master that stops does not wait for the thread. The next backup removes its partial file. */
function writeInThread(request: BackupRequest): Promise<void> {
  return new Promise((resolve, reject) => {
    new Worker(THREAD, { workerData: request, name: "backup" })
      .once("error", reject)
      .once("exit", (code) =>
        code === 0 ? resolve() : reject(new Error(`the backup thread exited with code ${code}`)),
      )
      .unref();
  });
}
