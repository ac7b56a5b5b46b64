// Reads the pages of the web UI's timeline.
import type { Timeline, TimelineLine } from "../../host/format/timeline-lines.ts";
import { pushAll } from "../../kernel/lists.ts";
import { printNotice } from "../output/terminal.ts";

type Query = Readonly<Record<string, string>>;

/** The most that the masters return at once. */
const PAGE_LINES = 500;

export interface TimelineRange {
  /** Oldest first. */
  readonly lines: readonly TimelineLine[];
  /** The last log index that was searched. */
  readonly index: number;
  readonly hasOlder: boolean;
}

/** Returns the newest `limit` lines. @throws Error if the master would ignore the query */
export async function fetchTimeline(
  get: (view: "timeline", query: Query) => Promise<unknown>,
  query: Query,
  limit = Infinity,
): Promise<TimelineRange> {
  const fetchPage = async (paging: Query) => {
    const page = (await get("timeline", { ...query, ...paging, limit: `${PAGE_LINES}` })) as Timeline;
    for (const { first, last } of page.missing ?? [])
      printNotice(`this copy of the log lacks entries ${first} to ${last}, so their events are not listed`);
    return page;
  };
  let page = await fetchPage({});
  const [lines, { index }] = [[...page.lines], page];
  while (page.older !== null && lines.length < limit) {
    page = await fetchPage({ before: `${page.older}` });
    pushAll(lines, page.lines);
  }
  return {
    lines: lines.slice(0, limit).reverse(),
    index,
    hasOlder: page.older !== null || lines.length > limit,
  };
}
