// Backs up one volume. restic commits a snapshot last, so killing it whenever consistency is in doubt leaves no backup.
import { join } from "node:path";
import type { BackupJob } from "../../contract/backups/frames.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { type JobContext, waitUntil } from "./context.ts";
import { findFreezer, findNestedFreezer, isFrozen, whileFrozen } from "./freezer.ts";
import { BACKUP_CHECK_GRACE_MS } from "./limits.ts";
import { PRECOPY_TAG } from "./repository.ts";
import { type RunOptions, TransientError } from "./restic.ts";
import { canSnapshot, hasData, openSource, type Source, snapshotPathOf, withSnapshot } from "./source.ts";
import { isSteady, runCommand, taskCgroupsOf, usersOf } from "./users.ts";

export const JOURNAL_SUFFIX = ".frozen";
/** restic saved a snapshot, but could not read all files. */
const INCOMPLETE = 3;

type Backup = Extract<BackupJob, { do: "backup" }> & JobContext & { readonly path: string };

/** @returns the snapshot's id */
export async function backUpVolume(backup: Backup): Promise<string> {
  const { core, restic, path, policy, persistenceId } = backup;
  const dir = core.settings.absoluteVolume(path);
  if (!(await hasData(dir))) throw new Error("the volume's data directory is missing");
  const { command, consistency } = policy;
  const usesSnapshot = ["auto", "snapshot"].includes(consistency) && (await canSnapshot(dir));
  if (consistency === "snapshot" && !usesSnapshot)
    throw new Error("the volume is not a Btrfs subvolume, so it has no snapshots: use --consistency pause");
  if (command !== null) await restic.withRetries(() => runCommand(backup, path, command, backup.isConfined));
  const open = (from: string) => openSource(from, join(backup.directory, "source"));
  if (usesSnapshot) {
    const snapshot = snapshotPathOf(dir, persistenceId);
    return await withSnapshot(dir, snapshot, async () => {
      const source = await open(snapshot);
      return await restic.withRetries(() => save(backup, "snapshot", source));
    });
  }
  const source = await open(dir);
  if (consistency !== "none") return await restic.withRetries(() => saveAtRest(backup, source));
  if (!mayReadLive(backup, source))
    throw new Error("--consistency none in a namespace needs the mount option nosymfollow (util-linux 2.38)");
  return await restic.withRetries(() => save(backup, "none", source));
}

function mayReadLive({ isConfined }: Backup, source: Source): boolean {
  return source.isConfined || !isConfined;
}

/** Copies while the tasks run, so that they are paused only for the files that have changed since. */
async function saveAtRest(backup: Backup, source: Source): Promise<string> {
  const { core, path, restic, watchers } = backup;
  if (usersOf(core, path).length > 0 && mayReadLive(backup, source))
    await restic.run(backupArguments(backup, [PRECOPY_TAG]), { ...source, toleratedCode: INCOMPLETE });
  const users = usersOf(core, path);
  const disturbed = new AbortController();
  const nested = () => users.flatMap((each) => taskCgroupsOf(core, each, path) ?? []).join();
  const nestedBefore = nested();
  const watch = () => {
    if (
      !usersOf(core, path).every((each) => users.includes(each) && isSteady(each)) ||
      nested() !== nestedBefore
    )
      disturbed.abort(new TransientError("the volume's tasks keep starting or stopping"));
  };
  watchers.add(watch);
  try {
    watch();
    disturbed.signal.throwIfAborted();
    const work = (method: string) => save(backup, method, { ...source, signal: disturbed.signal });
    return await (users.length === 0
      ? work("idle")
      : whilePaused(backup, users, disturbed, () => work("pause")));
  } finally {
    watchers.delete(watch);
  }
}

async function whilePaused(
  backup: Backup,
  users: readonly ContainerRecord[],
  disturbed: AbortController,
  work: () => Promise<string>,
): Promise<string> {
  const { clock, pausedUntil, policy, directory, persistenceId } = backup;
  const found = Promise.all(users.map((user) => freezersOf(backup, user)));
  // A task that has ended meanwhile has no cgroup, which is a reason to try again.
  const freezers = (await found.finally(() => disturbed.signal.throwIfAborted())).flat();
  if (users.some(({ containerId }) => pausedUntil.get(containerId) === Number.POSITIVE_INFINITY))
    throw new TransientError("the backup of another volume has paused one of the tasks");
  const tooLong = `the tasks were paused for ${policy.pauseMsMax / 1_000} s without a result: raise --max-pause`;
  const timer = clock.after(policy.pauseMsMax, () => disturbed.abort(new Error(tooLong)));
  const areFrozen = async () => (await Promise.all(freezers.map(isFrozen))).every(Boolean);
  for (const { containerId } of users) pausedUntil.set(containerId, Number.POSITIVE_INFINITY);
  try {
    return await whileFrozen(freezers, join(directory, persistenceId + JOURNAL_SUFFIX), async () => {
      await waitUntil({ clock, signal: disturbed.signal }, areFrozen, "a task did not freeze");
      return await work();
    });
  } finally {
    timer.cancel();
    for (const { containerId } of users)
      pausedUntil.set(containerId, clock.monotonicMs() + BACKUP_CHECK_GRACE_MS);
  }
}

/** Of a Kubernetes node, only the pods that use the volume are frozen. */
async function freezersOf({ core, path }: Backup, user: ContainerRecord): Promise<readonly string[]> {
  const names = taskCgroupsOf(core, user, path);
  if (names === undefined) {
    const file = await findFreezer(user);
    if (file !== undefined) return [file];
    throw new Error(
      "a task cannot be paused, because it has no image and no cgroup v2: use --consistency none",
    );
  }
  if (names.includes(""))
    throw new Error(
      "a task names no cgroup to pause (TEPUI_TASK_CGROUP): replace a pod that an earlier release launched",
    );
  const files = (await Promise.all(names.map((name) => findNestedFreezer(user, name)))).flatMap(
    (file) => file ?? [],
  );
  if (files.length < names.length)
    throw new TransientError("a pod that uses the volume is starting or stopping");
  return files;
}

async function save(backup: Backup, method: string, options: RunOptions): Promise<string> {
  const { restic, tags } = backup;
  const args = backupArguments(backup, [...tags, `consistency=${method}`]);
  const output = await restic.run(args, { ...options, toleratedCode: INCOMPLETE });
  const [, id] = /^snapshot ([0-9a-f]+) saved$/m.exec(output.stdout) ?? [];
  if (id === undefined) throw new Error(restic.describe(output));
  const errors = output.stderr.split("\n").filter((line) => line.startsWith("error"));
  const hasOnlyVanished = method === "none" && errors.every((line) => line.includes("no such file"));
  if (output.code === 0 || hasOnlyVanished) return id;
  const outcome = await restic.run(["forget", id]).then(
    () => "",
    () => `; do not restore backup ${id}`,
  );
  throw new Error(`some files could not be read${outcome}: ${restic.describe(output)}`);
}

function backupArguments({ series }: Backup, tags: readonly string[]): readonly string[] {
  return ["backup", `--host=${series}`, `--tag=${tags.join()}`, "data"];
}
