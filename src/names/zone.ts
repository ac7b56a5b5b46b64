// An index of all record sources by name. An update costs time proportional to one task. Lookup results are cached
// until their bucket changes.
import type { Named, ZoneRecord } from "./records.ts";
import { AGENTS, recordedName, shelfOf } from "./shelves.ts";

interface Shelf {
  readonly sources: Set<Named>;
  /** The cached lookup results, by name. */
  answers: Map<string, readonly ZoneRecord[]> | null;
  /** The zone's generation when `answers` was filled; see `invalidateCache`. */
  age: number;
}

export interface Found {
  readonly records: readonly ZoneRecord[];
  /** The name, or a name below it, exists. */
  readonly exists: boolean;
}

export class Zone {
  readonly #shelves = new Map<string, Shelf | Named>();
  /** The number of buckets under each parent name, such as `marathon`. */
  readonly #parents = new Map<string, number>();
  #changes = 0;
  #age = 0;

  /** A counter that increases with every change. */
  changes(): number {
    return this.#changes;
  }

  add(thing: Named): void {
    this.#changes++;
    for (const name of new Set(thing.shelves)) {
      const there = this.#shelves.get(name);
      if (there === undefined) this.#open(name, thing);
      else if (isShelf(there)) {
        there.sources.add(thing);
        there.answers = null;
      } else this.#shelves.set(name, { sources: new Set([there, thing]), answers: null, age: 0 });
    }
  }

  remove(thing: Named): void {
    this.#changes++;
    for (const name of new Set(thing.shelves)) {
      const there = this.#shelves.get(name);
      if (there === thing) this.#close(name);
      else if (there !== undefined && isShelf(there)) {
        there.sources.delete(thing);
        there.answers = null;
        if (there.sources.size === 0) this.#close(name);
      }
    }
  }

  /** Call this when the source's records have changed. */
  renew(thing: Named): void {
    this.remove(thing);
    this.add(thing);
  }

  /** Invalidates all cached results, for example when an agent's address changes. */
  forgetAnswers(): void {
    this.#changes++;
    this.#age++;
  }

  /** @param queried lower case, without the domain */
  find(asked: string): Found {
    const name = recordedName(asked);
    const records = this.#recordsOf(name);
    return { records, exists: records.length > 0 || this.#exists(name) };
  }

  /** Yields each name with its records. The zone may change during iteration. */
  *all(): Generator<readonly [string, readonly ZoneRecord[]]> {
    for (const [name, there] of this.#shelves) {
      const records = [...(isShelf(there) ? there.sources : [there])].flatMap((thing) => thing.records());
      const here = new Set(records.map((record) => record.name).filter((each) => shelfOf(each) === name));
      for (const each of here) yield [each, answersAmong(records.filter((record) => record.name === each))];
    }
  }

  #recordsOf(name: string): readonly ZoneRecord[] {
    const there = this.#shelves.get(shelfOf(name));
    if (there === undefined) return [];
    if (!isShelf(there)) return recordsNamed(name, [there]);
    if (there.answers === null || there.age !== this.#age) there.answers = new Map();
    there.age = this.#age;
    const known = there.answers.get(name);
    if (known !== undefined) return known;
    const records = recordsNamed(name, there.sources);
    // Empty results are not cached, because queries for arbitrary names would fill the cache.
    if (records.length > 0) there.answers.set(name, records);
    return records;
  }

  /** Whether a name without records exists: a service whose instances are all unhealthy, or a parent of other names. */
  #exists(name: string): boolean {
    const labels = name.split(".");
    const services = labels.filter((label) => label.startsWith("_")).length;
    if (this.#shelves.has(shelfOf(name))) return true;
    if (services > 1) return false;
    const rest = labels.slice(services);
    if (rest.length > 1 && rest.at(-1) === AGENTS) rest.pop();
    const parent = rest.join(".");
    if (this.#parents.has(parent)) return true;
    return services === 0 && [...this.#parents.keys()].some((each) => each.endsWith(`.${parent}`));
  }

  #open(name: string, thing: Named): void {
    this.#shelves.set(name, thing);
    const parent = parentOf(name);
    this.#parents.set(parent, (this.#parents.get(parent) ?? 0) + 1);
  }

  #close(name: string): void {
    this.#shelves.delete(name);
    const parent = parentOf(name);
    const left = (this.#parents.get(parent) ?? 0) - 1;
    if (left > 0) this.#parents.set(parent, left);
    else this.#parents.delete(parent);
  }
}

function isShelf(there: Shelf | Named): there is Shelf {
  return "sources" in there;
}

function recordsNamed(name: string, sources: Iterable<Named>): readonly ZoneRecord[] {
  return answersAmong(
    [...sources].flatMap((thing) => thing.records().filter((record) => record.name === name)),
  );
}

/** Removes duplicates, since instances on one agent share its address. Drops unproven records if there are others. */
function answersAmong(records: readonly ZoneRecord[]): readonly ZoneRecord[] {
  const proven = records.filter(({ isUnproven }) => isUnproven !== true);
  const some = proven.length > 0 ? proven : records;
  return [...new Map(some.map((record) => [dataOf(record), record])).values()];
}

function dataOf(record: ZoneRecord): string {
  return record.type === "SRV" ? `${record.target}:${record.port}` : record.address;
}

function parentOf(shelf: string): string {
  const point = shelf.indexOf(".");
  return point === -1 ? "" : shelf.slice(point + 1);
}
