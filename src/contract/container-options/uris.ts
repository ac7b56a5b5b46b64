// Interprets a CommandInfo.URI: its source, and its file name in the sandbox.
import { splitUri } from "../redact-uri.ts";
import type { CommandInfoURI } from "../types.ts";

export type Source =
  | { readonly kind: "web"; readonly url: URL }
  /** A file on the agent's machine. */
  | { readonly kind: "file"; readonly path: string };

/** @throws Error whose message does not include the URI */
export function parseSource(value: string): Source {
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(value)?.[1]?.toLowerCase();
  if (scheme === "http" || scheme === "https") {
    if (!URL.canParse(value)) throw new Error("not a valid URL");
    return { kind: "web", url: new URL(value) };
  }
  if (scheme !== undefined && scheme !== "file") {
    throw new Error(`the scheme "${scheme}" is not supported: use http, https, file or an absolute path`);
  }
  const path = value.replace(/^file:\/\/(?:localhost(?=\/))?/i, "");
  if (!path.startsWith("/")) throw new Error("a path on the agent must be absolute");
  return { kind: "file", path };
}

/** Returns the host path that the URI names; undefined for a download, and for a URI that the fetcher rejects. */
export function localPath(value: string): string | undefined {
  try {
    const source = parseSource(value.trim());
    return source.kind === "file" ? source.path : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the path relative to the sandbox. As in Mesos, the default is everything after the last slash, including a
 * query.
 * @throws Error if the URI has no file name
 */
export function outputPath(uri: CommandInfoURI): string {
  if (uri.output_file !== undefined && uri.output_file !== "") return uri.output_file;
  const value = uri.value.trim();
  const path = value.replace(/^[a-z][a-z0-9+.-]*:\/\//i, "");
  const name = path.includes("/") ? path.slice(path.lastIndexOf("/") + 1) : "";
  if (name === "") throw new Error("the URI has no file name: set output_file");
  return name;
}

/** Whether the file's extension is one that the fetcher extracts. */
export function isArchive(name: string): boolean {
  return /\.(?:tar|tgz|tbz2|txz|zip|gz|tar\.(?:bz2|xz))$/.test(name);
}

/** Redacts the URI's query from a message. The query can appear there as part of the file name. */
export function redactQuery(message: string, value: string): string {
  const query = splitUri(value)?.query ?? "";
  const name = query.slice(query.lastIndexOf("/") + 1);
  return [query, name].reduce(
    (text, secret) => (secret === "" ? text : text.replaceAll(secret, "…")),
    message,
  );
}

/**
 * Whether a symlink in an archive stays in the sandbox.
 * Allows `..` only at the start of the target, where it ascends through real directories. After a component that may
 * itself be a symlink, its destination is unknown.
 */
export function staysInside(link: readonly string[], target: string): boolean {
  const parts = target.split("/").filter((part) => part !== "" && part !== ".");
  const ups = parts.findIndex((part) => part !== "..");
  const upward = ups < 0 ? parts.length : ups;
  return !target.startsWith("/") && upward < link.length && !parts.slice(upward).includes("..");
}
