// Reads the bind mounts of a create request, and looks their sources up on this machine.
import type { Stats } from "node:fs";
import { lstat, realpath, stat } from "node:fs/promises";
import { posix } from "node:path";
import { isSystemPath } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { ifMissing } from "../../../../kernel/errors.ts";
import { isObject } from "../../../../kernel/is-object.ts";

export interface Bind {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
  /** What the container writes there is downloaded when it exits. */
  readonly isOutput?: boolean | undefined;
  /** Docker refuses a missing source, instead of creating a directory. */
  readonly mustExist: boolean;
  /** The paths in the source that other mounts cover, such as `node_modules`. */
  readonly hidden: readonly string[];
}

export interface LocalBind extends Bind {
  /** The source without symlinks, as of the latest start. */
  readonly real: string;
  /** Undefined if the source is missing. */
  readonly stats: Stats | undefined;
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return isObject(value) ? value : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** The cluster reports what is malformed. A mount that is no bind mount has an empty source. */
function mountsOf({ HostConfig, Volumes }: Readonly<Record<string, unknown>>): readonly Bind[] {
  const { Binds, Mounts, Tmpfs } = fieldsOf(HostConfig);
  const mount = (source: unknown, target: unknown, isReadOnly = false, mustExist = false): Bind => ({
    source: typeof source === "string" && source.startsWith("/") ? posix.resolve(source) : "",
    target: posix.resolve("/", String(target)),
    isReadOnly,
    mustExist,
    hidden: [],
  });
  return [
    ...listOf(Binds).map((spec) => {
      const [source, target, mode = ""] = String(spec).split(":");
      return target === undefined ? mount("", source) : mount(source, target, mode.split(",").includes("ro"));
    }),
    ...listOf(Mounts)
      .map(fieldsOf)
      .map(({ Type, Source, Target, ReadOnly, BindOptions }) =>
        mount(
          Type === "bind" && Source,
          Target,
          ReadOnly === true,
          fieldsOf(BindOptions).CreateMountpoint !== true,
        ),
      ),
    ...Object.keys({ ...fieldsOf(Tmpfs) }).map((target) => mount("", target)),
    ...Object.keys(fieldsOf(Volumes)).map((target) => mount("", target)),
  ];
}

/** Omits the paths of the system, which mean those of the agent. */
export function bindsOf(body: Readonly<Record<string, unknown>>): readonly Bind[] {
  const mounts = mountsOf(body);
  return mounts
    .filter(({ source }) => source !== "" && !isSystemPath(source))
    .map((bind) => {
      const prefix = `${bind.target}/`;
      return {
        ...bind,
        hidden: mounts.flatMap(({ target }) =>
          target.startsWith(prefix) ? target.slice(prefix.length) : [],
        ),
      };
    });
}

/** Omits sockets, devices and symlinks to the paths of the system. */
export async function lookUp(binds: readonly Bind[]): Promise<readonly LocalBind[]> {
  const found: LocalBind[] = [];
  for (const bind of binds) {
    const real = await resolveLinks(bind.source);
    const stats = await stat(real).catch(ifMissing);
    if (!isSystemPath(real) && (stats === undefined || stats.isFile() || stats.isDirectory()))
      found.push({ ...bind, real, stats });
  }
  return found;
}

/** The length of the path's end that has no symlink. */
export async function directLength(path: string): Promise<number> {
  let link = path;
  while (link !== "/" && (await lstat(link).catch(ifMissing))?.isSymbolicLink() !== true)
    link = posix.dirname(link);
  return link === "/" ? path.length : path.length - link.length;
}

/** Resolves all symlinks but the last name, which may get another target. */
export async function resolveParents(path: string): Promise<string> {
  return posix.join(await resolveLinks(posix.dirname(path)), posix.basename(path));
}

/** The path need not exist. */
export async function resolveLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing);
  return real ?? (await resolveParents(path));
}
