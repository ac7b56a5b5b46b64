// The list of paths that a mounted directory keeps out of its uploads, in the syntax of .dockerignore.
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { ifMissing } from "../../../../../kernel/errors.ts";

export const IGNORE_FILE = ".tepuiignore";

interface Pattern {
  readonly isException: boolean;
  /** One for each name. Null stands for any number of directories. */
  readonly names: readonly (RegExp | null)[];
}

export interface IgnoreList {
  /** A directory is kept if an exception may apply to something in it. */
  ignores(relative: string, isDirectory: boolean): boolean;
}

/** @param kept a relative path that is never ignored */
export function readIgnoreList(directory: string, kept?: string, file = IGNORE_FILE): IgnoreList {
  const text = readIfPresent(`${directory}/${file}`);
  if (text === undefined) return { ignores: () => false };
  const lines = text.split("\n").map((line) => line.trim());
  const exceptions = kept === undefined ? [] : [`!${kept.replace(/[*?[\\]/g, "\\$&")}`];
  const patterns = [...lines.filter((line) => line !== "" && !line.startsWith("#")), ...exceptions].map(
    (line) => parse(file, line),
  );
  return { ignores: (relative, isDirectory) => isIgnored(patterns, relative.split("/"), isDirectory) };
}

function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    return ifMissing(error);
  }
}

function parse(file: string, line: string): Pattern {
  const isException = line.startsWith("!");
  const path = posix.normalize(`/${isException ? line.slice(1).trim() : line}`);
  try {
    // In a name such as `**.log`, the asterisks also match directories.
    const names = path
      .split("/")
      .flatMap((name) => (name === "" ? [] : /^\*\*./.test(name) ? ["**", name.slice(1)] : name));
    return { isException, names: names.map((name) => (name === "**" ? null : toRegExp(name))) };
  } catch {
    throw new Error(`its ${file} has the invalid pattern ${line}`);
  }
}

function toRegExp(name: string): RegExp {
  const source = name.replace(/\*+|\[[^\]]+\]|\\?./gs, (token) => {
    if (token.startsWith("*")) return ".*";
    if (token.startsWith("[")) return token;
    return token === "?" ? "." : token.slice(-1).replace(/[$()*+.?[\\\]^{|}]/, "\\$&");
  });
  return new RegExp(`^${source}$`, "s");
}

/** The last pattern that matches decides. */
function isIgnored(patterns: readonly Pattern[], path: readonly string[], isDirectory: boolean): boolean {
  const last = patterns.findLast(({ isException, names }) =>
    matches(names, path, isException && isDirectory),
  );
  return last?.isException === false;
}

/** Whether the pattern matches the path or an ancestor. @param orBelow or could match something below the path */
function matches([first, ...others]: Pattern["names"], path: readonly string[], orBelow: boolean): boolean {
  if (first === undefined) return true;
  const [name, ...rest] = path;
  if (name === undefined) return orBelow;
  if (first === null) return matches(others, path, orBelow) || matches([first, ...others], rest, orBelow);
  return first.test(name) && matches(others, rest, orBelow);
}
