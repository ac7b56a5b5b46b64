// Path ids of apps, pods and groups, such as `/shop/web`.
import type { PathId } from "./types.ts";

export const ROOT: PathId = "/";

function segmentsOf(path: string): readonly string[] {
  return path.split("/").filter((segment) => segment !== "");
}

/** Normalizes a path: `/a/../b/` becomes `/b`, and `c` becomes `/base/c`. */
export function absolutePath(path: string, base: PathId = ROOT): PathId {
  const segments: string[] = [];
  for (const segment of [...(path.startsWith("/") ? [] : segmentsOf(base)), ...segmentsOf(path)]) {
    if (segment === "..") segments.pop();
    else if (segment !== ".") segments.push(segment);
  }
  return `/${segments.join("/")}`;
}

/** The parent of `/shop/web` is `/shop`. The root is its own parent. */
export function parentOf(id: PathId): PathId {
  return id.slice(0, id.lastIndexOf("/")) || ROOT;
}

export function lastSegment(id: string): string | undefined {
  return segmentsOf(id).at(-1);
}

/** The first segment: `shop` for `/shop/web`. */
export function topLevelNameOf(id: PathId): string | undefined {
  return segmentsOf(id)[0];
}

export function isTopLevel(id: PathId): boolean {
  return segmentsOf(id).length === 1;
}

/** All ancestors, from the parent up to `/`. */
export function parentsOf(id: PathId): readonly PathId[] {
  const segments = segmentsOf(id);
  return segments.map((_, index) => `/${segments.slice(0, segments.length - 1 - index).join("/")}`);
}

/** True for the group itself and for all its descendants. */
export function isWithin(id: PathId, group: PathId): boolean {
  return group === ROOT || id === group || id.startsWith(`${group}/`);
}

/** A DNS label. */
export const dnsLabel = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;

/** A hostname such as `web` or `v1.web`. */
function isHostname(segment: string): boolean {
  return segment.split(".").every((part) => dnsLabel.test(part));
}

/** The schema's rule for ids. It allows `..` and repeated slashes. */
export function isValidPath(path: string): boolean {
  return segmentsOf(path).every((segment) => segment === ".." || isHostname(segment));
}

/** The rule for an id or a dependency before `.` and `..` are resolved. */
export function hasPathSegments(path: string): boolean {
  return segmentsOf(path).every((segment) => segment === "." || segment === ".." || isHostname(segment));
}

/** Converts `/shop/web` to `web.shop`. */
export function hostNameOf(id: PathId): string {
  return id
    .split("/")
    .filter((part) => part !== "")
    .reverse()
    .join(".");
}

/** The names of a service other than its path: its tasks' name `db.shop`, and their ids' prefix `shop_db`. */
export function aliasesOf(id: PathId): readonly string[] {
  return [hostNameOf(id), id.slice(1).replaceAll("/", "_")];
}
