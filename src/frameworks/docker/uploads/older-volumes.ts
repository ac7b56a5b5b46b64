// The volumes of the release with log format 11, which are known by a name that stands for a user, a project and a path. A
// new volume gets the same name where it can, so that an older process or a restored master still leads to it.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { isAtOrBelow, UPLOAD_ROOT } from "../../../contract/uploads/api.ts";
import { invalid } from "../containers/request/decode.ts";
import type { Volume } from "../volumes/model.ts";
import { UPLOAD_LABELS } from "./api.ts";
import type { Origin } from "./model.ts";

const NAME_PART_CHARACTERS_MAX = 40;

export type Volumes = ReadonlyMap<string, Volume>;
type Named = Pick<Origin, "user" | "project" | "path">;

export interface OlderLocation {
  readonly volume: Volume;
  /** The path's place in the volume's own: "", or with a leading slash. */
  readonly rest: string;
}

/** @param salt tells apart the volumes of one path */
export function volumeName(
  { user, project = "", path }: Named,
  isFile: boolean,
  salt: readonly unknown[] = [],
): string {
  const hash = createHash("sha256").update(JSON.stringify([user, project, path, isFile, ...salt]));
  return ["upload", project, posix.basename(path), hash.digest("hex").slice(0, 12)]
    .map((part) => part.replaceAll(/[^\w.-]/g, "").slice(0, NAME_PART_CHARACTERS_MAX))
    .filter((part) => part !== "")
    .join("_");
}

export function labelsOf({ user, project = "", path }: Named): Volume["labels"] {
  return { [UPLOAD_LABELS.path]: path, [UPLOAD_LABELS.project]: project, [UPLOAD_LABELS.user]: user };
}

export function namedBy({ labels }: Pick<Volume, "labels">): Named {
  const { path, project, user } = UPLOAD_LABELS;
  return { path: labels[path] ?? "", project: labels[project] || undefined, user: labels[user] ?? "" };
}

export function isOlder({ labels }: Pick<Volume, "labels">): boolean {
  return !Object.hasOwn(labels, UPLOAD_LABELS.version);
}

export function subpathOf({ rest }: OlderLocation): string {
  return UPLOAD_ROOT + rest;
}

/** Takes the nearest directory that has a volume. A request without a project also finds that of the user's only project. */
export function findNamed(
  volumes: Volumes,
  wanted: Named,
  isFile: boolean,
  isStrict = false,
): OlderLocation | undefined {
  const all = wanted.project === undefined ? [...volumes.values()] : [];
  for (let path = wanted.path; path !== "/"; path = isFile ? "/" : posix.dirname(path)) {
    const rest = wanted.path.slice(path.length);
    const volume = volumes.get(volumeName({ ...wanted, path }, isFile));
    if (volume !== undefined) return { volume, rest };
    const projects = all
      .filter((each) => namedBy(each).path === path)
      .filter((each) => each.name === volumeName({ ...namedBy(each), user: wanted.user }, isFile));
    const [only, other] = projects;
    if (only !== undefined && other === undefined) return { volume: only, rest };
    if (only !== undefined && isStrict)
      throw ambiguous(
        path,
        projects.map((each) => [namedBy(each).project, each.name]),
      );
  }
  return undefined;
}

export function ambiguous(
  path: string,
  found: readonly (readonly [project: string | undefined, volume: string])[],
): Error {
  const projects = new Set(found.map(([project = ""]) => project));
  return invalid(
    projects.size > 1
      ? `the projects ${[...projects].join(", ")} have mounted ${path}: choose one with --project, or for a container with --label com.docker.compose.project=NAME`
      : `${path} has a copy in each of the volumes ${found.map(([, volume]) => volume).join(", ")}: remove all but one with docker volume rm`,
  );
}

/**
 * The volumes that other checkouts of the project have for the path. Their labels lack the project's directory, so only the end
 * of their paths can be compared.
 */
export function findInOtherCheckouts(
  volumes: Volumes,
  { project, directory, path }: Origin,
): readonly OlderLocation[] {
  const all = [...volumes.values()].filter(
    (each) => isOlder(each) && project !== undefined && namedBy(each).project === project,
  );
  const top = directory !== undefined && isAtOrBelow(path, directory) ? directory : undefined;
  for (let root = path; root !== "/" && isAtOrBelow(root, top ?? ""); root = posix.dirname(root)) {
    const end = root === top ? `/${posix.basename(root)}` : root.slice(top?.length);
    const found = all.filter((each) =>
      top === undefined ? namedBy(each).path === root : namedBy(each).path.endsWith(end),
    );
    if (found.length > 0) return found.map((volume) => ({ volume, rest: path.slice(root.length) }));
  }
  return [];
}

/** For an older client: `./data` and `./data/uploads` share a volume, whichever of their containers is created first. */
export function olderRootOf({ path, directory }: Origin): string {
  const end =
    directory !== undefined && path.startsWith(`${directory}/`)
      ? path.indexOf("/", directory.length + 1)
      : -1;
  return end < 0 ? path : path.slice(0, end);
}
