// Redacts the URIs of files to fetch, which can contain passwords or tokens.
import type { CommandInfo } from "./types.ts";

/** Removes the user, password and query, for display and logs. */
export function redactUri(value: string): string {
  const address = splitUri(value);
  if (address === null) return value.trim();
  const { scheme, path, query } = address;
  return `${scheme}${path}${query === "" ? "" : "?…"}`;
}

/** Returns the command with its URIs redacted. */
export function redactCommandUris(command: CommandInfo): CommandInfo {
  if (command.uris === undefined) return command;
  return { ...command, uris: command.uris.map((uri) => ({ ...uri, value: redactUri(uri.value) })) };
}

/** Returns null for a local path, which has no secrets and may contain any of these characters. */
export function splitUri(value: string): { scheme: string; path: string; query: string } | null {
  const text = value.trim();
  const match = /^(?!file:)([a-z][a-z0-9+.-]*:\/\/)([^?#]*)(.*)$/is.exec(text);
  if (match === null) return null;
  const [, scheme = "", location = "", query = ""] = match;
  // A slash in the password makes the URL invalid, but the password must still be removed.
  const userinfo = URL.canParse(text) ? /^[^/]*@/ : /^.*@/s;
  return { scheme, path: location.replace(userinfo, ""), query };
}
