// Formats an event as one line of text, as `tepui log cat` prints it.
import { EVENT_KINDS } from "../state/event-kinds/index.ts";
import type { Event } from "../state/events.ts";

/** `TaskLaunched t1 of f-0001 on a-S0 with cpus:1; mem:32`; control characters are escaped, so it is one line. */
export function describeEvent(event: Event): string {
  const describe = EVENT_KINDS[event.kind].text as (event: Event) => string;
  const by = event.askedBy === undefined ? "" : ` (by ${event.askedBy})`;
  return escapeControls(`${event.kind} ${describe(event)}${by}`);
}

function escapeControls(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what this looks for
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
