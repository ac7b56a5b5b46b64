// Describes at launch how a container sees its file system, so that the agent can show the same files without it.
import type { BigIntStats } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { checkRoot } from "../../../../contract/workload-policy/check-container.ts";
import type { FileSettings } from "../../../files/container-files.ts";
import { assertHostPaths } from "../../../policy/host-checks.ts";
import type { ContainerSpec } from "../../../runtime.ts";
import type { ReadyImage } from "../images/image-store.ts";
import { workingDirOf } from "../spec/container-options.ts";
import { pathInContainer } from "../spec/mounts.ts";
import type { OciOptions } from "../spec/oci-spec.ts";
import type { LayerMount, LayerView } from "./layer-records.ts";

const SYSTEM_PATHS = [
  "/.dockerenv",
  "/dev",
  "/proc",
  "/sys",
  "/etc/hosts",
  "/etc/hostname",
  "/etc/resolv.conf",
];

export function fileSettingsOf(spec: ContainerSpec, image: ReadyImage): FileSettings {
  const { user = image.settings.user, policy, mounts = [] } = spec;
  const storage = mounts.filter(({ kind }) => kind === "storage");
  return {
    user,
    workingDir: workingDirOf(spec, image),
    isRootDenied: policy !== undefined && checkRoot(policy.namespace.policy, true) !== null,
    hasHostMounts: mounts.some(
      (mount) => mount.kind === "host" || (mount.kind === "storage" && mount.storage.type !== "tmpfs"),
    ),
    ...(storage.length > 0 && { storagePaths: storage.map(({ target }) => pathInContainer(spec, target)) }),
  };
}

/** The sources of the mounts must exist. */
export async function layerViewOf(
  spec: ContainerSpec,
  image: ReadyImage,
  options: OciOptions,
): Promise<LayerView> {
  const requested = (spec.mounts ?? []).map(({ target }) => pathInContainer(spec, target));
  const added = options.mounts
    .map(({ destination }) => destination)
    .filter((path) => !requested.includes(path));
  const mounts = [...(await volumeMounts(spec)), ...(await hostMounts(spec))];
  return {
    settings: fileSettingsOf(spec, image),
    hasReadOnlyRoot: options.linux.hasReadOnlyRoot === true,
    mounts: mounts.sort((a, b) => a.target.split("/").length - b.target.split("/").length),
    systemPaths: [...SYSTEM_PATHS, spec.sandboxMount, ...added],
  };
}

export function identityOf({ ino, birthtimeNs }: BigIntStats): string {
  return `${ino}:${birthtimeNs}`;
}

function volumeMounts(spec: ContainerSpec): Promise<readonly LayerMount[]> {
  return Promise.all(
    (spec.volumes ?? []).map(async ({ source, origin, target, readOnly }) => ({
      target: pathInContainer(spec, target),
      source: origin ?? (await realpath(source)),
      isReadOnly: readOnly,
      identity: identityOf(await stat(source, { bigint: true })),
    })),
  );
}

/** The policy is checked against exactly the paths that are recorded. */
async function hostMounts(spec: ContainerSpec): Promise<readonly LayerMount[]> {
  const mounts: LayerMount[] = [];
  for (const mount of spec.mounts ?? []) {
    if (mount.kind !== "host") continue;
    const source = await realpath(mount.source);
    if (spec.policy?.hostPaths.includes(mount.source)) await assertHostPaths(spec.policy, [source]);
    mounts.push({ target: pathInContainer(spec, mount.target), source, isReadOnly: mount.readOnly });
  }
  return mounts;
}
