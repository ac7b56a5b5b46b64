// Keeps a Ceph volume mounted for a backup or a restore.

import type { Holder } from "../volumes/rbd/holder.ts";
import { type BackupHost, type JobContext, waitUntil } from "./context.ts";
import { BACKUP_CEPH_WAIT_MS_MAX } from "./limits.ts";

interface MountedJob extends JobContext {
  readonly host: BackupHost;
  readonly holder: Holder;
  readonly ended: AbortController;
}

/** Fails if the mount is lost or hangs, so that the job gives up its slot and its lock in the repository. */
export async function whileMounted<Result>(job: MountedJob, work: () => Promise<Result>): Promise<Result> {
  const { core, path, watchers, host, holder, ended } = job;
  const isMounted = () => core.volumes.get(path)?.phase === "ready";
  const watch = () => {
    if (!isMounted()) ended.abort(new Error("the agent has lost the volume's Ceph image"));
  };
  const [use, finished] = [{ isStarted: false }, new AbortController()];
  holder.jobs.add(use);
  holder.wake();
  try {
    await waitUntil(job, isMounted, "timed out", BACKUP_CEPH_WAIT_MS_MAX).catch(({ message }: Error) => {
      throw new Error(`the agent could not mount the volume: ${holder.problem ?? message}`);
    });
    use.isStarted = true;
    watchers.add(watch);
    const hung = host.watch?.(core.settings.absoluteVolume(path), finished.signal);
    hung?.catch((error: unknown) => finished.signal.aborted || ended.abort(error));
    return await (hung === undefined ? work() : Promise.race([work(), hung]));
  } finally {
    finished.abort();
    watchers.delete(watch);
    holder.jobs.delete(use);
    holder.wake();
  }
}
