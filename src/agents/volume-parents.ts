// Resolves a mount of a sandbox path that is, or lies within, another volume to that volume's real source.
import type { ContainerSpec } from "./runtime.ts";
import type { HostMount, Mount, SandboxMount } from "./wishes/types.ts";

/** Returns the mounts and volumes whose targets are inside the container's sandbox. */
export function mountsInSandbox({
  mounts = [],
  volumes = [],
}: Pick<ContainerSpec, "mounts" | "volumes">): readonly Mount[] {
  const persistent = volumes.map(
    ({ source, target, readOnly }): HostMount => ({ kind: "host", source, target, readOnly, isMade: false }),
  );
  return [...mounts, ...persistent].filter(({ target }) => !target.startsWith("/"));
}

/**
 * @param sandboxMounts the mounts inside the source sandbox
 * @returns the resolved mount, or a description of the unsupported request
 */
export function throughVolumes(wanted: SandboxMount, around: readonly Mount[]): Mount | string {
  const { path, target } = wanted;
  const volume = around.find((each) => path === each.target || path.startsWith(`${each.target}/`));
  if (volume === undefined) return wanted;
  const readOnly = wanted.readOnly || ("readOnly" in volume && volume.readOnly);
  const below = path.slice(volume.target.length + 1);
  switch (volume.kind) {
    case "host":
      // A volume may contain symlinks left by tasks, so its subpaths get the same checks as a sandbox's.
      return below === ""
        ? { ...volume, target, readOnly }
        : { kind: "sandbox", sandbox: volume.source, path: below, target, readOnly };
    case "sandbox":
      return { ...volume, path: below === "" ? volume.path : `${volume.path}/${below}`, target, readOnly };
    case "image":
      if (below === "") return { ...volume, target, readOnly };
      break;
    default:
      if (below === "") return { ...volume, target };
  }
  return `the path "${path}", which is inside the parent container's ${volume.kind} volume,`;
}
