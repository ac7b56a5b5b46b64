// The page that visitors get while a service has the label TEPUI_MAINTENANCE.
import { MAINTENANCE_PATH } from "../../discovery/site-labels.ts";
import { MAINTENANCE_RETRY_SECONDS } from "./limits.ts";

const DEFAULT_TEXT = "This site is down for maintenance. Please try again later.";

export const MAINTENANCE_HEADERS = {
  "content-type": "text/html; charset=utf-8",
  "cache-control": "no-store",
  "retry-after": String(MAINTENANCE_RETRY_SECONDS),
};

/** @param url the request's target, with the visitor's query */
export function maintenancePage(url: string): string {
  const [encoded = ""] = url.slice(MAINTENANCE_PATH.length).split("?");
  const text = Buffer.from(encoded, "base64url").toString() || DEFAULT_TEXT;
  return `<!doctype html>
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>Maintenance</title>
<p style="max-width: 36em; margin: 20vh auto; padding: 1em; font: 1.25em system-ui; white-space: pre-line">${text.replaceAll(/[&<>]/g, (character) => `&#${character.codePointAt(0)};`)}</p>
`;
}
