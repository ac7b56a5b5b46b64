// Reads the bind mounts of a create request, and looks their sources up on this machine.
import type { Stats } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { posix } from "node:path";
import { isSystemPath } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { hasCode } from "../../../../kernel/errors.ts";
import { isObject } from "../../../../kernel/is-object.ts";

export interface Bind {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
  /** Docker refuses a missing source, instead of creating a directory. */
  readonly mustExist: boolean;
}

export interface LocalBind extends Bind {
  /** The source without symlinks. The proxy reads nothing else, even if the symlinks change. */
  readonly real: string;
  /** Undefined if the source is missing. */
  readonly stats: Stats | undefined;
  /** The paths in the source that other mounts cover, such as `node_modules`. */
  readonly hidden: readonly string[];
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

/** Omits sockets, devices and the paths of the system, which mean those of the agent. */
export async function localBindsOf(body: Readonly<Record<string, unknown>>): Promise<readonly LocalBind[]> {
  const mounts = mountsOf(body);
  const binds: LocalBind[] = [];
  for (const bind of mounts.filter(({ source }) => source !== "" && !isSystemPath(source))) {
    const real = await resolveLinks(bind.source);
    const stats = await stat(real).catch(ifMissing);
    if (isSystemPath(real) || (stats !== undefined && !stats.isFile() && !stats.isDirectory())) continue;
    const prefix = `${bind.target}/`;
    const hidden = mounts.flatMap(({ target }) =>
      target.startsWith(prefix) ? target.slice(prefix.length) : [],
    );
    binds.push({ ...bind, real, stats, hidden });
  }
  return binds;
}

/** The path need not exist. */
export async function resolveLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing);
  return real ?? posix.join(await resolveLinks(posix.dirname(path)), posix.basename(path));
}

export function ifMissing(error: unknown): undefined {
  if (!hasCode(error, "ENOENT", "ENOTDIR")) throw error;
  return undefined;
}
