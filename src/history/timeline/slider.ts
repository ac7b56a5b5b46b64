// The `marks` view, which the time slider draws. It is the only view that may sample.
import { pushAll } from "../../kernel/lists.ts";
import { MARKS_FOLDED_MAX, MARKS_PER_RESPONSE_MAX, SUMMARIES_SAMPLED_MAX } from "../limits.ts";
import { LOG_END, LOG_START, overlaps, type Segments } from "../segments.ts";
import { downsampleMarks } from "./fold.ts";
import type { Mark } from "./model.ts";
import { type MarkSource, markSelector, marksBetween, toLine } from "./view.ts";

interface MarksQuery {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  /** Returns the newest marks instead of a sample of the period. */
  readonly isNewest: boolean;
}

type Select = (marks: readonly Mark[]) => readonly Mark[];

/** Repeats are not folded, so that the slider shows when each one happened. Oldest first. */
export async function marksView(source: MarkSource, query: MarksQuery) {
  const { from, to } = query;
  const selectVisible = markSelector(source.filter);
  const isShown = ({ wall, outage }: Mark): boolean =>
    wall >= from && wall <= to && (outage === undefined || outage.effect === "unreachable");
  const { marks, isSample } = await (query.isNewest ? newestMarks : sampleMarks)(
    source,
    { ...query, limit: Math.min(query.limit, MARKS_PER_RESPONSE_MAX) },
    (all) => selectVisible(all.filter(isShown)),
  );
  return { marks: marks.map(toLine), isSample };
}

async function newestMarks(source: MarkSource, { to, limit }: MarksQuery, select: Select) {
  const found: Mark[] = [];
  for await (const marks of marksBetween(
    source,
    { from: LOG_START, to: { ...LOG_END, wall: to } },
    "marks",
  )) {
    pushAll(found, select(marks));
    if (found.length >= limit) break;
  }
  return { marks: found.slice(0, limit).reverse(), isSample: false };
}

/** Reads only the cache, and only the summaries of older segments, because the web UI repeats this every second. */
async function sampleMarks(
  { reader: { segments } }: MarkSource,
  { from, to, limit }: MarksQuery,
  select: Select,
) {
  const inRange = segments.list().filter((each) => overlaps(each, from, to));
  const lists: (readonly Mark[])[] = [];
  let [read, isPartial] = [0, !isIndexedSince(segments, from)];
  const stride = Math.ceil(inRange.length / SUMMARIES_SAMPLED_MAX);
  for (const [position, found] of [...inRange.entries()].reverse()) {
    const all = read < MARKS_FOLDED_MAX ? await segments.cachedMarks(found, "marks") : null;
    const marks = all ?? (position % stride === 0 ? await segments.cachedMarks(found, "summary") : null);
    const visible = select(marks ?? []);
    // Otherwise, the segments that were read in full would take most of the sample.
    lists.push(
      visible.length > limit ? downsampleMarks(visible, Math.ceil(limit / inRange.length)) : visible,
    );
    read += all?.length ?? 0;
    isPartial ||= all === null || visible.length > limit;
  }
  const marks = lists.reverse().flat();
  return { marks: downsampleMarks(marks, limit), isSample: isPartial || marks.length > limit };
}

function isIndexedSince(segments: Segments, wall: number): boolean {
  const afterGap = segments.list().findLast(({ first }, i, all) => all[i - 1]?.last !== first - 1);
  return (
    afterGap === undefined ||
    afterGap.wallMin < wall ||
    afterGap.first <= (segments.start()?.first ?? Infinity)
  );
}
