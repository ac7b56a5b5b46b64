// Gives a bound user, whom the image does not know, a name and a home directory in the container.
import { writeFile } from "node:fs/promises";
import { basename, join, relative, resolve } from "node:path";
import { isWithinAny } from "../../../../contract/workload-policy/host-paths.ts";
import type { ContainerSpec } from "../../../runtime.ts";
import { loginVariables } from "../../accounts.ts";
import { groupEntries, type HostUser } from "../../host-users.ts";
import type { Mount } from "../client/methods.ts";
import type { ReadyImage } from "../images/image-store.ts";
import type { Session } from "../session.ts";
import { readAccountFile } from "./image-accounts.ts";
import { ensureFilesDir, type OciMount, pathInContainer } from "./mounts.ts";

interface HostLogin {
  /** Overrides the image's variables. */
  readonly env: readonly string[];
  readonly mounts: readonly OciMount[];
}

/** Adds nothing for a user of the image. @param root the mounts of the container's root file system */
export async function hostLogin(
  session: Session,
  spec: ContainerSpec,
  image: ReadyImage,
  root: readonly Mount[],
  { uid, gid, groups, login }: HostUser,
): Promise<HostLogin> {
  if (login === undefined) return { env: [], mounts: [] };
  const home = mountedAt(spec, login.home) ?? substituteHome(spec, image);
  const added = {
    "/etc/passwd": [`${login.name}:x:${uid}:${gid}::${home}:/bin/sh`],
    "/etc/group": await groupEntries(groups),
  };
  const mounts: OciMount[] = [];
  for (const [destination, lines] of Object.entries(added)) {
    const original = await readAccountFile(root, destination, image.name).catch(() => undefined);
    if (original === undefined || isMounted(spec, destination)) continue;
    const source = join(await ensureFilesDir(session, spec.id), `etc-${basename(destination)}`);
    // The first entry with a name or an id wins.
    await writeFile(source, [...lines.map((line) => `${line}\n`), Buffer.from(original, "latin1")], {
      mode: 0o644,
    });
    mounts.push({ destination, type: "bind", source, options: ["rbind", "ro"] });
  }
  return { env: Object.entries(loginVariables({ ...login, home })).map((pair) => pair.join("=")), mounts };
}

/** Where a directory of the host appears in the container. */
function mountedAt(spec: ContainerSpec, dir: string): string | undefined {
  for (const mount of spec.mounts ?? [])
    if (mount.kind === "host" && isWithinAny([resolve(mount.source)], dir))
      return resolve(pathInContainer(spec, mount.target), relative(mount.source, dir));
  return undefined;
}

/** An image that sets HOME may keep its configuration there. A bare container has no sandbox. */
function substituteHome({ linux, sandboxMount }: ContainerSpec, { settings }: ReadyImage): string {
  if (linux?.isBare === true) return "/tmp";
  return settings.env.findLast((pair) => /^HOME=[^:\n]+$/.test(pair))?.slice("HOME=".length) ?? sandboxMount;
}

function isMounted(spec: ContainerSpec, path: string): boolean {
  const all = [...(spec.mounts ?? []), ...(spec.volumes ?? [])];
  return isWithinAny(
    all.map(({ target }) => resolve(pathInContainer(spec, target))),
    path,
  );
}
