// Replaces the bind mounts of local paths with volumes, as `tepui docker proxy` does. A volume ties its services to one agent.
import { existsSync } from "node:fs";
import { posix } from "node:path";
import { isAtOrBelow } from "../../contract/uploads/api.ts";
import { digestOf } from "../../frameworks/docker/networks/model.ts";
import type { AppContext } from "../../frameworks/docker/swarm/spec/app.ts";
import { bindMountsOf } from "../../frameworks/docker/swarm/spec/container.ts";
import type { Mount, ServiceSpec } from "../../frameworks/docker/swarm/spec/types.ts";
import { isOnAgent } from "../../frameworks/docker/uploads/resolve.ts";
import { isSystemPath, TIME_FILES } from "../../frameworks/docker/uploads/system-paths.ts";

export interface BindSource {
  readonly path: string;
  /** The outermost mounted path that contains it. It is relative, so that a run does not depend on the place of the checkout. */
  readonly root: string;
  readonly exists: boolean;
}

export function lookUpSources(services: readonly ServiceSpec[], directory: string): readonly BindSource[] {
  const paths = services
    .flatMap(({ TaskTemplate }) => bindMountsOf(TaskTemplate.ContainerSpec).map(pathOf))
    .filter((path) => !isSystemPath(path) && !TIME_FILES.includes(path))
    .sort();
  return paths.map((path) => {
    const root = paths.find((outer) => isAtOrBelow(path, outer)) ?? path;
    return {
      path,
      root: isAtOrBelow(root, directory) ? `./${posix.relative(directory, root)}` : root,
      exists: existsSync(path),
    };
  });
}

function pathOf({ Source = "" }: Mount): string {
  return posix.resolve("/", Source);
}

/** @param deployed the mounts that the service has now. @returns `mount` itself unless its source would be uploaded */
export async function simulatedMount(
  { engine, caller }: AppContext,
  stack: { readonly name: string; readonly sources: readonly BindSource[] },
  mount: Mount,
  deployed: readonly Mount[],
): Promise<Mount> {
  const source = mount.Type === "bind" && stack.sources.find(({ path }) => path === pathOf(mount));
  const before = deployed.find(({ Target }) => Target === mount.Target);
  if (!source || before?.Source === mount.Source) return mount;
  const { Target = "", ReadOnly = false } = mount;
  if (before?.VolumeOptions?.NoCopy === true) return { ...before, ReadOnly };
  const type = source.exists ? "directory" : "missing";
  if (await isOnAgent({ engine, caller, type, wanted: { path: source.path } })) return mount;
  const Source = `${stack.name}_upload-${digestOf(source.root).slice(0, 8)}`;
  return { Type: "volume", Source, Target, ReadOnly, VolumeOptions: { NoCopy: true } };
}
