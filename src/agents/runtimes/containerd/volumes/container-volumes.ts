// Prepares a container's volumes for runc: fills them, mounts subpaths and shared storage, and resolves the mount points
// that lie inside them.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Mount as RequestedMount } from "../../../../contract/container-options/types.ts";
import type { Clock } from "../../../../kernel/ports.ts";
import type { ContainerSpec, WithoutSlot } from "../../../runtime.ts";
import { withVolumePath } from "../../../volumes/contents/beneath.ts";
import { exclusively } from "../../../volumes/named-data.ts";
import type { Account } from "../../accounts.ts";
import { prepareVolumes, withVolumeError } from "../../volumes.ts";
import type { Mount } from "../client/methods.ts";
import type { Session } from "../session.ts";
import { copyFromImage } from "../spec/copy-from-image.ts";
import { pathInContainer, storagePathOf } from "../spec/mounts.ts";
import { type NestedMount, type PlannedMount, resolveNestedMounts } from "./nested-mounts.ts";
import { pinHandle, pinsDirOf } from "./pins.ts";
import { mountStorage, type StorageLaunch } from "./shared-storage.ts";
import { StorageProcess } from "./storage-process.ts";

export interface VolumeContext {
  readonly mounts: readonly Mount[];
  readonly clock: Clock;
  readonly withoutSlot: WithoutSlot;
}

export interface PreparedVolumes {
  /** Has the sources and targets that runc gets. */
  readonly spec: ContainerSpec;
  readonly nested: ReadonlyMap<string, NestedMount>;
}

/** The caller removes the pins, also after a failure. @throws RuntimeFailure if a volume cannot be used */
export async function prepareContainerVolumes(
  session: Session,
  spec: ContainerSpec,
  account: Account,
  { mounts: root, clock, withoutSlot }: VolumeContext,
): Promise<PreparedVolumes> {
  const volumes = await prepareVolumes(spec.volumes, account, {
    copy: copyFromImage.bind(null, root),
    async pin(handle, isFile, index) {
      const path = join(pinsDirOf(session, spec.id), `volume-${index}`);
      await pinHandle(handle, path, isFile);
      return path;
    },
  });
  const planned = volumes.map(
    ({ source, target }, index): PlannedMount => ({
      target: pathInContainer(spec, target),
      isFile: () => isFile(source),
      open: (path, options) =>
        exclusively(spec.volumes?.[index]?.source ?? source, () =>
          withVolumePath(source, path, options, (found) => Promise.resolve(found)),
        ),
    }),
  );
  const launch = { session, spec, root, user: account, worker: new StorageProcess(clock) };
  const resolve = async () => {
    for (const [index, mount] of (spec.mounts ?? []).entries())
      planned.push(await plan(launch, mount, index));
    return await resolveNestedMounts(planned, root);
  };
  const hasStorage = spec.mounts?.some(({ kind }) => kind === "storage") === true;
  const nested = await (hasStorage ? withoutSlot(resolve) : resolve()).finally(() => launch.worker.close());
  const moved = <Each extends { readonly target: string }>(each: Each): Each => ({
    ...each,
    target: nested.get(pathInContainer(spec, each.target))?.target ?? each.target,
  });
  return { spec: { ...spec, volumes: volumes.map(moved), mounts: (spec.mounts ?? []).map(moved) }, nested };
}

async function plan(launch: StorageLaunch, mount: RequestedMount, index: number): Promise<PlannedMount> {
  const { session, spec, worker } = launch;
  const target = pathInContainer(spec, mount.target);
  if (mount.kind === "host") return { target, isFile: () => isFile(mount.source) };
  if (mount.kind === "sandbox") return { target, isFile: () => isFile(join(mount.sandbox, mount.path)) };
  // A launch that only creates its layer must not depend on a server.
  if (mount.kind !== "storage" || spec.layer?.isLayerOnly === true)
    return {
      target,
      isFile: () => Promise.resolve(mount.kind === "secret" || mount.kind === "docker-socket"),
    };
  const { type, device, server } = mount.storage;
  const what = `${type} ${device}${server === undefined || device.includes(server) ? "" : ` on ${server}`}`;
  const found = await withVolumeError(`volume "${mount.name}" (${what}) cannot be mounted`, () =>
    mountStorage(launch, mount, index),
  );
  const volume = storagePathOf(session, spec.id, index);
  return {
    target,
    isFile: () => Promise.resolve(found.isFile),
    open: async (path, options) => await worker.call("mountPoint", { volume, path, ...options }),
  };
}

/** A missing source is created as a directory, or fails the launch later. */
async function isFile(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isDirectory() === false;
}
