// `tepui docker mounts`: shows and sets whether the workstation or the cluster is right about a bind mount.

import type { Command } from "commander";
import { isAtOrBelow } from "../../../../contract/uploads/api.ts";
import { ifNotFound } from "../../../../frameworks/docker/http/errors.ts";
import { type CopyInfo, KINDS, UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { type Setting, withSettings } from "../../../flags/settings.ts";
import { table } from "../../../output/table.ts";
import { print, printJson } from "../../../output/terminal.ts";
import { resolveLinks } from "../proxy/binds.ts";
import { askProxy } from "../proxy/control.ts";
import { IGNORE_FILE } from "../proxy/copies/ignore.ts";
import { readState } from "../proxy/copies/send.ts";
import { bothCommands, namePaths, REASON_TEXTS } from "../proxy/copies/warnings.ts";
import type { Workstation } from "../proxy/workstation.ts";
import {
  absolutePath,
  locate,
  MOUNT_SETTINGS,
  type MountFlags,
  openSession,
  refreshProxy,
  type Session,
  warn,
} from "./locate.ts";
import { omittedPaths } from "./omitted.ts";

interface MountsFlags extends MountFlags {
  readonly kind?: "source" | "data";
  readonly json?: boolean;
}

const settings: readonly Setting[] = [
  ...MOUNT_SETTINGS,
  {
    flags: "--kind <kind>",
    description: "make the path a source, which mirrors this machine, or data, which takes no uploads",
    variable: "TEPUI_DOCKER_MOUNT_KIND",
    choices: ["source", "data"],
  },
  { flags: "--json", description: "print the copies as JSON" },
];

export function addMountsCommand(parent: Command): void {
  const command = parent
    .command("mounts")
    .description("list the cluster's copies of bind mounts with their kinds, or set the kind of one")
    .argument("[path]", "a mount's source on this machine");
  withSettings(command, settings).action(async (path: string | undefined, flags: MountsFlags) => {
    if (path === undefined && flags.kind !== undefined) command.error("error: --kind needs a path");
    const session = await openSession(flags);
    const source = path === undefined ? undefined : await absolutePath(path);
    if (source !== undefined && flags.kind !== undefined) {
      await chooseKind(session, source, flags.kind, flags.project);
      await refreshProxy(session);
    }
    await show(session, source, flags);
  });
}

export async function chooseKind(
  workstation: Workstation,
  source: string,
  kind: "source" | "data",
  project?: string,
): Promise<void> {
  const before = await locate(workstation, source, project).catch(ifNotFound);
  const state = before && (await readState(workstation, before));
  const former = state?.reason === undefined ? "undecided" : KINDS[state.reason];
  if (before !== undefined && state !== undefined) {
    const isConverted =
      kind === "source" &&
      former !== "source" &&
      (!before.resolution.IsShared || state.root !== before.subpath);
    if (isConverted && state.modified.length + (former === "data" ? state.added.length : 0) > 0)
      throw new Error(
        `containers have written to ${source}, and a mirror would mix your files with theirs. ${bothCommands(source)}. Then repeat this command`,
      );
  }
  const after = await locate(workstation, source, project, `chosen-${kind}`);
  if (before !== undefined && after.volume !== before.volume)
    warn(`containers get this copy when they restart. The former one stays in the volume ${before.volume}`);
}

function listCopies({ upstream }: Workstation): Promise<readonly CopyInfo[]> {
  return upstream.json<CopyInfo[]>("GET", UPLOAD_ROUTES.copies);
}

function findOmitted(path: string): Promise<readonly string[]> {
  return resolveLinks(path)
    .then(omittedPaths)
    .catch((error: unknown) => {
      warn(`cannot tell what the upload of ${path} omits: ${errorMessage(error)}`);
      return [];
    });
}

async function show(
  session: Session,
  source: string | undefined,
  { project, json }: MountsFlags,
): Promise<void> {
  const all = await listCopies(session);
  const found = source === undefined ? undefined : await locate(session, source, project);
  const enclosing = all.filter(
    ({ volume, subpath }) => volume === found?.volume && isAtOrBelow(found.subpath, subpath),
  );
  const copies =
    found === undefined
      ? all
          .filter((copy) => project === undefined || copy.project === project)
          .toSorted((a, b) => a.path.localeCompare(b.path))
      : enclosing.toSorted((a, b) => b.subpath.length - a.subpath.length).slice(0, 1);
  const omitted = new Map<string, readonly string[]>();
  for (const { path, kind } of copies)
    if (kind !== "data" && !omitted.has(path)) omitted.set(path, await findOmitted(path));
  if (json === true)
    return printJson(
      copies.map((copy) => ({ ...copy, omitted: copy.kind === "data" ? [] : omitted.get(copy.path) })),
    );
  const rows = copies.map(({ path, kind, reason, project: name, user, volume }) => [
    path,
    kind,
    REASON_TEXTS[reason],
    name || "-",
    user || "-",
    volume,
  ]);
  const none =
    found === undefined
      ? "No bind mounts."
      : `${source} is in the volume ${found.volume}, and gets a kind when a container is next created with it.`;
  print(rows.length === 0 ? none : table(["PATH", "KIND", "REASON", "PROJECT", "USER", "VOLUME"], rows));
  for (const [path, names] of omitted)
    if (names.length > 0)
      print(`${path}/${IGNORE_FILE} omits ${source === undefined ? namePaths(names) : names.join(", ")}`);
  const { paths = [] } = (await askProxy(session.paths)) ?? {};
  const problems = paths.flatMap(({ volume, problem }) =>
    copies.some((copy) => copy.volume === volume) ? (problem ?? []) : [],
  );
  for (const problem of new Set(problems)) warn(problem);
}
