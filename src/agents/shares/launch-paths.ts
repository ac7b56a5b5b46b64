// Lists the paths of the host that the agent or runc touches in a launch, other than those on the work directory's disk.
import { posix } from "node:path";
import { isArchivePath } from "../../contract/container-options/image-reference.ts";
import type { Mount } from "../../contract/container-options/types.ts";
import type { ContainerSpec } from "../runtime.ts";
import { isRbdMountPoint } from "../volumes/rbd/paths.ts";

export function launchPaths(spec: ContainerSpec): readonly string[] {
  const { image, inside, mounts = [], volumes = [], linux } = spec;
  // An operator must be able to enter a container whose share hangs.
  if (inside !== undefined && image !== undefined) return pathsBehindMounts(spec);
  return [
    ...(image !== undefined && isArchivePath(image) ? [image] : []),
    ...mounts.flatMap(sourcesOf),
    ...volumes
      .filter(({ named, source }) => named === undefined || isRbdMountPoint(posix.dirname(source)))
      .map(({ source }) => source),
    ...(linux?.devices ?? []).map(({ source }) => source),
    ...(image === undefined ? commandPaths(spec) : pathsBehindMounts(spec)),
  ];
}

/** Shared storage is not mounted yet: see storage-process.ts. */
function sourcesOf(mount: Mount): readonly string[] {
  if (mount.kind === "host") return [mount.source];
  if (mount.kind === "sandbox") return [`${mount.sandbox}/${mount.path}`];
  return mount.kind === "image" && isArchivePath(mount.image) ? [mount.image] : [];
}

/** runc creates mount points, enters the working directory and looks up the command. A share may be mounted at any of them. */
function pathsBehindMounts(spec: ContainerSpec): readonly string[] {
  const { mounts = [], volumes = [] } = spec;
  const used = [
    ...[...mounts, ...volumes].map(({ target }) => target),
    spec.workingFolder ?? "",
    ...commandPaths(spec),
  ].map((path) => posix.normalize(path));
  return mounts.flatMap((mount) =>
    mount.kind === "host"
      ? used
          .filter((path) => path.startsWith(`${mount.target}/`))
          .map((path) => posix.join(mount.source, path.slice(mount.target.length)))
      : [],
  );
}

function commandPaths({ argv: [program = ""], environment }: ContainerSpec): readonly string[] {
  return (program.includes("/") ? [program] : (environment.PATH ?? "").split(":")).filter(posix.isAbsolute);
}
