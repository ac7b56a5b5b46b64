// The name and the labels of a volume stand for a user, a project and a path, so that a restored master still leads to it.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { invalid } from "../http/errors.ts";
import type { Volume } from "../volumes/model.ts";
import { UPLOAD_LABELS } from "./api.ts";
import type { Origin } from "./model.ts";

const NAME_PART_CHARACTERS_MAX = 40;

export type Volumes = ReadonlyMap<string, Volume>;
export type Named = Pick<Origin, "user" | "project" | "path">;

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
