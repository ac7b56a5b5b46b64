// The IPC namespace and /dev/shm that a pod's containers share, created on first use. A bind mount keeps the namespace
// alive without a process.
import { execFile } from "node:child_process";
import { access, mkdir, rm, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { PodIpcWish } from "../../wishes/types.ts";
import { isMountPoint } from "../mount-points.ts";
import type { PodIpc, Session } from "./session.ts";

const run = promisify(execFile);
/** The usual default of container runtimes. */
export const SHM_BYTES = 64 * 1024 * 1024;

export function podIpc(session: Session, wish: PodIpcWish): Promise<PodIpc> {
  const { pod } = wish;
  const making = session.ipcs.get(pod) ?? makeIpc(session, wish);
  session.ipcs.set(pod, making);
  // Let the next container retry.
  making.catch(() => session.ipcs.delete(pod));
  return making;
}

async function makeIpc(session: Session, { pod, shmBytes = SHM_BYTES }: PodIpcWish): Promise<PodIpc> {
  const made = ipcOf(session, pod);
  // Create the record first, so that orphan cleanup can find the pod's resources.
  await session.books.create(pod);
  await mkdir(made.memory, { recursive: true });
  if (!(await isMountPoint(made.memory))) {
    await run("mount", [
      "-t",
      "tmpfs",
      "-o",
      `nosuid,nodev,noexec,mode=1777,size=${shmBytes}`,
      "shm",
      made.memory,
    ]);
  }
  await writeFile(made.namespace, "", { flag: "a" });
  if (!(await isMountPoint(made.namespace))) await run("unshare", [`--ipc=${made.namespace}`, "true"]);
  return made;
}

function ipcOf(session: Session, pod: string): PodIpc {
  const folder = join(session.directory, `${pod}.ipc`);
  return { namespace: join(folder, "namespace"), memory: join(folder, "shm") };
}

/** Idempotent. */
export async function removePodIpc(session: Session, pod: ContainerId): Promise<void> {
  session.ipcs.delete(pod);
  const { namespace, memory } = ipcOf(session, pod);
  const isThere = await access(memory).then(
    () => true,
    () => false,
  );
  if (!isThere) return;
  for (const path of [namespace, memory]) {
    while (await isMountPoint(path)) await run("umount", ["-l", path]);
  }
  await rm(namespace, { force: true });
  await rmdir(memory);
  await rmdir(join(memory, ".."));
}
