// Checks the repository, and finds the backups that need its damaged data.
import type { BackupJobResult } from "../../contract/backups/frames.ts";
import { BACKUP_ID_CHARACTERS } from "../../contract/backups/tags.ts";
import { DAMAGED_BACKUPS_MAX } from "../../kernel/volumes/backup-policy.ts";
import { batches } from "./repository.ts";
import type { Restic } from "./restic.ts";

const FAILED = 1;
const FOUND_ERRORS = /repository contains errors|LoadIndex returned errors/;
/** What restic says of data that it has received and cannot use, unlike of a repository that it cannot reach. */
const DAMAGE =
  /ciphertext verification failed|invalid data returned|wrong data returned|not found in (the )?(index|repository)|unknown blob|<data\/[0-9a-f]+>.*(does not exist|no such file|too short|EOF)/i;

const OBJECTS = {
  "--pack": /^(?:Pack ID does not match, want|pack) ([0-9a-f]{8,64})\b/,
  "--blob": /\bblob ([0-9a-f]{64}) not found/,
};

export function showsDamage(message: string): boolean {
  return DAMAGE.test(message);
}

/** Takes no lock, so backups go on. The leader runs no prune meanwhile. */
export async function checkRepository(restic: Restic, part: string | null): Promise<BackupJobResult> {
  const searches = Object.entries(OBJECTS).map(([flag, pattern]) => ({
    flag,
    pattern,
    ids: new Set<string>(),
  }));
  const onError = (line: string) => {
    for (const { pattern, ids } of searches) {
      const id = pattern.exec(line)?.[1];
      if (id !== undefined && ids.size < DAMAGED_BACKUPS_MAX) ids.add(id);
    }
  };
  const reading = part === null ? "--read-data" : `--read-data-subset=${part}`;
  const output = await restic.run(["check", "--quiet", "--no-lock", reading], {
    toleratedCode: FAILED,
    onError,
  });
  if (output.code === 0) return {};
  const error = restic.describe(output);
  if (!FOUND_ERRORS.test(output.stderr)) return { error };
  const damaged = new Set<string>();
  // The search also names the snapshots whose directories are unreadable, so it runs even without an object to find.
  await findUsers(restic, ["--blob", "0".repeat(64)], damaged);
  for (const { flag, ids } of searches)
    for (const batch of batches([...ids])) await findUsers(restic, [flag, ...batch], damaged);
  return { error, damagedIds: [...damaged].slice(0, DAMAGED_BACKUPS_MAX) };
}

/** Without the cache, which may have good copies of damaged directories. A failed search still leaves the damage known. */
async function findUsers(restic: Restic, objects: readonly string[], found: Set<string>): Promise<void> {
  const onOutput = (line: string) => {
    const id = /^ \.\.\. (?:in|which belongs to) snapshot ([0-9a-f]+)/.exec(line)?.[1];
    if (id !== undefined) found.add(id.slice(0, BACKUP_ID_CHARACTERS));
  };
  await restic.run(["find", "--no-lock", "--no-cache", ...objects], { onOutput, toleratedCode: FAILED });
}
