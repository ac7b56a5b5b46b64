// Formats the lines of the timeline for `tepui events`, `tepui why` and the debugger.
import { formatFieldChange } from "../../frameworks/shared/definitions/diff-fields.ts";
import type { LastChange, TimelineLine } from "../../history/index.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";

export type { LastChange, Timeline, TimelineLine } from "../../history/index.ts";

export function eventLine(line: TimelineLine): string {
  const { wall, index, count, first } = line;
  const repeats = count > 1 ? `, ${count} times since ${formatSecond(first.wall)}` : "";
  return `${formatSecond(wall)}  ${index}  ${line.text}${repeats}${detailOf(line)}`;
}

export function fieldLines({ change }: TimelineLine): readonly string[] {
  const { fields = [], unlisted = 0 } = change ?? {};
  const more = unlisted === 0 ? [] : [`and ${formatCount(unlisted, "more field")}`];
  return [...fields.map(formatFieldChange), ...more].map((text) => `    ${text}`);
}

/** @param isWorkload whether the subject is known to have a definition */
export function lastChangeLines(last: LastChange | undefined, isWorkload = false): readonly string[] {
  if (last === undefined) return [];
  if (last.changes.length === 0 && isWorkload)
    return [`Last change: none since ${formatSecond(last.since)}, where the history starts.`];
  return last.changes.flatMap((line, i) => [
    `Last change${i === 0 ? "" : " of the definition"}: ${line.text}${detailOf(line)}, at ${formatSecond(line.wall)} (entry ${line.index})`,
    ...fieldLines(line),
  ]);
}

/** For the JSON form of a report. */
export function lastChangeFields(last: LastChange | undefined): object {
  return last === undefined || last.changes.length === 0 ? {} : { lastChanges: last.changes };
}

/** A name may be unknown because its workload was deleted. */
export function withLastChange(error: Error, last: LastChange | undefined): Error {
  return new Error([error.message, ...lastChangeLines(last)].join("\n"), { cause: error });
}

/** The detail of a change only summarizes its fields. */
function detailOf({ detail, change }: TimelineLine): string {
  return detail === null || (change?.fields?.length ?? 0) > 0
    ? ""
    : ` (${detail.trim().replace(/\s*\n\s*/g, " ")})`;
}

function formatSecond(wall: number): string {
  return `${formatTimestamp(wall).slice(0, 19)}Z`;
}
