// The backup jobs' access to a real machine.
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { SHARE_RECHECK_MS } from "../shares/limits.ts";
import { untilResponds } from "../shares/probes.ts";
import { untilAborted } from "../until-aborted.ts";
import { NAMED_VOLUMES_ROLE } from "../volumes/volumes.ts";
import { captureVolume, JOURNAL_SUFFIX } from "./capture.ts";
import type { BackupHost, JobContext } from "./context.ts";
import { thawJournal } from "./freezer.ts";
import { BACKUP_CEPH_WAIT_MS_MAX } from "./limits.ts";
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
    watch: watchResponses,
    capture: (backup) => responsiveDir(backup).then(() => captureVolume({ ...backup, directory })),
    async restore(context, backupId, scratchBytes) {
      const { restic, path } = context;
      if (scratchBytes === undefined)
        return await restoreVolume(restic, await responsiveDir(context), backupId);
      // An agent with only Ceph volumes lacks this directory.
      await mkdir(volumes, { recursive: true });
      return await restoreToScratch(restic, join(volumes, basename(path)), backupId, scratchBytes);
    },
  };
}

/** Waits until the volume's directory can be used without blocking a thread. */
async function responsiveDir({ core, path, signal }: JobContext): Promise<string> {
  const dir = core.settings.absoluteVolume(path);
  await untilAborted(untilResponds(dir, signal), signal);
  return dir;
}

async function watchResponses(dir: string, signal: AbortSignal): Promise<never> {
  for (;;) {
    await sleep(SHARE_RECHECK_MS, undefined, { signal });
    await untilAborted(untilResponds(dir, signal), AbortSignal.timeout(BACKUP_CEPH_WAIT_MS_MAX)).catch(() => {
      throw new Error("the volume's file system does not respond");
    });
  }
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
