// Log positions and times as the values of flags.
import { InvalidArgumentError } from "commander";
import { type LogPosition, POSITION_FORMATS, parsePosition } from "../../host/log-position/parse.ts";
import { resolveTime } from "../../host/log-position/resolve.ts";
import { localTimeZone } from "../../host/node/time-zone.ts";

export { type LogPosition, POSITION_FORMATS };

/** @throws InvalidArgumentError that lists the accepted formats */
export function parseLogPosition(text: string): LogPosition {
  const position = parsePosition(text);
  if (position.ok) return position.value;
  throw new InvalidArgumentError(`It must be ${POSITION_FORMATS}.`);
}

/** Returns milliseconds since the epoch, or null if the text is not a time. */
export function parseWallTime(text: string, now = Date.now()): number | null {
  const position = parsePosition(text);
  if (!position.ok || position.value.kind === "index" || position.value.kind === "end") return null;
  return resolveTime(position.value, now, localTimeZone());
}
