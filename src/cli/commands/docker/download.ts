// `tepui docker download`: copies back what containers have written to a bind mount.
import { lstat, mkdir, readdir, realpath, stat } from "node:fs/promises";
import { basename, dirname, posix, resolve } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Command } from "commander";
import type { ReadEntry } from "tar";
import { isAtOrBelow, isKeepFile } from "../../../contract/uploads/api.ts";
import {
  type Resolution,
  type ResolveRequest,
  UPLOAD_ROUTES,
} from "../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { CONTEXT_NAME, proxiedContext } from "./context-name.ts";
import { ifMissing } from "./proxy/binds.ts";
import { proxyPaths } from "./proxy/control.ts";
import { type Entries, reportDownload } from "./proxy/downloaded.ts";
import { Upstream } from "./proxy/upstream.ts";
import { namePaths } from "./proxy/warnings.ts";

interface DownloadFlags {
  readonly name?: string;
  readonly project?: string;
  readonly overwrite?: boolean;
}

const settings: readonly Setting[] = [
  CONTEXT_NAME,
  {
    flags: "--project <name>",
    description: "the Compose project, if several have mounted the path",
    variable: "TEPUI_DOCKER_PROJECT",
  },
  {
    flags: "--overwrite",
    description: "replace files in a destination that is not empty",
    variable: "TEPUI_DOCKER_OVERWRITE",
  },
];

export function addDownloadCommand(parent: Command): void {
  const command = parent
    .command("download")
    .description("copy the containers' version of a bind mount to this machine")
    .argument("<path>", "the mount's source on this machine, or a path in it")
    .argument("[destination]", "the directory or file to write (default: the path itself)");
  withSettings(command, settings).action(download);
}

async function download(path: string, destination: string | undefined, flags: DownloadFlags): Promise<void> {
  const { config, name } = await proxiedContext(flags.name);
  const upstream = await Upstream.load(proxyPaths(config, name).certificates);
  // Compose keeps the symlinks of the shell's working directory in its paths, and Node resolves them.
  const { PWD = "" } = process.env;
  const Source = resolve((await realpath(PWD).catch(() => "")) === process.cwd() ? PWD : "", path);
  const to = resolve(destination ?? Source);
  if (flags.overwrite !== true && !(await isVacant(to)))
    throw new Error(`${to} is not empty: name another destination, or pass --overwrite`);
  // A file that was missing at first also has the volume of a directory.
  const isFile = (await stat(Source).catch(ifMissing))?.isFile() === true;
  const json: ResolveRequest = {
    Project: flags.project,
    MustExist: true,
    Paths: [{ Source, Kind: isFile ? "file" : "directory" }],
  };
  const [{ Volume = "", Subpath = "" } = {}] = await upstream.json<Resolution[]>(
    "POST",
    UPLOAD_ROUTES.resolve,
    { json },
  );
  const writers = await runningWriters(upstream, Volume, Source);
  if (writers.length > 0)
    warn(
      `${Source} is mounted by running containers: ${namePaths(writers)}. A copy of a running database may be corrupt: stop it, and download again`,
    );
  const archive = await upstream.stream("GET", UPLOAD_ROUTES.files, {
    query: { volume: Volume, path: Subpath },
  });
  const { entries, skipped } = await extractAs(archive, to);
  const extra = await localOnly(to, entries);
  if (extra.length > 0)
    warn(
      `these files are not in the volume, and remain: ${namePaths(extra)}. For an exact copy, download into an empty directory`,
    );
  // The copy is complete even if the volume's disk is full.
  if (to === Source)
    await reportDownload(upstream, { volume: Volume, path: Subpath }, to, entries).catch((error: unknown) =>
      warn(`edits of the downloaded files may not be uploaded: ${errorMessage(error)}`),
    );
  print([
    ...skipped.map((entry) => `Skipped ${entry}: it is a special file, or a link to the outside.`),
    `Copied ${Source} from the volume ${Volume} to ${to}.`,
  ]);
}

function warn(message: string): void {
  printNotice(`Warning: ${message}.`);
}

interface Summary {
  readonly Names: readonly string[];
  readonly Mounts: readonly { readonly Name?: string; readonly Source: string; readonly RW: boolean }[];
}

/** A container reports the mount with its source, and a service's task with its volume. */
async function runningWriters(upstream: Upstream, volume: string, path: string): Promise<readonly string[]> {
  const query = { filters: JSON.stringify({ volume: [volume] }) };
  const containers = await upstream.json<Summary[]>("GET", "/containers/json", { query });
  const canWrite = ({ Name, Source, RW }: Summary["Mounts"][number]) =>
    RW && (Name === volume || isAtOrBelow(path, Source) || isAtOrBelow(Source, path));
  return containers
    .filter(({ Mounts }) => Mounts.some(canWrite))
    .map(({ Names: [name = ""] }) => name.slice(1));
}

async function localOnly(destination: string, entries: Entries): Promise<readonly string[]> {
  const extra: string[] = [];
  for (const [directory, type] of entries)
    for (const name of type === "Directory" ? await readdir(destination + directory) : [])
      if (!entries.has(`${directory}/${name}`) && !isKeepFile(name))
        extra.push(`${destination}${directory}/${name}`);
  return extra;
}

async function isVacant(path: string): Promise<boolean> {
  const names = await readdir(path).catch(ifMissing);
  if (names !== undefined) return names.every((name) => /^\.(git)?keep$/.test(name));
  return ((await lstat(path).catch(ifMissing))?.size ?? 0) === 0;
}

/**
 * Extracts an archive of one directory or file under another name. The cluster chooses the entries, so none may lead out of
 * the destination, not even as a link that a later upload would follow.
 * @returns the archive's entries, and the names of those that were left out
 */
export async function extractAs(archive: Readable, destination: string) {
  const { Unpack } = await import("tar");
  const to = (await realpath(destination).catch(ifMissing)) ?? destination;
  await mkdir(dirname(to), { recursive: true });
  const renamed = (path: string) => posix.join(basename(to), path.replace(/^[^/]*/, ""));
  const skipped: string[] = [];
  const entries = new Map<string, string>();
  function filter(path: string, entry: ReadEntry): boolean {
    const type = isSafe(entry) ? entry.type : "skipped";
    entries.set(renamed(path).slice(basename(to).length).replace(/\/$/, ""), type);
    if (type === "skipped") return !skipped.push(JSON.stringify(renamed(path)));
    entry.path = renamed(path);
    if (entry.type === "Link") entry.linkpath = renamed(entry.linkpath ?? "");
    if (entry.mode !== undefined) entry.mode &= 0o777;
    return true;
  }
  const options = { cwd: dirname(to), strict: true, preserveOwner: false };
  const unpack = new Unpack({ ...options, filter: (path, entry) => filter(path, entry as ReadEntry) });
  await Promise.all([
    new Promise((done, fail) => unpack.on("close", done).on("error", fail)),
    pipeline(archive, unpack),
  ]);
  return { entries, skipped };
}

function isSafe({ path, type, linkpath = "" }: ReadEntry): boolean {
  const [names, target] = [
    path.split("/").filter((name) => name !== "" && name !== "."),
    linkpath.split("/"),
  ];
  if (names.includes("..") || !path.startsWith(names[0] ?? "/")) return false;
  if (type === "Link") return !target.includes("..");
  if (type !== "SymbolicLink") return type === "File" || type === "Directory";
  // After another symlink, `..` could lead anywhere, so it may only come first.
  const ascents = target.lastIndexOf("..") + 1;
  return (
    target[0] !== "" && target.slice(0, ascents).every((name) => name === "..") && ascents <= names.length - 2
  );
}
