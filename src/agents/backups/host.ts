// The backup jobs' access to a real machine.
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { NAMED_VOLUMES_ROLE } from "../volumes/volumes.ts";
import { captureVolume, JOURNAL_SUFFIX } from "./capture.ts";
import type { BackupHost } from "./context.ts";
import { thawJournal } from "./freezer.ts";
import type { LockJournal } from "./ports.ts";
import { ResticProcesses } from "./restic-process.ts";
import { restoreToScratch, restoreVolume, SCRATCH_PREFIX } from "./restore.ts";
import { removeSnapshot, SNAPSHOT_PREFIX } from "./source.ts";

const list = (dir: string) => readdir(dir).catch(() => []);

export function createBackupHost(workDirectory: string, clock: Clock, logger: Logger): BackupHost {
  const directory = join(workDirectory, "backups");
  const volumes = join(workDirectory, "volumes/roles", NAMED_VOLUMES_ROLE);
  const program = new ResticProcesses(directory, clock);
  const warn = (error: unknown) =>
    logger.warn("cannot clean up after a backup", { error: errorMessage(error) });
  return {
    program,
    journal: lockJournal(join(directory, "locks")),
    removeFile: (path) => rm(path, { force: true }),
    async recover() {
      for (const name of await list(directory))
        if (name.endsWith(JOURNAL_SUFFIX)) await thawJournal(join(directory, name)).catch(warn);
      for (const name of await list(volumes)) {
        if (name.startsWith(SNAPSHOT_PREFIX)) await removeSnapshot(join(volumes, name)).catch(warn);
        if (name.startsWith(SCRATCH_PREFIX)) await rm(join(volumes, name), { recursive: true }).catch(warn);
      }
      await program.removeTemporaryFiles().catch(warn);
    },
    capture: (backup) => captureVolume({ ...backup, directory }),
    restore({ core, path, restic }, backupId, scratchBytes) {
      const volumeDir = core.settings.absoluteVolume(path);
      return scratchBytes === undefined
        ? restoreVolume(restic, volumeDir, backupId)
        : restoreToScratch(restic, volumeDir, backupId, scratchBytes);
    },
  };
}

/** An entry that a power loss drops leaves its lock to expire. */
function lockJournal(directory: string): LockJournal {
  return {
    list: () => list(directory),
    async add(hostname) {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await writeFile(join(directory, hostname), "");
    },
    remove: (hostname) => rm(join(directory, hostname), { force: true }),
  };
}
