// Finds the cluster's copy of the path that a command names.
import { realpath, stat } from "node:fs/promises";
import { resolve } from "node:path";
import {
  type Reason,
  type Resolution,
  type ResolveRequest,
  UPLOAD_ROUTES,
} from "../../../../frameworks/docker/uploads/api.ts";
import { ifMissing } from "../../../../kernel/errors.ts";
import type { Setting } from "../../../flags/settings.ts";
import { printNotice } from "../../../output/terminal.ts";
import { CONTEXT_NAME, proxiedContext } from "../context-name.ts";
import { directLength, resolveLinks } from "../proxy/binds.ts";
import { askProxy, type ProxyPaths, proxyPaths } from "../proxy/control.ts";
import { guessProject } from "../proxy/project.ts";
import type { VolumeUpload } from "../proxy/upload.ts";
import { openWorkstation, type Workstation } from "../proxy/workstation.ts";

export interface MountFlags {
  readonly name?: string;
  readonly project?: string;
}

export const MOUNT_SETTINGS: readonly Setting[] = [
  CONTEXT_NAME,
  {
    flags: "--project <name>",
    description: "the Compose project or stack, if several have mounted the path, or only other members have",
    variable: "TEPUI_DOCKER_PROJECT",
  },
];

export interface Session extends Workstation {
  readonly paths: ProxyPaths;
}

export async function openSession({ name: given }: MountFlags): Promise<Session> {
  const { config, name } = await proxiedContext(given);
  const paths = proxyPaths(config, name);
  return { ...(await openWorkstation(paths)), paths };
}

/** Has a running proxy compare its paths again. */
export async function refreshProxy({ paths }: Session): Promise<void> {
  await askProxy(paths, "POST").catch(() => undefined);
}

/** Compose keeps the symlinks of the shell's working directory in its paths, and Node resolves them. */
export async function absolutePath(path: string): Promise<string> {
  const { PWD = "" } = process.env;
  return resolve((await realpath(PWD).catch(() => "")) === process.cwd() ? PWD : "", path);
}

export interface Located extends VolumeUpload {
  readonly resolution: Resolution;
  /** As the user has named it. */
  readonly project: string | undefined;
}

/** @param chosen sets the kind, and creates the copy if there is none */
export async function locate(
  { upstream, machine }: Workstation,
  source: string,
  project?: string,
  chosen?: Reason,
): Promise<Located> {
  const real = await resolveLinks(source);
  const stats = await stat(real).catch(ifMissing);
  const isFile = stats?.isFile() === true;
  const Kind = stats === undefined ? "missing" : isFile ? "file" : "directory";
  const json: ResolveRequest = {
    Machine: machine,
    ...(await guessProject(source)),
    Project: project,
    MustExist: chosen === undefined,
    Paths: [
      {
        Source: source,
        Kind,
        Real: real,
        Direct: await directLength(source),
        ...(chosen && { Reason: chosen }),
      },
    ],
  };
  const [resolution = {}] = await upstream.json<Resolution[]>("POST", UPLOAD_ROUTES.resolve, { json });
  const { Volume: volume = "", Subpath: subpath = "", Nested = [], Root = real } = resolution;
  const own = `${real.slice(Root.length)}/`;
  const inside = Nested.flatMap((each) =>
    each.Rest.startsWith(own) ? { ...each, Rest: each.Rest.slice(own.length - 1) } : [],
  );
  const nested = inside.map(({ Rest }) => Rest.slice(1));
  return {
    source,
    real,
    volume,
    subpath,
    isFile,
    hidden: [],
    nested,
    project,
    resolution: { ...resolution, Nested: inside },
  };
}

export function warn(message: string): void {
  printNotice(`Warning: ${message}.`);
}
