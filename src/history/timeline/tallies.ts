// Combines the details of folded marks, so that a line does not attribute all of them to the place and cause of one.
import { MARK_DETAILS_LISTED_MAX } from "../limits.ts";
import { countOf, type Mark, type Tally } from "./model.ts";

/** @param marks newest first @param total the sum of their counts */
export function combineDetails(
  marks: readonly [Mark, ...Mark[]],
  total: number,
): Pick<Mark, "detail" | "tallies"> {
  const [detail, host] = [tallyOf(marks, "detail"), tallyOf(marks, "host")];
  const isUniform = (tally: Tally) => tally.every(([, count]) => count === total);
  if (isUniform(detail) && isUniform(host)) return {};
  const latest = marks[0].tallies?.latest ?? marks[0].detail;
  const tallies = { detail, host, latest };
  if (isUniform(detail)) return { tallies };
  if (detail.length <= MARK_DETAILS_LISTED_MAX) return { tallies, detail: tallyText(detail, total, "; ") };
  const parts = [hostsText(marks), latest && `the latest: ${latest}`];
  return { tallies, detail: parts.filter(Boolean).join("; ") };
}

/** Such as "on a1 (6 times), a2 (6 times)". Empty if the marks have no host. */
export function hostsText(marks: readonly Mark[]): string {
  const tally = tallyOf(marks, "host");
  const total = marks.reduce((sum, mark) => sum + countOf(mark), 0);
  return tally.length === 0 ? "" : `on ${tallyText(tally, total, ", ")}`;
}

function tallyOf(marks: readonly Mark[], field: "detail" | "host"): Tally {
  const counts = new Map<string, number>();
  for (const mark of marks)
    for (const [value, count] of mark.tallies?.[field] ?? [[mark[field], countOf(mark)] as const])
      if (value !== undefined) counts.set(value, (counts.get(value) ?? 0) + count);
  return [...counts].sort(([, a], [, b]) => b - a);
}

function tallyText(tally: Tally, total: number, separator: string): string {
  const listed = tally.slice(0, MARK_DETAILS_LISTED_MAX);
  const rest = listed.reduce((left, [, count]) => left - count, total);
  const parts = listed.map(([value, count]) =>
    count === 1 || count === total ? value : `${value} (${count} times)`,
  );
  return [...parts, ...(rest > 0 ? [`and ${rest} more`] : [])].join(separator);
}
