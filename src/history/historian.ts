// Reads the history: the state at any point in time, the events in a range, and the timeline's marks.
import { contentOf, describeEvent, namesOne, shownEvent } from "../debugger/index.ts";
import { pushAll } from "../kernel/lists.ts";
import type { Entry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";
import { encodeSnapshot } from "../state/snapshot.ts";
import { Cursor } from "./cursor.ts";
import type { CutStretch, Follower } from "./follower.ts";
import { EVENTS_ANSWERED_MAX, MARKS_ANSWERED_MAX, STRETCHES_SEARCHED_MAX } from "./limits.ts";
import { type Mark, thinned } from "./marks.ts";
import type { Shelf, ShelvedStretch } from "./shelf.ts";
import type { LoggedEntry, Stretch } from "./stretch.ts";

export type Moment =
  | { readonly kind: "now" }
  | { readonly kind: "index"; readonly index: number }
  /** Milliseconds since the epoch. Selects the last entry at or before that time. */
  | { readonly kind: "wall"; readonly ms: number };

/** Read it synchronously; do not retain or mutate it. */
export interface Sight {
  readonly state: ClusterState;
  readonly index: number;
  readonly isNow: boolean;
}

export interface ToldEvent {
  readonly index: number;
  readonly wall: number;
  readonly kind: Event["kind"];
  readonly text: string;
}

interface Located {
  readonly stretch: Stretch;
  readonly first: number;
  readonly last: number;
}

/** An encoded snapshot and the entries that follow it. */
export interface LogPart {
  readonly snapshot: Uint8Array;
  readonly entries: readonly Entry[];
}

interface FoundEvents {
  readonly events: readonly ToldEvent[];
  readonly searchedFrom: number;
}

/** The event query as applied to one segment. */
interface Wanted extends Omit<EventQuery, "about"> {
  /** Only events that mention one of these IDs. */
  readonly ids: ReadonlySet<string> | null;
}

interface EventQuery {
  readonly from: Moment;
  readonly to: Moment;
  /** Only events that mention this ID, with or without the cluster ID as a prefix. */
  readonly about: string | null;
  /** Event kinds to exclude. */
  readonly without: ReadonlySet<Event["kind"]>;
  readonly limit: number;
  /** The authorization filter. Without it, all events are visible. */
  readonly isSeen?: (event: Event) => boolean;
}

export class Historian {
  readonly #shelf: Shelf;
  /** Ordered by log position, the newest last. */
  readonly #followers: readonly Follower[];
  #cursor: Cursor | null = null;
  #last: Promise<unknown> = Promise.resolve();

  constructor(shelf: Shelf, followers: readonly Follower[]) {
    this.#shelf = shelf;
    this.#followers = followers;
  }

  now(): Sight {
    const newest = this.#newest();
    return { state: newest.state, index: newest.index, isNow: true };
  }

  /** Returns null if the point in time is before the retained log. @param look must read the state synchronously */
  look<Answer>(moment: Moment, look: (sight: Sight) => Answer): Promise<Answer | null> {
    const newest = this.#newest();
    if (moment.kind === "now" || (moment.kind === "index" && moment.index >= newest.index))
      return Promise.resolve(look(this.now()));
    const answer = this.#last.then(async () => {
      const sight = await this.#sightOf(moment);
      return sight === null ? null : look(sight);
    });
    // Queries run one at a time, because they share the cursor.
    this.#last = answer.catch(() => undefined);
    return answer;
  }

  /** Returns the segment that contains the entry, or null if it is not retained. */
  async stretchWith(index: number): Promise<Located | null> {
    const found = this.#stretches().findLast(({ first }) => first <= index);
    if (found === undefined) return null;
    const stretch = await this.#read(found);
    return stretch === null ? null : { stretch, first: found.first, last: found.last };
  }

  /**
   * Returns the entries after `from`, limited to the newest `eventsMax` events. Null if `from` is before the retained
   * log.
   */
  async part(from: Moment, eventsMax: number): Promise<LogPart | null> {
    const begin = await this.look(from, ({ index }) => index);
    if (begin === null) return null;
    let events = 0;
    const entries: Entry[] = [];
    let first = begin;
    for await (const entry of this.#backTo(begin)) {
      const content = contentOf(entry);
      events += content?.events.length ?? 0;
      first = entry.index - 1;
      if (events > eventsMax) break;
      if (content !== null) entries.push(content);
    }
    const start: Moment = events > eventsMax ? { kind: "index", index: first + 1 } : from;
    const snapshot = await this.look(start, ({ state }) => encodeSnapshot(state));
    return snapshot === null ? null : { snapshot, entries: entries.reverse() };
  }

  /** Returns the oldest segment and the latest state. */
  span(): { readonly first: ShelvedStretch | CutStretch; readonly last: Sight } {
    const [oldest] = this.#stretches();
    return { first: oldest ?? this.#newest().open(), last: this.now() };
  }

  async marks(from: number, to: number, count: number): Promise<readonly Mark[]> {
    const found: Mark[] = [];
    for (const each of this.#stretches()) {
      if (each.wallMax < from || each.wallMin > to) continue;
      const marks = await this.#marksOf(each);
      pushAll(
        found,
        marks.filter(({ wall }) => wall >= from && wall <= to),
      );
    }
    return thinned(found, Math.min(count, MARKS_ANSWERED_MAX));
  }

  /** Returns the latest marks up to `to`, oldest first. */
  async newestMarks(to: number, count: number): Promise<readonly Mark[]> {
    let found: readonly Mark[] = [];
    for (const each of this.#stretches().toReversed()) {
      if (found.length >= count) break;
      if (each.wallMin > to) continue;
      const marks = await this.#marksOf(each);
      found = [...marks.filter(({ wall }) => wall <= to), ...found];
    }
    return found.slice(-Math.min(count, MARKS_ANSWERED_MAX));
  }

  /** Returns the events newest first, and the index back to which the log was searched. */
  async events({ about, limit, ...query }: EventQuery): Promise<FoundEvents> {
    const { from, to } = query;
    const ids = about === null ? null : new Set([about, `${this.now().state.clusterId}-${about}`]);
    const most = Math.min(limit, EVENTS_ANSWERED_MAX);
    const found: ToldEvent[] = [];
    const within = [...this.#stretches()]
      .reverse()
      .filter((each) => !isBefore(each.last, each.wallMax, from) && !isAfter(each.first, each.wallMin, to))
      .slice(0, STRETCHES_SEARCHED_MAX);
    let searchedFrom = within[0]?.last ?? 0;
    for (const each of within) {
      searchedFrom = each.first;
      const stretch = await this.#read(each);
      if (stretch !== null) gather(stretch, { ...query, ids, limit: most }, found);
      const oldest = found.at(-1);
      if (found.length >= most && oldest !== undefined) return { events: found, searchedFrom: oldest.index };
    }
    return { events: found, searchedFrom };
  }

  /**
   * Yields the entries after the index, newest first. Loads one segment at a time, because the log can be much longer
   * than the range.
   */
  async *#backTo(begin: number): AsyncGenerator<LoggedEntry> {
    for (const each of this.#stretches().toReversed()) {
      if (each.last <= begin) return;
      const stretch = await this.#read(each);
      for (const entry of stretch?.entries.toReversed() ?? []) if (entry.index > begin) yield entry;
    }
  }

  #newest(): Follower {
    const newest = this.#followers.at(-1);
    if (newest === undefined) throw new Error("the history reader has no log follower");
    return newest;
  }

  /** Returns the cached and the open segments, oldest first. */
  #stretches(): readonly (ShelvedStretch | CutStretch)[] {
    const open = this.#followers
      .map((each) => each.open())
      .filter(({ stretch }) => stretch.entries.length > 0);
    return [...this.#shelf.list(), ...open].sort((a, b) => a.first - b.first);
  }

  /** Returns null if the segment has been evicted from the cache. */
  async #read(found: ShelvedStretch | CutStretch): Promise<Stretch | null> {
    if ("marks" in found) return grown(found.stretch);
    const cursor = this.#cursor;
    // The segment may have grown since the cursor loaded it.
    if (cursor?.first === found.first && cursor.last === found.last) return cursor.stretch;
    return await this.#shelf.read(found);
  }

  async #marksOf(found: ShelvedStretch | CutStretch): Promise<readonly Mark[]> {
    return "marks" in found ? found.marks : await this.#shelf.marks(found);
  }

  async #sightOf(moment: Exclude<Moment, { kind: "now" }>): Promise<Sight | null> {
    const found = this.#stretches().findLast((each) =>
      moment.kind === "index" ? each.first <= moment.index : each.wallMin <= moment.ms,
    );
    if (found === undefined) return null;
    // States can be large, so the old cursor is released before another segment is loaded.
    if (this.#cursor?.first !== found.first) this.#cursor = null;
    const stretch = await this.#read(found);
    if (stretch === null) return null;
    const cursor = this.#cursorIn(found, stretch);
    const end = moment.kind === "index" ? cursor.endAt(moment.index) : cursor.endBy(moment.ms);
    const state = cursor.stateAt(end);
    return { state, index: stretch.entries[end - 1]?.index ?? found.first - 1, isNow: false };
  }

  #cursorIn({ first, last }: ShelvedStretch | CutStretch, stretch: Stretch): Cursor {
    if (this.#cursor?.first !== first) this.#cursor = new Cursor(first, stretch);
    this.#cursor.stretch = stretch;
    this.#cursor.last = last;
    return this.#cursor;
  }
}

/** Copies an open segment, which continues to grow. */
function grown({ anchor, entries }: Stretch): Stretch {
  return { anchor, entries: [...entries] };
}

function gather(
  { entries }: Stretch,
  { from, to, ids, without, limit, isSeen }: Wanted,
  found: ToldEvent[],
): void {
  for (const entry of [...entries].reverse()) {
    if (found.length >= limit) return;
    const content = contentOf(entry);
    if (content === null) continue;
    const { wall } = content;
    if (isBefore(entry.index, wall, from) || isAfter(entry.index, wall, to)) continue;
    for (const event of [...content.events].reverse()) {
      if (without.has(event.kind) || (ids !== null && !namesOne(event, ids))) continue;
      if (isSeen?.(event) === false) continue;
      const shown = shownEvent(event, content);
      found.push({ index: entry.index, wall, kind: event.kind, text: describeEvent(shown) });
    }
  }
}

function isBefore(index: number, wall: number, moment: Moment): boolean {
  if (moment.kind === "now") return true;
  return moment.kind === "index" ? index < moment.index : wall < moment.ms;
}

function isAfter(index: number, wall: number, moment: Moment): boolean {
  if (moment.kind === "now") return false;
  return moment.kind === "index" ? index > moment.index : wall > moment.ms;
}
