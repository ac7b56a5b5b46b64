// Redacts the URIs of files to fetch, which can contain passwords or tokens.
import type { CommandInfo } from "./types.ts";

/** Removes the user, password and query, for display and logs. */
export function shownUri(value: string): string {
  const address = addressOf(value);
  if (address === null) return value.trim();
  const { scheme, path, query } = address;
  return `${scheme}${path}${query === "" ? "" : "?…"}`;
}

/** Returns the command with its URIs redacted. */
export function shownCommand(command: CommandInfo): CommandInfo {
  if (command.uris === undefined) return command;
  return { ...command, uris: command.uris.map((uri) => ({ ...uri, value: shownUri(uri.value) })) };
}

/** Returns null for a local path, which has no secrets and may contain any of these characters. */
export function addressOf(value: string): { scheme: string; path: string; query: string } | null {
  const text = value.trim();
  const match = /^(?!file:)([a-z][a-z0-9+.-]*:\/\/)([^?#]*)(.*)$/is.exec(text);
  if (match === null) return null;
  const [, scheme = "", place = "", query = ""] = match;
  // A slash in the password makes the URL invalid, but the password must still be removed.
  const userinfo = URL.canParse(text) ? /^[^/]*@/ : /^.*@/s;
  return { scheme, path: place.replace(userinfo, ""), query };
}
