// Resolves a mount of a sandbox path that is, or lies within, another volume to that volume's real source.

import type { HostMount, Mount, SandboxMount } from "./types.ts";

/** Returns the mounts and volumes whose targets are inside the container's sandbox. */
export function mountsInSandbox({
  mounts = [],
  volumes = [],
}: {
  readonly mounts?: readonly Mount[];
  readonly volumes?: readonly (Pick<HostMount, "source" | "target" | "readOnly"> & {
    readonly subpath?: string;
  })[];
}): readonly Mount[] {
  const persistent = volumes.map(
    ({ source, subpath, target, readOnly }): Mount =>
      subpath === undefined
        ? { kind: "host", source, target, readOnly, isMade: false }
        : { kind: "sandbox", sandbox: source, path: subpath, target, readOnly },
  );
  return [...mounts, ...persistent].filter(({ target }) => !target.startsWith("/"));
}

/**
 * @param sandboxMounts the mounts inside the source sandbox
 * @returns the resolved mount, or a description of the unsupported request
 */
export function resolveSandboxMount(
  requested: SandboxMount,
  sandboxMounts: readonly Mount[],
): Mount | string {
  const { path, target } = requested;
  const volume = sandboxMounts.find((mount) => path === mount.target || path.startsWith(`${mount.target}/`));
  if (volume === undefined) return requested;
  const readOnly = requested.readOnly || ("readOnly" in volume && volume.readOnly);
  const subpath = path.slice(volume.target.length + 1);
  switch (volume.kind) {
    case "host":
      // A volume may contain symlinks left by tasks, so its subpaths get the same checks as a sandbox's.
      return subpath === ""
        ? { ...volume, target, readOnly }
        : { kind: "sandbox", sandbox: volume.source, path: subpath, target, readOnly };
    case "sandbox":
      return {
        ...volume,
        path: subpath === "" ? volume.path : `${volume.path}/${subpath}`,
        target,
        readOnly,
      };
    case "image":
    case "storage":
      if (subpath === "") return { ...volume, target, readOnly };
      break;
    default:
      if (subpath === "") return { ...volume, target };
  }
  return `the path "${path}", which is inside the parent container's ${volume.kind} volume,`;
}
