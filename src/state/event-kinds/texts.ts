// Formatting helpers for event descriptions.
import type { Millis } from "../../kernel/ids.ts";
import type { RecordedPolicy } from "../policy.ts";

/** Longer list-valued settings are printed as a count. */
const ITEMS_LISTED_MAX = 16;

/** Prints raw milliseconds since the epoch, because the core has no date formatting. */
export function timeText(millis: number): string {
  return millis >= Number.MAX_SAFE_INTEGER ? "forever" : `${millis}`;
}

export function untilText(refuseUntil: number | null): string {
  return refuseUntil === null ? "" : `, filtered until ${timeText(refuseUntil)}`;
}

export function quote(message: string): string {
  return JSON.stringify(message.length > 200 ? `${message.slice(0, 200)}…` : message);
}

/** `roleSorter "random", offerTimeoutMs 5000` */
export function settingsText(settings: RecordedPolicy): string {
  return Object.entries(settings).map(settingText).join(", ");
}

/** Formats the value as JSON, or as a count if it is a long list. */
function settingText([name, value]: readonly [string, unknown]): string {
  const isLong = Array.isArray(value) && value.length > ITEMS_LISTED_MAX;
  return `${name} ${isLong ? `(${value.length} items)` : JSON.stringify(value)}`;
}

export function refuseUntilOnWallClock<E extends { readonly refuseUntil: Millis | null }>(
  event: E,
  toWall: (time: Millis) => Millis,
): E {
  return event.refuseUntil === null ? event : { ...event, refuseUntil: toWall(event.refuseUntil) };
}
