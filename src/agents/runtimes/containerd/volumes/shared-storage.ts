// Mounts a container's shared storage on the host, for runc to bind.
import { createHash } from "node:crypto";
import { realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Storage, StorageMount } from "../../../../contract/container-options/types.ts";
import { checkRoot } from "../../../../contract/workload-policy/check-container.ts";
import { qualifiedName } from "../../../../kernel/namespaced-names.ts";
import type { Owner } from "../../../files/file-tree.ts";
import type { ContainerSpec } from "../../../runtime.ts";
import type { VolumePath } from "../../../volumes/contents/beneath.ts";
import { exclusively } from "../../../volumes/named-data.ts";
import { readMountPoints } from "../../mount-points.ts";
import type { Mount } from "../client/methods.ts";
import type { Session } from "../session.ts";
import { ensureFilesDir, pathInContainer, storagePathOf } from "../spec/mounts.ts";
import { TMPFS_PREFIX } from "./pins.ts";
import type { StorageProcess } from "./storage-process.ts";

export interface StorageLaunch {
  readonly session: Session;
  readonly spec: ContainerSpec;
  readonly root: readonly Mount[];
  readonly user: Owner;
  readonly worker: StorageProcess;
}

/** Afterwards the storage, or its subpath, is at `storagePathOf`. */
export async function mountStorage(
  launch: StorageLaunch,
  mount: StorageMount,
  index: number,
): Promise<VolumePath> {
  const { session, spec, root, user, worker } = launch;
  const { storage, subpath = "", noCopy, readOnly } = mount;
  const workDir = await ensureFilesDir(session, spec.id);
  const path = storagePathOf(session, spec.id, index);
  const isTmpfs = storage.type === "tmpfs";
  const volume = isTmpfs ? join(dirname(path), `${tmpfsName(spec, mount)}-${index}`) : `${path}-root`;
  if (!isTmpfs) await worker.call("mount", { storage, path: volume, workDir, policy: spec.policy });
  else {
    await worker.call("start", null);
    await exclusively(TMPFS_PREFIX, async () =>
      worker.call("mount", { storage: (await findTmpfs(launch, mount)) ?? storage, path: volume, workDir }),
    );
  }
  // A fill writes as root, and could leave a setuid program outside the container.
  const isRootDenied =
    !isTmpfs && spec.policy !== undefined && checkRoot(spec.policy.namespace.policy, true) !== null;
  const mayFill = !noCopy && !isRootDenied && mount.target.startsWith("/") && !storage.options.includes("ro");
  const target = pathInContainer(spec, mount.target);
  const job = { volume, subpath, path, target, readOnly, user, workDir };
  return await worker.call("prepare", { ...job, root: mayFill ? root : undefined });
}

/** Identifies a tmpfs volume on this agent. */
function tmpfsName({ policy }: ContainerSpec, { name, owner, storage }: StorageMount): string {
  const { name: namespace, since } = policy?.namespace ?? {};
  const identity = namespace === undefined ? [owner, name] : [since, qualifiedName(namespace, name), null];
  return (
    TMPFS_PREFIX +
    createHash("sha256")
      .update(JSON.stringify([identity, storage.options]))
      .digest("hex")
  );
}

/** Containers share a tmpfs volume by binding each other's mount, so the kernel frees it with the last one. */
async function findTmpfs(
  { session, spec }: StorageLaunch,
  mount: StorageMount,
): Promise<Storage | undefined> {
  const directory = await realpath(session.directory);
  const name = tmpfsName(spec, mount);
  const device = [...(await readMountPoints())].find(
    (path) => dirname(dirname(path)) === directory && basename(path).startsWith(name),
  );
  return device === undefined ? undefined : { type: "bind", device, options: [] };
}
