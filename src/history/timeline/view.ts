// The `timeline` and `marks` views: the marks that a user may view, searched, folded and paged.

import type { ReadFilter } from "../../state/read-filter.ts";
import type { HistoryReader } from "../history-reader.ts";
import { MARKS_FOLDED_MAX, MARKS_PER_RESPONSE_MAX } from "../limits.ts";
import { downsampleMarks, foldMarks, parentKey, REPEAT_GAP_MS, repeatKey } from "./fold.ts";
import { countOf, type LogPosition, type Mark, markText } from "./model.ts";
import { nameMatcher } from "./name-matcher.ts";

export interface MarkSource {
  readonly reader: Pick<HistoryReader, "marksBySegment" | "now">;
  readonly filter: ReadFilter | null;
}

export interface TimelineQuery {
  /** The first log index and the first wall time. */
  readonly from: LogPosition;
  /** The last wall time. */
  readonly to: number;
  /** The last log index, for paging. */
  readonly before: number;
  readonly search: string;
  readonly isProblemsOnly: boolean;
  readonly isChangesOnly: boolean;
  readonly limit: number;
  /** The number of lines after `to` to return as well. */
  readonly later: number;
}

export type Timeline = Awaited<ReturnType<typeof timelineView>>;
export type TimelineLine = ReturnType<typeof toDetailedLine>;

export async function timelineView(source: MarkSource, query: TimelineQuery) {
  const { from, to, later } = query;
  const before = Math.min(query.before, source.reader.now().index);
  const select = markSelector(source.filter, query);
  const earlier = await readPage(
    marksBetween(source, from, { index: before, wall: to }),
    query.limit,
    select,
  );
  const following = await readPage(
    source.reader.marksBySegment(to, Infinity, "oldest-first"),
    later,
    (marks) => select(marks.filter(({ wall }) => wall > to)),
  );
  const older = new Map(earlier.beyond.toReversed().map((mark) => [repeatKey(mark), mark.wall]));
  return {
    /** The last log index that was searched. */
    index: before,
    lines: foldMarks(earlier.marks).map((mark) => {
      const line = toDetailedLine(mark);
      /** The repeats began on an older page, so `first` is not their start. */
      const hasEarlier = line.first.wall - (older.get(repeatKey(mark)) ?? -Infinity) <= REPEAT_GAP_MS;
      return { ...line, hasEarlier };
    }),
    /** The `before` of the next page; null at the start of the log. */
    older: earlier.beyond[0]?.index ?? null,
    later: foldMarks(following.marks.toReversed()).map(toDetailedLine),
  };
}

/** Yields the marks by segment, newest first. Both ends are included. */
export async function* marksBetween(
  { reader }: MarkSource,
  from: LogPosition,
  to: LogPosition,
): AsyncGenerator<readonly Mark[]> {
  const isInRange = ({ wall, index }: Mark): boolean =>
    wall >= from.wall && wall <= to.wall && index >= from.index && index <= to.index;
  for await (const marks of reader.marksBySegment(from.wall, to.wall, "newest-first")) {
    yield marks.filter(isInRange).reverse();
    if ((marks[0]?.index ?? Infinity) < from.index) return;
  }
}

/**
 * Reads marks until they make `limit` lines. A log entry is never split between pages.
 * @returns the page's marks, and those beyond it that are close enough to be repeats of them
 */
async function readPage(
  segments: AsyncIterable<readonly Mark[]>,
  limit: number,
  select: (marks: readonly Mark[]) => readonly Mark[],
): Promise<{ readonly marks: readonly Mark[]; readonly beyond: readonly Mark[] }> {
  const marks: Mark[] = [];
  const beyond: Mark[] = [];
  const keys = new Set<string>();
  if (limit === 0) return { marks, beyond };
  for await (const segment of segments)
    for (const mark of select(segment)) {
      keys.add(lineKey(mark));
      const isFull = keys.size > Math.min(limit, MARKS_PER_RESPONSE_MAX) || marks.length >= MARKS_FOLDED_MAX;
      (isFull && mark.index !== marks.at(-1)?.index ? beyond : marks).push(mark);
      const distanceMs = Math.abs(mark.wall - (beyond[0]?.wall ?? mark.wall));
      if (distanceMs > REPEAT_GAP_MS || beyond.length >= MARKS_FOLDED_MAX) return { marks, beyond };
    }
  return { marks, beyond };
}

/** Approximates the line into which the mark is folded. */
function lineKey(mark: Mark): string {
  const { outage, subject, parent, action } = mark;
  if (outage !== undefined) return outage.agentId;
  return subject.type === "agent" || parent !== undefined ? `${parentKey(mark)} ${action}` : repeatKey(mark);
}

/** Selects the marks that the user may view, and removes from them what the user may not. */
export function markSelector(
  filter: ReadFilter | null,
  { search = "", isProblemsOnly, isChangesOnly }: Partial<TimelineQuery> = {},
): (marks: readonly Mark[]) => readonly Mark[] {
  const matches = nameMatcher(search);
  const isProblem = ({ severity, outage }: Mark): boolean =>
    severity === "critical" || severity === "warning" || outage !== undefined;
  return (marks) =>
    marks
      .filter(
        (mark) =>
          (!isProblemsOnly || isProblem(mark)) &&
          (!isChangesOnly || mark.change !== undefined) &&
          filter?.at(mark.wall).canViewMark(mark.access) !== false,
      )
      .map((mark) => withVisibleValues(withDetail(mark, filter), filter))
      .filter((mark) => matches === null || matches(searchText(mark)));
}

function withDetail(mark: Mark, filter: ReadFilter | null): Mark {
  const { restricted } = mark;
  const isAllowed =
    restricted !== undefined && filter?.at(mark.wall).canViewMark(restricted.access) !== false;
  return isAllowed ? { ...mark, detail: restricted.detail } : mark;
}

function withVisibleValues(mark: Mark, filter: ReadFilter | null): Mark {
  const { change, subject, wall } = mark;
  if (change?.fields === undefined) return mark;
  const isRedacted = filter?.at(wall).isRedacted(`/${subject.name}`) === true;
  const fields = change.fields.map(({ isConfidential, ...each }) =>
    isConfidential && isRedacted ? { field: each.field } : each,
  );
  return { ...mark, change: { ...change, fields } };
}

function searchText(mark: Mark): string {
  return [markText(mark), mark.subject.id, mark.parent?.name, mark.detail, ...(mark.names ?? [])].join(" ");
}

function toLine(mark: Mark) {
  const { index, wall, kind, severity, subject, action, by = null, detail = null, repeats } = mark;
  const first = repeats?.first ?? { index, wall };
  const text = markText(mark);
  return { index, wall, kind, text, severity, subject, action, by, detail, count: countOf(mark), first };
}

/** @param mark from a `markSelector` */
export function toDetailedLine(mark: Mark) {
  return { ...toLine(mark), change: mark.change ?? null };
}

export interface MarksQuery {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  /** Returns the newest marks instead of a sample of the period. */
  readonly isNewest: boolean;
}

/** Repeats are not folded, so that the slider shows when each one happened. Oldest first. */
export async function marksView({ reader, filter }: MarkSource, { from, to, limit, isNewest }: MarksQuery) {
  const count = Math.min(limit, MARKS_PER_RESPONSE_MAX);
  const select = markSelector(filter);
  const isShown = ({ wall, outage }: Mark): boolean =>
    wall >= from && wall <= to && (outage === undefined || outage.effect === "unreachable");
  const segments: (readonly Mark[])[] = [];
  let total = 0;
  for await (const marks of reader.marksBySegment(from, to, "newest-first")) {
    const visible = select(marks.filter(isShown));
    segments.push(visible);
    total += visible.length;
    if (isNewest && total >= count) break;
  }
  const all = segments.reverse().flat();
  return {
    marks: (isNewest ? all.slice(Math.max(0, total - count)) : downsampleMarks(all, count)).map(toLine),
  };
}
