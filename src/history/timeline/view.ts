// The `timeline` view: the marks that a user may view, searched, folded and paged.

import { listNames } from "../../kernel/text/list-names.ts";
import type { ReadFilter } from "../../state/read-filter.ts";
import type { HistoryReader } from "../history-reader.ts";
import { MARKS_FOLDED_MAX, MARKS_PER_RESPONSE_MAX } from "../limits.ts";
import { type ListedSegment, LOG_END, type Period } from "../segments.ts";
import { foldMarks, parentKey, REPEAT_GAP_MS, repeatKey } from "./fold.ts";
import { countOf, type LogPosition, type Mark, markText, type WorkloadChange } from "./model.ts";
import { nameMatcher } from "./name-matcher.ts";
import { canViewSecret } from "./secret-marks.ts";
import { atPath } from "./subjects.ts";

export interface MarkSource {
  readonly reader: Pick<HistoryReader, "segments" | "now">;
  readonly filter: ReadFilter | null;
  /** Called with the log index that a search has reached. Throws to cancel the search. */
  readonly onProgress?: ((index: number) => void) | undefined;
}

export interface TimelineQuery {
  /** The first log index and the first wall time. */
  readonly from: LogPosition;
  /** The last wall time. */
  readonly to: number;
  /** The last log index, for paging. */
  readonly before: number;
  readonly search: string;
  readonly isWholeWords?: boolean;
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
    marksBetween(
      source,
      { from, to: { index: before, wall: to } },
      query.isChangesOnly ? "summary" : "marks",
    ),
    query.limit,
    select,
  );
  const following = await readPage(marksAfter(source, to), later, select);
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
    /** The entries of this page that the log lacks, so that their events are not listed. */
    missing: missingBetween(source, { ...from, index: earlier.beyond[0]?.index ?? from.index }, before),
  };
}

function missingBetween({ reader: { segments } }: MarkSource, from: LogPosition, before: number) {
  const endOf = (last: number) => segments.list().find(({ first }) => first > last)?.wallMin ?? Infinity;
  return segments
    .missing()
    .filter(({ first, last }) => first <= before && last >= from.index && endOf(last) >= from.wall);
}

/** Yields the marks by segment, newest first. @param part the summaries are enough to find changes */
export async function* marksBetween(
  { reader: { segments }, onProgress }: MarkSource,
  { from, to }: Period,
  part: "marks" | "summary",
): AsyncGenerator<readonly Mark[]> {
  const isInRange = ({ wall, index }: Mark): boolean =>
    wall >= from.wall && wall <= to.wall && index >= from.index && index <= to.index;
  for await (const found of segments.newestFirst({ from, to })) {
    onProgress?.(found.first);
    yield (await segments.marks(found, part)).filter(isInRange).reverse();
  }
}

/** Yields the marks by segment, oldest first. */
async function* marksAfter(
  { reader: { segments }, onProgress }: MarkSource,
  wall: number,
): AsyncGenerator<readonly Mark[]> {
  if (wall === Infinity) return;
  const later: ListedSegment[] = [];
  for await (const found of segments.newestFirst({ from: { index: 0, wall }, to: LOG_END }))
    later.push(found);
  for (const found of later.reverse()) {
    onProgress?.(found.first);
    yield (await segments.marks(found, "marks")).filter((mark) => mark.wall > wall);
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
  { search = "", isWholeWords, isProblemsOnly, isChangesOnly }: Partial<TimelineQuery> = {},
): (marks: readonly Mark[]) => readonly Mark[] {
  const matches = nameMatcher(search, isWholeWords);
  const isProblem = ({ severity, outage }: Mark): boolean =>
    severity === "critical" || severity === "warning" || outage !== undefined;
  return (marks) =>
    marks
      .filter(
        (mark) =>
          (!isProblemsOnly || isProblem(mark)) &&
          (!isChangesOnly || mark.change !== undefined) &&
          (mark.subject.type !== "secret" || canViewSecret(filter, mark.subject.id)) &&
          filter?.at(mark.wall).canViewMark(mark.access) !== false,
      )
      .map((mark) => withVisibleValues(withDetail(mark, filter), filter))
      .filter((mark) => matches === null || matches(searchText(mark)));
}

function withDetail(mark: Mark, filter: ReadFilter | null): Mark {
  const { restricted, users } = mark;
  const names = users && visibleNames(users, filter);
  if (names?.length)
    return { ...mark, names, detail: [mark.detail ?? [], `used by ${listNames(names)}`].flat().join(", ") };
  const isAllowed =
    restricted !== undefined && filter?.at(mark.wall).canViewMark(restricted.access) !== false;
  return isAllowed ? { ...mark, detail: restricted.detail } : mark;
}

function withVisibleValues(mark: Mark, filter: ReadFilter | null): Mark {
  const { change, subject, wall } = mark;
  if (change?.fields === undefined) return mark;
  const isRedacted = filter?.at(wall).isRedacted(`/${subject.name}`) === true;
  return { ...mark, change: { ...change, fields: visibleFields(change.fields, isRedacted) } };
}

export function visibleFields(fields: NonNullable<WorkloadChange["fields"]>, isRedacted: boolean) {
  return fields.map(({ isConfidential, ...each }) =>
    isConfidential && isRedacted ? { field: each.field } : each,
  );
}

export function visibleNames(paths: readonly string[], filter: ReadFilter | null): readonly string[] {
  return paths
    .filter((path) => filter?.canViewMark(atPath("service", path).access) !== false)
    .map((path) => path.slice(1));
}

function searchText(mark: Mark): string {
  return [markText(mark), mark.subject.id, mark.parent?.name, mark.detail, ...(mark.names ?? [])].join(" ");
}

export function toLine(mark: Mark) {
  const { index, wall, kind, severity, subject, action, by = null, detail = null, repeats } = mark;
  const first = repeats?.first ?? { index, wall };
  const text = markText(mark);
  return { index, wall, kind, text, severity, subject, action, by, detail, count: countOf(mark), first };
}

/** @param mark from a `markSelector` */
export function toDetailedLine(mark: Mark) {
  return { ...toLine(mark), change: mark.change ?? null };
}
