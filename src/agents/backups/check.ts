// Checks the repository, and finds the backups that need its damaged data.
import type { BackupJobResult } from "../../contract/backups/frames.ts";
import { BACKUP_ID_CHARACTERS } from "../../contract/backups/tags.ts";
import { DAMAGED_BACKUPS_MAX } from "../../kernel/volumes/backup-policy.ts";
import { damagedSnapshotsText } from "../../kernel/volumes/backup-texts.ts";
import { Findings } from "./findings.ts";
import { batches, listFiles, readSnapshots } from "./repository.ts";
import { type Restic, ResticError, type RunOptions } from "./restic.ts";

const FAILED = 1;
const FOUND_ERRORS = /repository contains errors|LoadIndex returned errors/;

interface IndexFile {
  readonly packs: readonly { readonly id: string; readonly blobs: readonly { readonly id: string }[] }[];
}

/**
 * Takes no lock, so backups go on. The leader runs no prune meanwhile.
 * @throws Error if a request to the repository fails, because restic's report is then unreliable
 */
export async function checkRepository(restic: Restic, part: string | null): Promise<BackupJobResult> {
  const findings = new Findings();
  const reading = part === null ? "--read-data" : `--read-data-subset=${part}`;
  const output = await inspect(restic, ["check", "--quiet", reading], { findings });
  if (output.code === 0) return {};
  if (!FOUND_ERRORS.test(output.stderr)) return { error: restic.describe(output) };
  await readSnapshots(restic, ["--no-cache"], { findings });
  const snapshots = [...findings.damagedSnapshots];
  const damagedIds = [...snapshots, ...(await findAffected(restic, findings))].slice(0, DAMAGED_BACKUPS_MAX);
  return {
    error: snapshots.length > 0 ? damagedSnapshotsText(snapshots) : restic.describe(output),
    damagedIds,
  };
}

/** Whether a restore has failed because of damage, and not because of the network, a permission or its own disk. */
export async function isCausedByDamage(restic: Restic, error: unknown): Promise<boolean> {
  if (!(error instanceof ResticError)) return false;
  if (error.findings.showsDamage()) return true;
  if (!error.findings.hasShortRead()) return false;
  if (restic.location.startsWith("/")) return true;
  // A check compares the sizes of the packs with the index.
  return await inspect(restic, ["check", "--quiet"], { findings: error.findings }).then(
    ({ code }) => code === FAILED,
    () => false,
  );
}

/** Runs a command that may fail because of damage. */
async function inspect(
  restic: Restic,
  args: readonly string[],
  options: RunOptions & { findings: Findings },
) {
  const output = await restic.run([...args, "--no-lock"], { ...options, toleratedCode: FAILED });
  const error = options.findings.accessError();
  const hasPassed = args[0] === "check" && output.code === 0;
  if (error !== undefined && !hasPassed) throw restic.accessError(error);
  return output;
}

async function findAffected(restic: Restic, check: Findings): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  const onOutput = (line: string) => {
    const id = /^ \.\.\. (?:in|which belongs to) snapshot ([0-9a-f]+)/.exec(line)?.[1];
    if (id !== undefined) found.add(id.slice(0, BACKUP_ID_CHARACTERS));
  };
  // The cache may have good copies of damaged directories.
  const find = (flag: string, ids: readonly string[]) =>
    inspect(restic, ["find", "--no-cache", flag, ...ids], { onOutput, findings: new Findings(check) });
  // The search also names the snapshots whose directories are unreadable, so it runs even without an object to find.
  const blobs = new Set(["0".repeat(64), ...check.missingBlobs]);
  for (const packs of batches([...check.damagedPacks.values()]))
    if ((await find("--pack", packs)).code === FAILED)
      for await (const id of indexedBlobs(restic, packs)) blobs.add(id);
  for (const batch of batches([...blobs])) await find("--blob", batch);
  return found;
}

/** `restic find --pack` reads the header at the end of a pack, which a truncated one has lost. */
async function* indexedBlobs(restic: Restic, packIds: readonly string[]): AsyncGenerator<string> {
  for (const file of await listFiles(restic, "index")) {
    const index = await restic.json<IndexFile>(["cat", "index", file]);
    for (const { id, blobs } of index?.packs ?? [])
      if (packIds.some((prefix) => id.startsWith(prefix))) yield* blobs.map((blob) => blob.id);
  }
}
