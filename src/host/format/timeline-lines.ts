// Formats the lines of the timeline for `tepui events`, `tepui why` and the debugger.

import { formatFieldChange } from "../../frameworks/shared/definitions/diff-fields.ts";
import type { LastChange, Regression, TimelineLine } from "../../history/index.ts";
import { listedAt } from "../../history/timeline/model.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";

export type { LastChange, Regression, Timeline, TimelineLine } from "../../history/index.ts";

export function eventLine(line: TimelineLine): string {
  const { count, first } = line;
  const { wall, index } = listedAt(line, first);
  const period =
    index === line.index ? `since ${formatSecond(first.wall)}` : `until ${formatSecond(line.wall)}`;
  const repeats = count > 1 ? `, ${count} times ${period}` : "";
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

export function regressionLines(regression: Regression): readonly string[] {
  const { firstFailure: first, launchedAt, isSameInstance, differences, candidates, notes } = regression;
  const heading = isSameInstance
    ? "That instance had worked. Changes since its launch"
    : "Differences from the last instance that worked, launched";
  const others = candidates.flatMap((line) => [eventLine(line), ...fieldLines(line)]);
  return [
    `First failure: ${first.text}, at ${formatSecond(first.wall)} (entry ${first.index})`,
    `${heading} at ${formatSecond(launchedAt)}:${differences.length === 0 ? " none found" : ""}`,
    ...differences.map(({ change, ...field }) => {
      const origin =
        change &&
        ` (${change.action}${change.by ? ` by ${change.by}` : ""}, at ${formatSecond(change.wall)})`;
      return `    ${formatFieldChange(field)}${origin ?? ""}`;
    }),
    ...(others.length === 0 ? [] : ["Other changes shortly before, which may be unrelated:"]),
    ...others.map((line) => `    ${line}`),
    ...notes,
  ];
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
