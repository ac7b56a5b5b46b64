// Saves a volume's data as it is at one instant: from a snapshot on Ceph or Btrfs, or while its tasks are paused.
import { join } from "node:path";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { isRbdVolume } from "../volumes/rbd/assignments.ts";
import { type Backup as BackupContext, waitUntil } from "./context.ts";
import { takeFingerprint } from "./fingerprint.ts";
import { findFreezer, findNestedFreezer, isFrozen, whileFrozen } from "./freezer.ts";
import { BACKUP_CHECK_GRACE_MS } from "./limits.ts";
import type { Capture } from "./ports.ts";
import { type RunOptions, TransientError } from "./restic.ts";
import { saveData, savePrecopy } from "./save.ts";
import {
  canSnapshot,
  hasData,
  openSource,
  refuseSubvolumes,
  type Source,
  snapshotPathOf,
  trackChanges,
  trackChangesForSnapshot,
  withSnapshot,
} from "./source.ts";
import { isSteady, taskCgroupsOf, usersOf } from "./users.ts";

export const JOURNAL_SUFFIX = ".frozen";

/** With the agent's directory for backups. */
type Backup = BackupContext & { readonly directory: string };

export async function captureVolume(backup: Backup): Promise<Capture> {
  const { core, restic, path, policy, persistenceId } = backup;
  const dir = core.settings.absoluteVolume(path);
  if (!(await hasData(dir))) throw new Error("the volume's data directory is missing");
  const { consistency } = policy;
  const open = (from: string) => openSource(from, join(backup.directory, "source"));
  const saveSnapshot = async (snapshot: string) => {
    const source = await open(snapshot);
    return await restic.withRetries(() => save(backup, "snapshot", source));
  };
  const wantsSnapshot = ["auto", "snapshot"].includes(consistency);
  const [record, snapshots] = [core.volumes.get(path), backup.holders?.snapshots];
  if (wantsSnapshot && isRbdVolume(record) && snapshots !== undefined) {
    const markChanged = await trackChangesForSnapshot(dir, backup.clock, backup.signal);
    const at = Math.floor(backup.clock.wallMs());
    const work = (snapshot: string) => markChanged(snapshot).then(() => saveSnapshot(snapshot));
    return { ...(await snapshots.use(record, backup.signal, work)), at };
  }
  const usesSnapshot = wantsSnapshot && (await canSnapshot(dir));
  if (consistency === "snapshot" && !usesSnapshot)
    throw new Error("the volume is not a Btrfs subvolume, so it has no snapshots: use --consistency pause");
  if (usesSnapshot) {
    const snapshot = snapshotPathOf(dir, persistenceId);
    return await withSnapshot(dir, snapshot, async () => {
      await refuseSubvolumes(snapshot);
      return await saveSnapshot(snapshot);
    });
  }
  const source = await open(dir);
  if (consistency !== "none") return await restic.withRetries(() => saveAtRest(backup, source));
  if (!mayReadLive(backup, source))
    throw new Error("--consistency none in a namespace needs the mount option nosymfollow (util-linux 2.38)");
  const live = await restic.withRetries(() => save(backup, "none", source));
  return { ...live, fingerprint: { ...live.fingerprint, digests: {} } };
}

function mayReadLive({ isConfined }: Backup, source: Source): boolean {
  return source.isConfined || !isConfined;
}

/** Copies while the tasks run, so that they are paused only for the files that have changed since. */
async function saveAtRest(backup: Backup, source: Source): Promise<Capture> {
  const { core, path, clock } = backup;
  if (usersOf(core, path).length === 0) return await saveUndisturbed(backup, source, async () => undefined);
  const markChanged = await trackChanges(core.settings.absoluteVolume(path), clock);
  try {
    if (mayReadLive(backup, source)) await savePrecopy(backup, source);
    return await saveUndisturbed(backup, source, markChanged);
  } finally {
    await markChanged();
  }
}

/** @param prepare runs while nothing writes */
async function saveUndisturbed(
  backup: Backup,
  source: Source,
  prepare: () => Promise<void>,
): Promise<Capture> {
  const { core, path, watchers } = backup;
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
    const work = async (method: string) => {
      await prepare();
      return await save(backup, method, { ...source, signal: disturbed.signal });
    };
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
  work: () => Promise<Capture>,
): Promise<Capture> {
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
  const startedMs = clock.monotonicMs();
  try {
    const capture = await whileFrozen(freezers, join(directory, persistenceId + JOURNAL_SUFFIX), async () => {
      await waitUntil({ clock, signal: disturbed.signal }, areFrozen, "a task did not freeze");
      return await work();
    });
    return { ...capture, pausedMs: Math.round(clock.monotonicMs() - startedMs) };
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

async function save(backup: Backup, method: string, options: RunOptions): Promise<Capture> {
  const at = Math.floor(backup.clock.wallMs());
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, backup.signal, ...(options.signal ? [options.signal] : [])]);
  const [snapshotId, fingerprint] = await Promise.all([
    saveData(backup, method, { ...options, signal }),
    takeFingerprint({ ...options, signal }),
  ]).finally(() => ended.abort());
  return { snapshotId, method, at, fingerprint, pausedMs: 0 };
}
