// The IPC namespace and /dev/shm that a pod's containers share, created on first use. A bind mount keeps the namespace
// alive without a process.
import { access, mkdir, rm, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { PodIpcOptions } from "../../../../contract/container-options/types.ts";
import type { ContainerId } from "../../../../kernel/ids.ts";
import { shmSize } from "../../../container-spec/shm.ts";
import { succeeds } from "../../../expected-errors.ts";
import { run } from "../../../programs/run.ts";
import { isMountPoint } from "../../mount-points.ts";
import type { PodIpc, Session } from "../session.ts";

export function podIpc(session: Session, options: PodIpcOptions): Promise<PodIpc> {
  const { pod } = options;
  const pending = session.ipcs.get(pod) ?? createIpc(session, options);
  session.ipcs.set(pod, pending);
  // Let the next container retry.
  pending.catch(() => session.ipcs.delete(pod));
  return pending;
}

async function createIpc(session: Session, options: PodIpcOptions): Promise<PodIpc> {
  const { pod, memoryBytes = 0 } = options;
  const ipc = ipcOf(session, pod);
  // Create the record first, so that orphan cleanup can find the pod's resources.
  await session.records.create(pod);
  await mkdir(ipc.memory, { recursive: true });
  if (!(await isMountPoint(ipc.memory))) {
    await run([
      "mount",
      "-t",
      "tmpfs",
      "-o",
      `nosuid,nodev,noexec,mode=1777,size=${shmSize(options, { memoryBytes })}`,
      "shm",
      ipc.memory,
    ]);
  }
  await writeFile(ipc.namespace, "", { flag: "a" });
  if (!(await isMountPoint(ipc.namespace))) await run(["unshare", `--ipc=${ipc.namespace}`, "true"]);
  return ipc;
}

function ipcOf(session: Session, pod: string): PodIpc {
  const dir = join(session.directory, `${pod}.ipc`);
  return { namespace: join(dir, "namespace"), memory: join(dir, "shm") };
}

/** Idempotent. */
export async function removePodIpc(session: Session, pod: ContainerId): Promise<void> {
  session.ipcs.delete(pod);
  const { namespace, memory } = ipcOf(session, pod);
  if (!(await succeeds(access(memory)))) return;
  for (const path of [namespace, memory]) {
    while (await isMountPoint(path)) await run(["umount", "-l", path]);
  }
  await rm(namespace, { force: true });
  await rmdir(memory);
  await rmdir(join(memory, ".."));
}
