// Converts a container's volumes to OCI mounts. Files created for them are in a per-container directory that is removed
// with the container.

import { mkdir, open, readdir, rm, stat, writeFile } from "node:fs/promises";
import { release } from "node:os";
import { join } from "node:path";
import type {
  HostMount,
  ImageMount,
  Mount,
  SandboxMount,
  SecretMount,
} from "../../../../contract/container-options/types.ts";
import { pushAll } from "../../../../kernel/lists.ts";
import { orElse } from "../../../expected-errors.ts";
import { withMountSource } from "../../../policy/host-checks.ts";
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import { sharedPathOf, withSandbox } from "../../../sandboxes/untrusted-path.ts";
import type { Account } from "../../accounts.ts";
import { openMount } from "../../volumes.ts";
import { ignoreNotFound } from "../client/connection.ts";
import { prepareSnapshot, removeSnapshot } from "../client/methods.ts";
import { ensureLaunchImage } from "../images/launch-image.ts";
import type { Session } from "../session.ts";
import { pinsDirOf, pinTree } from "../volumes/pins.ts";

export interface OciMount {
  readonly destination: string;
  readonly type: string;
  readonly source: string;
  readonly options: readonly string[];
}

/** @throws RuntimeFailure if a volume cannot be mounted */
export async function prepareMounts(
  session: Session,
  spec: ContainerSpec,
  account: Account,
): Promise<readonly OciMount[]> {
  const prepared: OciMount[] = [];
  for (const [index, mount] of (spec.mounts ?? []).entries()) {
    const destination = pathInContainer(spec, mount.target);
    const found = await prepare(session, spec, account, mount, index).catch((error: unknown) => {
      if (error instanceof RuntimeFailure || !(error instanceof Error) || "details" in error) throw error;
      const text = `the volume at ${destination} cannot be mounted: ${error.message}`;
      throw new RuntimeFailure("volume-unavailable", text, { cause: error });
    });
    pushAll(
      prepared,
      found.map((each) => ({ ...each, destination })),
    );
  }
  return prepared;
}

export function pathInContainer(
  { sandboxMount }: Pick<ContainerSpec, "sandboxMount">,
  target: string,
): string {
  return target.startsWith("/") ? target : `${sandboxMount}/${target}`;
}

/** Where `prepareContainerVolumes` has mounted the storage. */
export function storagePathOf(session: Session, id: string, index: number): string {
  return join(pinsDirOf(session, id), `storage-${index}`);
}

type Prepared = Omit<OciMount, "destination">;

async function prepare(
  session: Session,
  spec: ContainerSpec,
  account: Account,
  mount: Mount,
  index: number,
): Promise<readonly Prepared[]> {
  const pin = join(pinsDirOf(session, spec.id), `${mount.kind}-${index}`);
  switch (mount.kind) {
    case "host":
      return [await prepareHostMount(spec, mount, pin)];
    case "sandbox":
      return [await prepareSandboxMount(spec, mount, account, pin)];
    case "storage": {
      const { options, ...rest } = bind(storagePathOf(session, spec.id, index), mount.readOnly);
      const flags = mount.storage.options.filter((option) => /^no(?:suid|dev|exec)$/.test(option));
      return [{ ...rest, options: [...options, ...flags] }];
    }
    case "docker-socket":
      return [bind(await session.sockets.create(spec.id), false, "slave")];
    case "tmpfs":
      return [{ type: "tmpfs", source: "tmpfs", options: mount.options }];
    case "secret":
      return [await prepareSecretMount(session, spec, mount, account, index)];
    default:
      return await prepareImageMount(session, spec, mount, index);
  }
}

async function prepareHostMount(
  { policy }: ContainerSpec,
  { source, readOnly, isMade, propagation }: HostMount,
  pin: string,
): Promise<Prepared> {
  const prepareSource = async (path: string) => {
    // A pin would stop the propagation to the host, which only privileged containers may request.
    if (path !== source && propagation !== "shared") return await pinTree(path, pin);
    // mkdir fails with EEXIST if the source is a file.
    if (isMade) await mkdir(path, { recursive: true }).catch(orElse(undefined, "EEXIST"));
    await stat(path);
    return source;
  };
  // A mount that arrives later keeps the host's flags, so it would be writable.
  const byDefault = readOnly ? "private" : "slave";
  const prepared = await withMountSource(policy, source, prepareSource, { creates: isMade });
  const mount = bind(prepared, readOnly, propagation ?? byDefault);
  return readOnly && hasRecursiveReadOnly() ? { ...mount, options: [...mount.options, "rro"] } : mount;
}

/** runc needs mount_setattr(2) for the option `rro`. */
function hasRecursiveReadOnly(): boolean {
  const [major = 0, minor = 0] = release()
    .split(".")
    .map((part) => Number.parseInt(part, 10));
  return major > 5 || (major === 5 && minor >= 12);
}

function bind(source: string, readOnly: boolean, propagation?: HostMount["propagation"]): Prepared {
  const options = ["rbind", readOnly ? "ro" : "rw", `r${propagation ?? "private"}`];
  return { type: "bind", source, options };
}

/** Returns a path of the container's sandbox that no task can replace before runc mounts it. */
export function pinSandbox(session: Session, { id, sandbox }: ContainerSpec): Promise<string> {
  return withSandbox(sandbox, async (path) =>
    path === sandbox ? path : await pinTree(path, join(pinsDirOf(session, id), "sandbox")),
  );
}

async function prepareSandboxMount(
  { policy }: ContainerSpec,
  mount: SandboxMount,
  account: Account,
  pin: string,
): Promise<Prepared> {
  const source = await openMount(mount, account, policy);
  return bind(await pinTree(sharedPathOf(source), pin).finally(() => source.close()), mount.readOnly);
}

/** The container's user owns the file, and only the agent can access its directory. */
async function prepareSecretMount(
  session: Session,
  { id }: ContainerSpec,
  { data, configMode, uid }: SecretMount,
  account: Account,
  index: number,
): Promise<Prepared> {
  const path = join(await ensureFilesDir(session, id), `secret-${index}`);
  const file = await open(path, "wx", 0o400);
  try {
    await file.chown(uid ?? account.uid, account.gid);
    await file.writeFile(Buffer.from(data, "base64"));
    if (configMode !== undefined) await file.chmod(configMode);
  } finally {
    await file.close();
  }
  return bind(path, true);
}

/** Writes in place, because the container has mounted the inode. */
export async function rewriteSecretMount(session: Session, id: string, index: number, content: Uint8Array) {
  await using file = await open(join(filesDirOf(session, id), `secret-${index}`), "r+");
  await file.writeFile(content);
  await file.truncate(content.length);
}

async function prepareImageMount(
  session: Session,
  spec: ContainerSpec,
  { image: name, logins, readOnly }: ImageMount,
  index: number,
): Promise<readonly Prepared[]> {
  const image = await ensureLaunchImage(session.images, spec, { name, logins, pull: "if-missing" });
  const { id } = spec;
  const key = `${id}.${index}`;
  // Write the marker first, because cleanup finds snapshots by their markers.
  await writeFile(join(await ensureFilesDir(session, id), `image-${index}`), "");
  const labels = { "containerd.io/gc.root": new Date().toISOString() };
  const request = { snapshotter: session.snapshotter, key, parent: image.snapshot, labels };
  const { mounts } = await session.connection.call(prepareSnapshot, request);
  return mounts.map(({ type, source, options }) => ({
    type,
    source,
    options: readOnly ? [...options.filter((option) => option !== "rw"), "ro"] : options,
  }));
}

/** Creates the directory if it is missing. */
export async function ensureFilesDir(session: Session, id: string): Promise<string> {
  const dir = filesDirOf(session, id);
  await mkdir(dir, { recursive: true, mode: 0o700 });
  return dir;
}

export function filesDirOf({ directory }: Session, id: string): string {
  return join(directory, `${id}.files`);
}

/** Removes the files and snapshots created for a container's mounts. Idempotent. */
export async function removeMounts(session: Session, id: string): Promise<void> {
  const dir = filesDirOf(session, id);
  for (const name of await readdir(dir).catch(() => [])) {
    const index = /^image-(\d+)$/.exec(name)?.[1];
    if (index === undefined) continue;
    const key = `${id}.${index}`;
    await ignoreNotFound(session.connection.call(removeSnapshot, { snapshotter: session.snapshotter, key }));
  }
  await rm(dir, { recursive: true, force: true });
}
